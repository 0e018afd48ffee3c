using Etcd.Client;
using Etcd.CommandLine.Output;

namespace Etcd.Ctl.Keys.Rollback;

/// <summary>Reports on stderr how far a rollback has come. Thread-safe.</summary>
internal sealed class RollbackProgress(ByteOutput error) : IProgress<EtcdRollbackChange>
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private long _keys;

    public void Report(EtcdRollbackChange value) => Interlocked.Increment(ref _keys);

    public void Print(string text)
    {
        lock (_gate)
            error.WriteLine(text);
    }

    /// <summary>Prints the count at intervals until the rollback has ended.</summary>
    public async Task<EtcdRollbackResult> FollowAsync(Task<EtcdRollbackResult> rollback)
    {
        while (await Task.WhenAny(rollback, Task.Delay(Interval)) != rollback)
            Print(Volatile.Read(ref _keys) is > 0 and var keys ? $"{keys} keys done ..." : "comparing ...");

        return await rollback;
    }
}
