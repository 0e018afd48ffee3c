using System.Text;
using Etcd.Protocol.Errors;
using Etcd.Server.Apply;
using Etcd.Server.Commands;
using Etcd.Server.Node.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Node.Apply;

/// <summary>
/// Applies committed entries, publishes them batch by batch, and completes the requests that waited for them. Only for the thread inside
/// <see cref="ApplyLoop"/>.
/// <para>An entry that hits corrupt data cannot be applied, and may be half applied. From then on nothing is applied, readers keep the
/// last published state, and incoming entries are skipped: the state that replaces the corrupt one is requested later and so contains them.
/// Raft treats skipped entries as applied, so that it can release them, and learns of the membership changes among them.</para>
/// </summary>
internal sealed class EntryApplier(NodeSharedState shared, NoSpaceAlarm noSpace)
{
    /// <summary>
    /// Entries per publication. Bounds how long readers and watchers wait for a change that is already applied; publishing
    /// each entry would copy index nodes every time.
    /// </summary>
    private const int BatchMax = 1024;

    // Slow entries end their batch early, so that their results do not wait for each other.
    private readonly long _batchTimestampsMax = NodeOptions.Timestamps(TimeSpan.FromMilliseconds(50), shared.Dependencies.Clock);
    private readonly IStateMachine _machine = shared.Dependencies.Machine;
    private readonly ICompletionScheduler _completionScheduler = shared.Dependencies.CompletionScheduler;
    private readonly TimeProvider _clock = shared.Dependencies.Clock;
    private readonly double _slowSeconds = shared.Dependencies.Options.SlowApply.TotalSeconds;
    private readonly double _secondsPerTimestamp = 1.0 / shared.Dependencies.Clock.TimestampFrequency;
    private readonly CommittedQueue _committed = shared.Committed;
    private readonly ApplyProgress _progress = shared.Progress;
    private readonly PendingRequests _pending = shared.Pending;
    private readonly NodeMetrics _metrics = shared.Metrics;
    private readonly List<Proposal> _done = new(BatchMax);
    private readonly List<AppliedWrite> _retryable = [];
    private string _lastUser = "";

    /// <summary>Applies and publishes one batch.</summary>
    /// <returns>Whether there was any.</returns>
    public bool ApplyBatch()
    {
        if (shared.Maintenance.IsBacklogged)
            return false;

        LogIndex last = default;
        Term term = default;
        long time = _clock.GetTimestamp();
        long until = time + _batchTimestampsMax;
        int count = 0;
        long revision = 0;
        ApplyNotification? notification = null;
        // A membership change ends its batch: raft must learn of it soon, but not before it is visible.
        while (count < BatchMax && time < until && notification is null && !_progress.IsCorrupt
            && (count == 0 || !_machine.IsBacklogged) && _committed.TryPeekEntry(out Entry entry))
        {
            _committed.Take();
            count++;
            last = entry.Index;
            term = entry.Term;
            if (entry.Type == EntryType.Normal)
            {
                ForgetExtensionCommand(entry);
                if (!TryApply(entry, out ApplyOutcome? outcome, out ulong requestId))
                    return true;

                revision = outcome?.Revision ?? revision;
                Count(entry, outcome, ref time);
                NoteRetryable(entry, outcome);
                Proposal? proposal = Settle(requestId, outcome);
                if (outcome is { IsBeyondQuota: true })
                {
                    RaiseNoSpace(last, proposal);
                }
                else if (proposal is not null)
                {
                    _metrics.Requests.Observe(proposal.Field, outcome!.Error is null, (time - proposal.Began) * _secondsPerTimestamp);
                    _done.Add(proposal);
                }
            }
            else
            {
                notification = ApplyConfChange(entry);
            }
        }

        if (count == 0)
            return false;

        Publish(last);
        if (_retryable.Count > 0)
        {
            shared.Writes.Record(_retryable, _done);
            _retryable.Clear();
        }

        shared.Traces.Finish(_done);
        shared.Maintenance.Update();
        if (notification is { } told)
            shared.Reports.Add(told);

        _progress.Advance(last, term, revision);
        shared.Waiters.Release(last);
        if (InlinePolicy.MayCompleteInline(_done))
            _completionScheduler.RunInline(new CompletionBatch([.. _done]));
        else
            CompletionBatch.Post(_completionScheduler, _done);

        _done.Clear();
        return true;
    }

    /// <summary>Skips entries that cannot be applied because the store is corrupt: the replacement will contain them.</summary>
    /// <returns>Whether any were skipped.</returns>
    public bool SkipCorrupt()
    {
        bool any = false;
        while (_progress.IsCorrupt && _committed.TryPeekEntry(out Entry entry))
        {
            _committed.Take();
            any = true;
            if (entry.Type == EntryType.Normal)
            {
                ForgetExtensionCommand(entry);
                CompleteWithTimeout(entry);
            }
            else
            {
                // The membership is not part of the corrupt store.
                shared.Reports.Add(ApplyConfChange(entry));
            }

            // Advance only after the notification for raft is queued.
            _progress.Skip(entry.Index);
        }

        return any;
    }

    private void Publish(LogIndex last)
    {
        long began = _clock.GetTimestamp();
        _machine.Publish(last);
        _metrics.Commits.Observe(_clock.GetElapsedTime(began));
    }

    /// <summary>Records an entry's duration; its end time is the next entry's start.</summary>
    private void Count(in Entry entry, ApplyOutcome? outcome, ref long time)
    {
        if (outcome is null)
            return;

        long now = _clock.GetTimestamp();
        double took = (now - time) * _secondsPerTimestamp;
        time = now;
        // A compaction of an already compacted revision is not a failure, as in etcd.
        bool succeeded = outcome.Error is null || outcome.Error == EtcdErrors.Compacted;
        _metrics.Applies.Observe(CommandReader.PeekField(entry.Data.Span), succeeded, took);
        if (took > _slowSeconds)
            _metrics.CountSlow(new SlowRequest(SlowRequestKind.Entry, TimeSpan.FromSeconds(took), entry.Data, outcome.Error, outcome.Body.Length));
    }

    private void NoteRetryable(in Entry entry, ApplyOutcome? outcome)
    {
        if (outcome is null || CommandReader.Peek(entry.Data) is not { Retryable: { } write } command)
            return;

        // Consecutive writes mostly have the same user, and share its name.
        if (!Ascii.Equals(command.User.Span, _lastUser))
            _lastUser = Encoding.UTF8.GetString(command.User.Span);

        _retryable.Add(new AppliedWrite(write.Id, entry.Index, _lastUser, RetryableWrite.Fingerprint(command.Field, command.Payload.Span), outcome));
    }

    private ApplyNotification ApplyConfChange(in Entry entry)
    {
        Invariant.Check(entry.Type == EntryType.ConfChange, "the log holds no change of several members at once");
        ApplyOutcome outcome = _machine.ApplyConfChange(entry, out ulong requestId, out ConfChange change);
        return new ApplyNotification(entry.Index, change, Settle(requestId, outcome));
    }

    /// <summary>
    /// Makes raft drop an extension command from memory, so that a member that arrives later gets a snapshot instead. A member that
    /// runs etcd would stop at a command that it does not know. No such command enters the log while such a
    /// member is present (<see cref="Owner.RestoreCommandGuard"/>), but one may join later or replace a member that was down.
    /// </summary>
    private void ForgetExtensionCommand(in Entry entry)
    {
        if (CommandFields.IsExtension(CommandReader.PeekField(entry.Data.Span)))
            shared.Reports.Forget(entry.Index);
    }

    /// <summary>
    /// Raises the NOSPACE alarm, except during replay: an entry beyond the quota raised its alarm when it was first applied, and
    /// the quota may have been lowered since.
    /// </summary>
    private void RaiseNoSpace(LogIndex index, Proposal? proposal)
    {
        if (index > shared.RecoveredThrough)
            noSpace.RaiseSoon(proposal);
    }

    private Proposal? Settle(ulong requestId, ApplyOutcome? outcome)
    {
        if (requestId == 0 || outcome is null || !_pending.TryTake(requestId, out Proposal proposal))
            return null;

        proposal.Settle(outcome);
        return proposal;
    }

    /// <summary>Applies an entry, unless it meets corrupt data.</summary>
    /// <returns>Whether it was applied.</returns>
    private bool TryApply(in Entry entry, out ApplyOutcome? outcome, out ulong requestId)
    {
        try
        {
            outcome = _machine.Apply(in entry, out requestId);
            return true;
        }
        catch (StoreException)
        {
            outcome = null;
            requestId = 0;
            _machine.Abandon();
            _retryable.Clear();
            _progress.MarkCorrupt();
            CompleteWithTimeout(entry);
            _progress.Skip(entry.Index);
            // These entries are committed, and readers of other members see them; here they become visible with the new state.
            _done.ForEach(static proposal => proposal.Settle(new ApplyOutcome(EtcdErrors.Timeout, 0)));
            CompletionBatch.Post(_completionScheduler, _done);
            _done.Clear();
            return false;
        }
    }

    /// <summary>
    /// Completes the entry's request with a timeout. The entry is committed, so the error must leave open whether it was applied.
    /// </summary>
    private void CompleteWithTimeout(in Entry entry)
    {
        ulong id = entry.Data.IsEmpty ? 0 : CommandReader.Read(entry.Data).RequestId;
        if (Settle(id, new ApplyOutcome(EtcdErrors.Timeout, 0)) is { } proposal)
            CompletionBatch.Post(_completionScheduler, proposal);
    }
}
