using System.Buffers.Binary;
using Etcd.Protocol.Errors;
using Etcd.Server.Node.Apply;
using Etcd.Server.Node.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Batches linearizable reads into ReadIndex requests to the leader (raft thesis 6.4): all waiting reads share one request. A
/// read that arrives while a request is in progress waits for the next request, because the pending response may be older than
/// the read. That next request is sent as soon as the response arrives. Reads wait if there is no leader. If the leader
/// changes, they are sent again, whereas etcd fails them. Only for the thread inside <see cref="RaftOwner"/>.
/// </summary>
internal sealed class ReadIndexBatcher(NodeSharedState shared)
{
    private readonly NodeDependencies _dependencies = shared.Dependencies;
    private readonly ReadInbox _inbox = shared.Reads;
    private readonly AppliedWaiters _waiters = shared.Waiters;
    private readonly ApplyProgress _progress = shared.Progress;
    private readonly NodeMetrics _metrics = shared.Metrics;
    private readonly List<ulong> _contexts = [];
    private List<IRead> _asking = [];
    private CompletionBatch? _short;
    private int _ticks;

    /// <summary>Whether the next request can be sent.</summary>
    public bool CanStart => _contexts.Count == 0 && _inbox.HasAny;

    /// <summary>The highest read index received. A member that lags learns the leader's commit index only from this.</summary>
    public LogIndex HighestIndex { get; private set; }

    /// <summary>Sends a request for the waiting reads if none is in progress; repeats one that was not answered in time.</summary>
    /// <returns>Whether anything was sent.</returns>
    public bool Run(IRaft raft)
    {
        if (CanStart)
        {
            // Append them after the reads that found no leader earlier.
            _inbox.MoveTo(ref _asking);
        }

        if (_asking.Count == 0 || (_contexts.Count > 0 && _ticks < _dependencies.Options.ReadRetryTicks))
            return false;

        ulong before = _contexts.Count > 0 ? _contexts[^1] : 0;
        if (!Ask(raft))
            return false;

        if (before != 0)
            _dependencies.Events.OnReadIndexRetried(before);

        return true;
    }

    /// <summary>Call once per heartbeat interval.</summary>
    public void Tick() => _ticks++;

    /// <summary>
    /// Processes a ReadIndex response. It is valid for all reads of its batch, because every request for the batch was sent after
    /// they arrived.
    /// </summary>
    public void Answer(in ReadState state)
    {
        if (state.Context.Length != sizeof(ulong) || !_contexts.Contains(BinaryPrimitives.ReadUInt64BigEndian(state.Context.Span)))
        {
            // The response belongs to an earlier batch.
            _metrics.SlowReadIndexes.Add();
            return;
        }

        List<IRead> reads = TakeAsking();
        HighestIndex = state.Index;
        if (_progress.Applied < state.Index && reads.FindAll(static read => read.AwaitsApply) is { Count: > 0 } waiting)
        {
            reads.RemoveAll(static read => read.AwaitsApply);
            _waiters.Add(state.Index, waiting);
            if (_progress.Applied >= state.Index)
                _waiters.Release(state.Index);
        }

        if (!InlinePolicy.MayCompleteInline(reads) || Interlocked.CompareExchange(ref _short, new CompletionBatch([.. reads]), null) is not null)
            CompletionBatch.Post(_dependencies.CompletionScheduler, reads);
    }

    /// <summary>
    /// Takes the confirmed reads that can be completed inline, without waking the thread pool. The caller completes them. Any
    /// thread.
    /// </summary>
    public CompletionBatch? TakeInlineReads() => Volatile.Read(ref _short) is null ? null : Interlocked.Exchange(ref _short, null);

    /// <summary>
    /// Handles a leader change. The request in progress may have gone to the previous leader, so its reads join the next batch.
    /// </summary>
    public void LeaderChanged()
    {
        if (_contexts.Count > 0)
        {
            _metrics.ReadIndexesFailed.Add();
            EndRound();
        }
    }

    /// <summary>Fails the reads whose deadline is before a timestamp.</summary>
    public void Expire(long before, EtcdError error)
    {
        List<IRead> expired = [];
        _asking.RemoveAll(read => read.Expire(before, error, expired));
        if (_asking.Count == 0)
            EndRound();

        _inbox.Expire(before, error, expired);
        if (expired.Count > 0)
            _metrics.SlowReadIndexes.Add();

        CompletionBatch.Post(_dependencies.CompletionScheduler, expired);
    }

    /// <summary>Fails the reads whose request is in progress.</summary>
    public void Fail(EtcdError why)
    {
        List<IRead> reads = TakeAsking();
        reads.ForEach(read => read.Error = why);
        CompletionBatch.Post(_dependencies.CompletionScheduler, reads);
    }

    private bool Ask(IRaft raft)
    {
        if (raft.Leader.IsNone)
            return false;

        ulong id = _dependencies.Ids.Next();
        byte[] context = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(context, id);
        if (raft.Step(new Message { Type = MessageType.ReadIndex, From = raft.Id, Context = context }) != StepResult.Accepted)
            return false;

        _contexts.Add(id);
        _ticks = 0;
        _inbox.BeginRound();
        return true;
    }

    private List<IRead> TakeAsking()
    {
        List<IRead> reads = _asking;
        _asking = [];
        EndRound();
        return reads;
    }

    private void EndRound()
    {
        _contexts.Clear();
        _inbox.EndRound();
    }
}
