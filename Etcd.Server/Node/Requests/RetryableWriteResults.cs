using System.Runtime.InteropServices;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;

namespace Etcd.Server.Node.Requests;

/// <summary>
/// Gives every attempt of a retryable write the result of the attempt that entered the log, whichever member proposed it. This
/// is not part of the replicated state: applying entries never depends on it. Thread-safe.
/// </summary>
internal sealed class RetryableWriteResults
{
    private readonly Lock _gate = new();
    private readonly NodeDependencies _dependencies;
    private readonly PendingRequests _pending;
    private readonly RecentWrites _recent;

    // The newest attempt of each write; earlier ones are linked from it.
    private readonly Dictionary<UInt128, Proposal> _waiting = [];
    private long _floorRevision;

    public RetryableWriteResults(NodeDependencies dependencies, PendingRequests pending)
    {
        _dependencies = dependencies;
        _pending = pending;
        _recent = new RecentWrites(dependencies.Options, dependencies.Clock);
        MarkMissed(dependencies.Raft.Applied);
    }

    /// <inheritdoc cref="RecentWrites.Find"/>
    public ApplyOutcome? Find(RaftCommand attempt, string user)
    {
        lock (_gate)
            return _recent.Find(attempt, user);
    }

    /// <summary>Whether a write was applied; null if this member cannot tell.</summary>
    public bool? Has(in RetryableWrite write)
    {
        lock (_gate)
            return _recent.Contains(write) ? true : write.Since < _recent.Floor ? null : false;
    }

    /// <summary>Registers a pending attempt to receive the result of its write.</summary>
    /// <returns>Null if it waits, and may be proposed; otherwise its outcome.</returns>
    public ApplyOutcome? Await(Proposal attempt, in RetryableWrite write)
    {
        lock (_gate)
        {
            if (_recent.Find(attempt.Command!, attempt.Command!.User) is { } known)
                return known;

            // After an offline restore, indexes begin again. Only the revision shows that the restored state may contain the write.
            if (write.Since < _recent.Floor || write.SinceRevision < _floorRevision)
                return ApplyOutcome.Stale;

            ref Proposal? newest = ref CollectionsMarshal.GetValueRefOrAddDefault(_waiting, write.Id, out _);
            (attempt.EarlierAttempt, newest) = (newest, attempt);
            return null;
        }
    }

    /// <summary>Records writes that are visible, before they are reported as applied.</summary>
    /// <param name="writes">The writes, in log order.</param>
    /// <param name="settled">Receives the attempts that waited for them.</param>
    public void Record(List<AppliedWrite> writes, List<Proposal> settled)
    {
        long now = _dependencies.Clock.GetTimestamp();
        lock (_gate)
        {
            foreach (AppliedWrite write in writes)
            {
                _recent.Add(write, now);
                for (_waiting.Remove(write.Id, out Proposal? attempt); attempt is not null; attempt = attempt.EarlierAttempt)
                {
                    if (attempt.IsSettled || !_pending.TryTake(attempt.Id, out _))
                        continue;

                    RaftCommand command = attempt.Command!;
                    attempt.Settle(RecentWrites.Deny(command, command.User, write.User, write.Fingerprint, write.Outcome.Revision) ?? write.Outcome);
                    settled.Add(attempt);
                }
            }
        }
    }

    /// <summary>Notes that entries up to an index were not applied one by one. Call it before they are reported as done.</summary>
    public void MarkMissed(LogIndex through)
    {
        lock (_gate)
        {
            _recent.RaiseFloor(through);
            _floorRevision = _dependencies.Revision();
        }
    }

    /// <summary>Releases old results, and attempts that have failed.</summary>
    public void Sweep()
    {
        lock (_gate)
        {
            _recent.Expire();
            foreach ((UInt128 id, Proposal newest) in _waiting)
            {
                for (Proposal? attempt = newest; attempt is not null; attempt = attempt.EarlierAttempt)
                {
                    while (attempt.EarlierAttempt is { IsSettled: true } failed)
                        attempt.EarlierAttempt = failed.EarlierAttempt;
                }

                if (newest is { IsSettled: true, EarlierAttempt: null })
                    _waiting.Remove(id);
            }
        }
    }
}
