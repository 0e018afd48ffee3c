using System.Diagnostics.CodeAnalysis;
using Etcd.Protocol.Testing;

namespace Etcd.Client.Hosting;

/// <summary>
/// A unit of user code that runs under one leased key: a partition's services, or one run of a job. The code and the callbacks
/// of its tokens run on the thread pool, never on a caller's thread. Safe for concurrent use.
/// </summary>
/// <param name="key">The key, as it was created.</param>
/// <param name="title">The work's name in log messages.</param>
/// <param name="session">The session of the key's lease.</param>
/// <param name="owner">The service to wake when the work stops or its problem changes.</param>
[SuppressMessage("Design", "CA1001", Justification = "User code may keep the tokens, and their sources have no timers.")]
internal sealed class WorkItem(EtcdKeyValue key, string title, EtcdSession session, WorkService owner) : IClaim
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _lost = new();
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _isStopRequested;
    private volatile bool _isStuck;
    private string? _failure;

    public EtcdKey Key => key.Key;

    public string Title => title;

    public long FencingRevision => key.CreateRevision;

    public EtcdCompare StillHeld { get; } = EtcdCompare.CreateRevision(key.Key).EqualTo(key.CreateRevision);

    public CancellationToken LostToken => _lost.Token;

    public bool IsLost => _lost.IsCancellationRequested || session.IsLost;

    public CancellationToken StoppingToken => _stopping.Token;

    /// <summary>Whether the work was told to stop. The code may see a loss before its own token fires.</summary>
    public bool IsStopping => _stopping.IsCancellationRequested || IsLost;

    /// <summary>Whether a cancellation is expected. The code may also use the application's token.</summary>
    public bool IsEnding => IsStopping || owner.IsShuttingDown;

    public Task Stopped => _stopped.Task;

    public bool HasStopped => Stopped.IsCompleted;

    /// <summary>Why the work is not being done; null if it is.</summary>
    public string? Problem => _isStuck && !HasStopped ? "does not stop" : Volatile.Read(ref _failure);

    /// <summary>Whether a stored key is still the key that this work claimed.</summary>
    public bool Holds(EtcdKeyValue? found) => found is not null && found.CreateRevision == key.CreateRevision && found.Lease == key.Lease;

    /// <param name="body">The user code. It must not throw.</param>
    /// <param name="endsByItself">Whether the code ends without being stopped, so that a test clock should wait for it.</param>
    public void Start(Func<Task> body, bool endsByItself = false) => _ = RunAsync(body, endsByItself);

    public void SetFailure(string failure)
    {
        Volatile.Write(ref _failure, failure);
        owner.Wake();
    }

    /// <summary>Clears a failure, unless another one has replaced it.</summary>
    public void ClearFailure(string? failure)
    {
        if (failure is not null && ReferenceEquals(Interlocked.CompareExchange(ref _failure, null, failure), failure))
            owner.Wake();
    }

    public void Stop()
    {
        if (Interlocked.Exchange(ref _isStopRequested, 1) != 0)
            return;
        _ = CancelAsync(_stopping);
        _ = ReportIfStuckAsync();
    }

    /// <summary>Marks the claim as lost, and stops the work.</summary>
    /// <returns>False if the work had already stopped or been lost.</returns>
    public bool Lose()
    {
        if (HasStopped || _lost.IsCancellationRequested)
            return false;
        _ = CancelAsync(_lost);
        Stop();
        return true;
    }

    private async Task RunAsync(Func<Task> body, bool endsByItself)
    {
        using IDisposable? clockHold = endsByItself ? owner.Time.Control?.HoldForCaller() : null;
        try
        {
            await Task.Run(body).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
        finally
        {
            _stopped.SetResult();
            owner.Wake();
        }
    }

    private async Task CancelAsync(CancellationTokenSource source)
    {
        try
        {
            await source.CancelAsync().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            WorkLog.CallbackFailed(owner.Log, title, e.GetBaseException());
        }
    }

    private async Task ReportIfStuckAsync()
    {
        await Stopped.WaitAsync(owner.Options.StopTimeout, owner.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (HasStopped)
            return;
        _isStuck = true;
        WorkLog.StopsSlowly(owner.Log, title, owner.Options.StopTimeout);
        owner.Wake();
    }
}
