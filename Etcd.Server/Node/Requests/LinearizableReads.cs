using Etcd.Protocol.Errors;
using Etcd.Server.Node.Apply;
using Etcd.Server.Node.Owner;
using Etcd.Server.Primitives;

namespace Etcd.Server.Node.Requests;

/// <summary>
/// Lets a read wait until it is linearizable: first for the read index, unless this member knows it, then until that index is applied.
/// Thread-safe, never blocking.
/// </summary>
internal sealed class LinearizableReads(NodeSharedState shared, RaftOwner owner)
{
    private readonly NodeStopState _end = shared.End;
    private readonly NodeStatus _status = shared.Status;
    private readonly ApplyProgress _progress = shared.Progress;
    private readonly AppliedWaiters _waiters = shared.Waiters;
    private readonly TimeProvider _clock = shared.Dependencies.Clock;
    private readonly long _timeout = shared.Dependencies.Options.RequestTimeoutTimestamps(shared.Dependencies.Clock);

    /// <inheritdoc cref="IReads.LinearizeAsync"/>
    public ValueTask LinearizeAsync(CancellationToken cancellation)
    {
        if (_end.Reason is { } stopped)
            return ValueTask.FromException(stopped.ToException());

        if (_progress.IsCorrupt)
            return ValueTask.FromException(EtcdErrors.Corrupt.ToException());

        if (_status.Outage is { } outage)
            return ValueTask.FromException(outage.Refusal.ToException());

        if (!_status.ReadsAreLocal)
        {
            var asking = new ClientRead(Deadline(), cancellation);
            Ask(asking);
            return new ValueTask(asking.Task);
        }

        LogIndex index = _status.Committed;
        return _progress.Applied >= index ? ValueTask.CompletedTask : new ValueTask(WaitApplied(index, cancellation));
    }

    /// <inheritdoc cref="MemberNode.ConfirmLeaderAsync"/>
    public Task ConfirmLeaderAsync(CancellationToken cancellation)
    {
        if (_status.ReadsAreLocal && _end.Reason is null)
            return Task.CompletedTask;

        var asking = new ClientRead(Deadline(), cancellation) { AwaitsApply = false };
        Ask(asking);
        return asking.Task;
    }

    /// <inheritdoc cref="MemberNode.WhenApplied"/>
    public Task WhenApplied(LogIndex index)
    {
        Task task = _waiters.WaitFor(index);
        ReleaseIfApplied(index);
        return task;
    }

    /// <inheritdoc cref="MemberNode.CheckLeadership"/>
    public void CheckLeadership(Action<EtcdError?> answered)
    {
        if (_status.ReadsAreLocal)
        {
            shared.Dependencies.CompletionScheduler.Post(new WorkItem(() => answered(null)));
        }
        else
        {
            Ask(new LeadershipCheck(Deadline(), answered));
        }
    }

    private long Deadline() => _clock.GetTimestamp() + _timeout;

    private void Ask(IRead read)
    {
        shared.Reads.Add(read);
        if (_end.Reason is { } stopped)
            shared.Reads.Fail(stopped);

        Interlocked.MemoryBarrier();
        if (!shared.Reads.IsRoundUnderWay)
            owner.RunOnce();
    }

    private Task WaitApplied(LogIndex index, CancellationToken cancellation)
    {
        var read = new ClientRead(Deadline(), cancellation);
        _waiters.Add(index, read);
        ReleaseIfApplied(index);
        return read.Task;
    }

    // The index may have been applied, or the node stopped, before the waiter was there.
    private void ReleaseIfApplied(LogIndex index)
    {
        if (_progress.Applied >= index)
            _waiters.Release(_progress.Applied);

        if (_end.Reason is { } stopped)
            _waiters.Fail(stopped);
    }
}
