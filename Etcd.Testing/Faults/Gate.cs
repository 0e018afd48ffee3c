namespace Etcd.Testing.Faults;

/// <summary>Holds callers back while it is closed. Initially open. Thread-safe.</summary>
internal sealed class Gate
{
    private TaskCompletionSource? _closed;

    public bool IsClosed => Volatile.Read(ref _closed) is not null;

    public Task Opened => Volatile.Read(ref _closed)?.Task ?? Task.CompletedTask;

    public void Close() => Interlocked.CompareExchange(ref _closed, new(TaskCreationOptions.RunContinuationsAsynchronously), null);

    public void Open() => Interlocked.Exchange(ref _closed, null)?.SetResult();
}
