using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Alarms;
using Etcd.Server.Apply;
using Etcd.Server.Commands;
using Etcd.Server.Io;
using Etcd.Server.Lease;
using Etcd.Server.Lease.Expiry;
using Etcd.Server.Node.Apply;
using Etcd.Server.Node.Log;
using Etcd.Server.Node.Owner;
using Etcd.Server.Node.Requests;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node;

/// <summary>
/// One member's raft and log, as the rest of the server uses them. Takes proposals, reads and peers' messages; passes entries to the log store,
/// messages to the peers, and committed entries to the state machine. Thread-safe.
/// It has no threads of its own, but three step machines:
/// <list type="bullet">
/// <item>the owner of raft, <see cref="RaftOwner"/>: any thread, one at a time; never blocks;</item>
/// <item>the log, <see cref="LogWriter"/>: the log thread, which blocks in the log store's sync;</item>
/// <item>apply, <see cref="ApplyLoop"/>: the apply thread, except as <see cref="InlinePolicy"/> allows.</item>
/// </list>
/// <see cref="IMemberEvents"/> is notified when there is work for the last two.
/// <para>Order: messages that depend on no write are sent before the write begins; votes and append responses are sent once
/// it is durable; an entry is applied when it is committed and durable here; a received snapshot is durable and recorded in
/// the log before it is acknowledged, and acknowledged before it is installed; a request is answered when its entry is applied and
/// visible. Proposals wait for the write in progress, which groups them into batches.</para>
/// A failure of the log store or the state machine is final: see <see cref="Failed"/>.
/// </summary>
internal sealed class MemberNode : IProposals, IPeerInbox
{
    private readonly NodeSharedState _shared;
    private readonly RaftOwner _owner;
    private readonly LogWriter _log;
    private readonly ApplyLoop _apply;
    private readonly ClientProposals _proposals;
    private readonly LinearizableReads _reads;
    private readonly PeerMessages _peers;
    private readonly RaftQueries _questions;
    private readonly StateRepair _repair;
    private readonly NoSpaceAlarm _noSpace;
    private readonly LeaseExpirer _keeper;

    /// <summary>Connects the parts; nothing runs until <see cref="Start"/> and the steps are called.</summary>
    public MemberNode(NodeDependencies dependencies)
    {
        _shared = new NodeSharedState(dependencies);
        dependencies.Machine.Awaiting = id =>
            _shared.Pending.Find(id) is { } proposal
                ? proposal.Command?.Memory ?? Reservation.Within(dependencies.Admission.Budget.QueueBytes)
                : null;
        _noSpace = new NoSpaceAlarm(
            this, new RaisedAlarm(dependencies.Raft.Id, AlarmKind.NoSpace), dependencies.CompletionScheduler, dependencies.Events);
        _apply = new ApplyLoop(_shared, _noSpace);
        _repair = new StateRepair(_shared);
        _owner = new RaftOwner(_shared, _apply, _repair);
        _log = new LogWriter(_shared, _owner);
        _proposals = new ClientProposals(_shared, _owner);
        _reads = new LinearizableReads(_shared, _owner);
        _peers = new PeerMessages(_shared, _owner);
        _questions = new RaftQueries(_shared, _owner);
        _keeper = new LeaseExpirer(this, dependencies.Leases, dependencies.Cluster,
            dependencies.Auth, dependencies.Clock, dependencies.Events, dependencies.CompletionScheduler);
    }

    public NodeMetrics Metrics => _shared.Metrics;

    /// <summary>Requests waiting to be applied (etcd_server_proposals_pending). Scans all of them: for metrics only.</summary>
    public int PendingProposals => _shared.Pending.Count;

    public Term Term => _shared.Status.Term;

    public MemberId Leader => _shared.Status.Leader;

    /// <inheritdoc cref="NodeStatus.LastLeader"/>
    public MemberId LastLeader => _shared.Status.LastLeader;

    /// <inheritdoc cref="NodeStatus.ReportedLeader"/>
    public MemberId ReportedLeader => _shared.Status.ReportedLeader;

    /// <inheritdoc cref="NodeStatus.LeadsIn"/>
    public Term LeadsIn => _shared.Status.LeadsIn;

    /// <inheritdoc cref="LeaseRole.PrimaryTerm"/>
    public Term LeasePrimaryTerm => _shared.LeaseRole.PrimaryTerm;

    /// <inheritdoc cref="NodeStatus.Outage"/>
    public Outage? Outage => _shared.Status.Outage;

    public LogIndex Committed => _shared.Status.Committed;

    /// <summary>The highest applied and visible index.</summary>
    public LogIndex Applied => _shared.Progress.Applied;

    /// <summary>The store's revision after an entry that is applied; 0 before the first one. Read <see cref="Applied"/> afterwards.</summary>
    public long AppliedRevision => _shared.Progress.Revision;

    /// <summary>
    /// Whether the store is corrupt so that nothing can be applied: requests and linearizable reads are refused until
    /// the state is replaced. The member still appends to its log and votes.
    /// </summary>
    public bool IsCorrupt => _shared.Progress.IsCorrupt;

    /// <summary>Fails when the member can no longer trust its log or state; the process must end. Never completes otherwise.</summary>
    public Task Failed => _shared.End.Failed;

    /// <summary>Completes when this member has applied its own removal from the cluster; it should then stop for good.</summary>
    public Task Removed => _shared.End.Removed;

    /// <summary>Connects to the peers and applies the entries that were recovered as committed.</summary>
    public void Start() => RunOnce();

    /// <summary>Call once per heartbeat interval. Times out requests and looks for expired leases.</summary>
    public void Tick()
    {
        _shared.Inbox.AddTick();
        RunOnce();
        _keeper.Tick();
    }

    /// <inheritdoc cref="LogQueue.RequestCheck"/>
    public void CheckDirectory() => _shared.Log.RequestCheck();

    /// <inheritdoc cref="RaftOwner.RunOnce"/>
    public bool RunOnce() => _owner.RunOnce();

    /// <summary>The log thread's step, which blocks.</summary>
    /// <returns>Whether there was anything to do.</returns>
    public bool RunLogOnce() => _log.RunOnce();

    /// <summary>
    /// Reports how far the log has come, unless a failure has left that in doubt. Call it after the log thread has ended.
    /// </summary>
    /// <returns>The last entry that is committed and durable; zero after a failure.</returns>
    public LogIndex EndLog() => _log.End();

    /// <summary>The apply step: applies committed entries and completes their requests, or does maintenance if there are none.</summary>
    /// <returns>When to call again unless woken before: zero if there is more to do.</returns>
    public TimeSpan RunApplyOnce()
    {
        if (_shared.End.Reason is not null)
            return Timeout.InfiniteTimeSpan;

        try
        {
            return _owner.Apply() ? TimeSpan.Zero : _apply.Maintain();
        }
        catch (Exception e)
        {
            Fail(e);
            return Timeout.InfiniteTimeSpan;
        }
    }

    /// <summary>The state machine has new work for <see cref="IStateMachine.Maintain"/>.</summary>
    public void ExpectMaintenance()
    {
        _shared.Maintenance.Expect();
        _shared.Dependencies.Events.OnApplyWork();
    }

    /// <summary>Deletes the snapshots that a checkpoint covers, on the caller's thread: freeing gigabytes would stall the log thread.</summary>
    public void ForgetSnapshotsThrough(LogIndex index) => _shared.Dependencies.Snapshots.PurgeBefore(index.Next);

    /// <summary>Stops the member: fails pending requests and accepts no more. The log store keeps its contents.</summary>
    public void Stop() => _owner.Stop();

    /// <summary>Stops the member like <see cref="Stop()"/> because its state is wrong; <see cref="Failed"/> gives the reason.</summary>
    public void Fail(Exception why) => _owner.Fail(why);

    /// <inheritdoc/>
    public Task<ApplyOutcome> ProposeAsync(RaftCommand command) => _proposals.ProposeAsync(command);

    /// <inheritdoc/>
    public bool TakesRetryableWrites => !_shared.Status.LeaderLacksExtensions;

    /// <inheritdoc/>
    public ApplyOutcome? FindPreviousOutcome(RaftCommand attempt, string user) => _shared.Writes.Find(attempt, user);

    /// <summary>
    /// Proposes a membership change and completes when this member has applied it and raft knows of it. The caller must check first
    /// that the change is safe (a quorum remains, a learner has caught up); whether it is possible is checked when it is applied.
    /// </summary>
    /// <returns>As <see cref="ProposeAsync"/>; a refused change fails with its error.</returns>
    public Task<ApplyOutcome> ProposeConfChangeAsync(ConfChangeCommand change) => _proposals.ProposeConfChangeAsync(change);

    /// <summary>Proposes a command as the leader of a given term, or not at all. Not limited: the caller must bound its proposals.</summary>
    /// <param name="command">The command.</param>
    /// <param name="term">The term.</param>
    /// <param name="seen"><see cref="Applied"/> before the caller looked at the keys or leases; null if the command does not depend on them.</param>
    internal Task<ApplyOutcome> ProposeAsLeaderAsync(RaftCommand command, Term term, LogIndex? seen = null) =>
        _proposals.ProposeAsLeaderAsync(command, term, seen);

    /// <summary>
    /// Raises this member's NOSPACE alarm. Completes when it is applied or could not be raised; never faults.
    /// </summary>
    public Task RaiseNoSpaceAsync() => _noSpace.RaiseAsync();

    /// <inheritdoc cref="LeaseExpirer.ResetCheckpointsAsync"/>
    internal Task ResetCheckpointsAsync((LeaseId Id, LeaseRenewal Renewal)[] renewed, Term term) => _keeper.ResetCheckpointsAsync(renewed, term);

    /// <inheritdoc cref="IReads.LinearizeAsync"/>
    public ValueTask LinearizeAsync(CancellationToken cancellation) => _reads.LinearizeAsync(cancellation);

    /// <summary>Completes when a quorum has confirmed the current leader (ReadIndex). Waits for neither the disk nor apply.</summary>
    public Task ConfirmLeaderAsync(CancellationToken cancellation) => _reads.ConfirmLeaderAsync(cancellation);

    /// <summary>Whether an entry that this leader has not applied yet may revoke a lease.</summary>
    public bool MayRevokeLease(LeaseId lease) => _shared.Revokes.MayEnd(lease);

    /// <summary>Completes when an index is applied and visible, however long that takes; fails when the member stops.</summary>
    public Task WhenApplied(LogIndex index) => _reads.WhenApplied(index);

    /// <summary>Confirms through ReadIndex that this member leads; calls back via the completions.</summary>
    internal void CheckLeadership(Action<EtcdError?> answered) => _reads.CheckLeadership(answered);

    /// <summary>The leader's view of all members' logs, for checks before a membership change; empty if this member does not lead.</summary>
    public Task<IReadOnlyList<MemberProgress>> ProgressAsync() => _questions.ProgressAsync();

    /// <summary>The same without waiting, for metrics. Returns the previous result if another thread is inside raft.</summary>
    public IReadOnlyList<MemberProgress> LastProgress() => _questions.LastProgress();

    /// <summary>Transfers leadership to another voter, whichever member leads now; completes when this member sees the new leader.</summary>
    /// <returns>
    /// Fails with "bad leader transferee", "request timed out, leader transfer took too long", or "server stopped".
    /// </returns>
    public Task TransferLeadershipAsync(MemberId target, TimeSpan timeout) => _questions.TransferLeadershipAsync(target, timeout);

    /// <inheritdoc/>
    public bool TakesSnapshots => _shared.Dependencies.IsDirectoryInPlace();

    /// <inheritdoc/>
    public void Deliver(in Message message) => _peers.Deliver(message);

    /// <inheritdoc/>
    public void DeliverSnapshot(in Message message, string file) => _peers.DeliverSnapshot(message, file);

    /// <inheritdoc/>
    public void ReportUnreachable(MemberId member) => _peers.ReportUnreachable(member);

    /// <inheritdoc/>
    public void ReportInterrupted(MemberId member) => _peers.ReportInterrupted(member);

    /// <inheritdoc/>
    public void ReportRefused(MemberId member) => _peers.ReportRefused(member);

    /// <inheritdoc/>
    public void ReportSnapshot(MemberId member, bool arrived) => _peers.ReportSnapshot(member, arrived);

    /// <summary>Exports the whole state as of the last applied entry. Fails with "server stopped". The caller disposes it.</summary>
    public Task<ISnapshotContent> ExportAsync() => _shared.Exports.ExportAsync();

    /// <summary>
    /// Holds back committed entries after an index, and the requests that wait for them, until <see cref="ReleaseApply"/>, until the state
    /// is replaced, or until this member is elected or must apply more before it can campaign.
    /// </summary>
    /// <param name="after">The last index that may still be applied; zero for the currently applied one.</param>
    /// <returns>False, without any hold, while this member leads and another voter could.</returns>
    public bool HoldApply(LogIndex after) => _repair.Hold(after);

    /// <summary>Ends the hold.</summary>
    public void ReleaseApply() => _repair.Release();

    /// <summary>
    /// Replaces the state with another member's, at an index that is not before the applied one. This happens once all entries up to the
    /// index are applied, or merely received if nothing can be applied. Hold back later entries with <see cref="HoldApply"/>.
    /// The log is not touched.
    /// </summary>
    /// <param name="index">The index of the last entry contained in the state.</param>
    /// <param name="term">That entry's term.</param>
    /// <param name="open">Opens the state: an etcd database, seekable. Called by the apply thread.</param>
    /// <param name="cancellation">Cancels the replacement; no effect once it has begun.</param>
    /// <returns>
    /// True when the new state is visible; false if it was cancelled or superseded by something newer. Fails, with nothing changed, with
    /// <see cref="InvalidDataException"/> if the file is no such state, and with <see cref="IOException"/> if it cannot be read or stored.
    /// Any other failure also ends the member (<see cref="Failed"/>).
    /// </returns>
    public Task<bool> ReplaceStateAsync(LogIndex index, Term term, Func<Stream> open, CancellationToken cancellation) =>
        _repair.ReplaceAsync(index, term, open, cancellation);
}
