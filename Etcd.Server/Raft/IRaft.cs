using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <summary>
/// The consensus core: a pure state machine. It does no I/O, reads no clock, starts no threads, and has one caller at a time. The owner feeds
/// it with <see cref="Step"/> and <see cref="Tick"/>, gets work from <see cref="Ready"/>, and reports back with <see cref="OnAppended"/> and
/// <see cref="OnApplied"/>. It may call <see cref="Ready"/> again before the previous entries are durable, so that writing the log and
/// replicating it overlap.
/// </summary>
internal interface IRaft
{
    /// <summary>This member's id.</summary>
    MemberId Id { get; }

    Term Term { get; }

    /// <summary>The known leader of the current term; none during an election.</summary>
    MemberId Leader { get; }

    /// <summary>
    /// Whether this member and the leader of the current term both have <see cref="RaftOptions.Extensions"/>. Leadership never survives
    /// a restart, so this holds for the rest of the term, even if <see cref="Leader"/> is forgotten.
    /// </summary>
    bool LeaderHasExtensions { get; }

    /// <summary>This member's current role.</summary>
    RaftRole Role { get; }

    /// <summary>The highest index known to be committed.</summary>
    LogIndex Committed { get; }

    /// <summary>The highest index reported as applied.</summary>
    LogIndex Applied { get; }

    /// <summary>The last index of the log, durable or not.</summary>
    LogIndex LastIndex { get; }

    /// <summary>The index up to which the log is durable on this member. A majority of others may commit beyond it.</summary>
    LogIndex DurableIndex { get; }

    /// <summary>
    /// The index at which a read that begins now is linearizable, if this member can tell without asking others: it must be the only voter,
    /// lead, and have committed an entry of its own term (raft thesis 6.4, step 1). Otherwise null, and the read must use
    /// <see cref="MessageType.ReadIndex"/>.
    /// </summary>
    LogIndex? LocalReadIndex { get; }

    /// <summary>The configuration as of the last applied change.</summary>
    ConfState Configuration { get; }

    /// <summary>The index before the first entry in memory. A follower that needs this entry gets a snapshot.</summary>
    LogIndex ForgottenIndex { get; }

    /// <summary>The member to which leadership is being transferred, if any.</summary>
    MemberId TransferTarget { get; }

    /// <summary>
    /// Whether this member leads and would accept a membership change now. A leader does not while another change is in progress, or until it
    /// has applied all entries that it had when elected; a proposed change then becomes an empty entry.
    /// </summary>
    bool TakesChanges { get; }

    /// <summary>
    /// Whether this member knows no leader and can ask for votes only after applying a committed membership change. No other member may have
    /// a log that could win.
    /// </summary>
    bool AwaitsChange { get; }

    /// <summary>What this leader knows about the logs of all members, itself included; empty if it does not lead.</summary>
    /// <param name="into">Cleared and filled, in ascending order of id.</param>
    void CopyProgress(List<MemberProgress> into);

    /// <summary>
    /// Handles a message from a peer, or a local one (proposals are <see cref="MessageType.Prop"/>). Ignores messages that no correct member
    /// sends. Messages of a type that is <see cref="MessageRules.IsLocal"/> are trusted, so the caller must drop any that arrive over the
    /// network. Report a peer's failure as <see cref="MessageType.Unreachable"/> or <see cref="MessageType.SnapStatus"/> from that peer, and
    /// request a transfer of leadership with <see cref="MessageType.TransferLeader"/> from the member that is to lead.
    /// </summary>
    /// <param name="message">The message. Afterwards the array of its entries can be reused, but not their bytes.</param>
    /// <returns>Whether it was accepted. A rejected proposal has no effect.</returns>
    StepResult Step(in Message message);

    /// <summary>Call once per heartbeat interval.</summary>
    void Tick();

    /// <summary>Whether <see cref="Ready"/> has any work to return.</summary>
    bool HasReady { get; }

    /// <summary>Returns the pending work and clears it here.</summary>
    void Ready(Ready into);

    /// <summary>
    /// The state machine has applied a configuration change. Call this once for each such entry in <see cref="Raft.Ready.CommittedEntries"/>,
    /// in log order, before calling <see cref="OnApplied"/> with its index; for a refused change, pass no member. Report a snapshot with
    /// <see cref="OnApplied"/> before the changes that follow it. A change that a newer snapshot already contains has no effect.
    /// </summary>
    /// <returns>The new configuration.</returns>
    ConfState ApplyConfChange(ConfChange change);

    /// <summary>
    /// All entries up to this one, and the snapshot and hard state returned with it, are durable in this member's WAL. Call this once for
    /// each <see cref="Raft.Ready"/> with entries or a snapshot, in order; if several became durable together, reporting the last one is
    /// enough. Reports are ignored for an entry that another term's has replaced, and for one in the middle of a <see cref="Raft.Ready"/>.
    /// </summary>
    /// <param name="index">The index of the last entry of that <see cref="Raft.Ready"/>, or of its snapshot if it had no entries.</param>
    /// <param name="term">The term at that index.</param>
    void OnAppended(LogIndex index, Term term);

    /// <summary>
    /// All entries up to this index are applied, or a snapshot with this index is installed. The entries may be dropped from memory once no
    /// follower needs them.
    /// </summary>
    /// <param name="index">The last applied index.</param>
    void OnApplied(LogIndex index);

    /// <summary>Drops applied entries from memory that no other member may get: a follower that needs one of them gets a snapshot.</summary>
    /// <param name="index">The last entry to drop; not above <see cref="Applied"/>.</param>
    void Forget(LogIndex index);

    /// <summary>
    /// One or more consecutive entries of the log, valid until the next step. Empty if <paramref name="from"/> is after
    /// <see cref="LastIndex"/>; it must be after <see cref="ForgottenIndex"/>.
    /// </summary>
    ReadOnlySpan<Entry> EntriesFrom(LogIndex from);
}
