using Etcd.Server.Primitives;

namespace Etcd.Server.Raft.Tracker;

/// <summary>
/// What a leader knows about one member's log, and how it replicates to that member. In <see cref="ProgressState.Probe"/> it sends one append
/// at a time, because it does not know where the logs agree. In <see cref="ProgressState.Replicate"/> it sends appends without waiting,
/// within <see cref="Inflights"/>. In <see cref="ProgressState.Snapshot"/> it sends nothing until the snapshot has arrived or failed.
/// </summary>
/// <param name="id">The member.</param>
/// <param name="isLearner">Whether it is a learner.</param>
/// <param name="inflights">Its window.</param>
internal sealed class Progress(MemberId id, bool isLearner, Inflights inflights)
{
    private const int LargeProbeBytes = 4096;

    public MemberId Id { get; } = id;

    public bool IsLearner { get; set; } = isLearner;

    /// <summary>The highest index known to be durable on the member and equal to this log. Invariant: below <see cref="Next"/>.</summary>
    public LogIndex Match { get; private set; }

    /// <summary>The next index to send.</summary>
    public LogIndex Next { get; private set; } = new(1);

    /// <summary>How entries are sent to the member.</summary>
    public ProgressState State { get; private set; }

    /// <summary>The index of the snapshot in transit; zero if there is none.</summary>
    public LogIndex PendingSnapshot { get; private set; }

    /// <summary>From the start of a snapshot until the member has caught up: the index after which it needs the log. Else null.</summary>
    public LogIndex? CatchesUpAfter { get; private set; }

    /// <summary>Election timeouts in which <see cref="CatchesUpAfter"/> has not advanced and no heartbeat was answered.</summary>
    public int IdleTimeouts { get; set; }

    /// <summary>Election timeouts that have ended during the transfer of the last snapshot.</summary>
    public int TransferTimeouts { get; set; }

    /// <summary>Election timeouts for which the member may still be installing that snapshot.</summary>
    public int InstallTimeouts { get; set; }

    /// <summary>
    /// Whether a large probe is unanswered. On a slow link it takes many heartbeat intervals, so its retries must not repeat the entries.
    /// </summary>
    public bool AwaitsLargeProbe { get; private set; }

    /// <summary>Whether the leader has heard from the member since the last quorum check.</summary>
    public bool RecentActive { get; set; }

    /// <summary>Whether sending waits for a response to an append or for a retry, because a probe is in flight or the window is full.</summary>
    public bool IsHeld { get; private set; }

    /// <summary>Whether the response to a heartbeat has already caused an append in this heartbeat interval.</summary>
    public bool WasRetried { get; set; }

    /// <summary>The highest commit index sent. A hint; it may decrease.</summary>
    public LogIndex SentCommit { get; set; }

    /// <summary>Unanswered appends.</summary>
    public Inflights Inflights { get; } = inflights;

    /// <summary>The newest of this leader's marks that the member has returned (<see cref="ReadConfirmation"/>).</summary>
    public ulong AcknowledgedMark { get; set; }

    /// <summary>The member's vote in the current election; null if it has not answered.</summary>
    public bool? Vote { get; set; }

    /// <summary>Whether no append can be sent now.</summary>
    public bool IsPaused => IsHeld || State == ProgressState.Snapshot;

    /// <summary>Starts over, for a new term or role.</summary>
    /// <param name="match">The index up to which the logs are known to agree: zero, except for the leader's own.</param>
    /// <param name="next">The next index to send.</param>
    public void Reset(LogIndex match, LogIndex next)
    {
        Match = match;
        Next = next;
        SentCommit = default;
        RecentActive = false;
        WasRetried = false;
        AcknowledgedMark = 0;
        EndCatchUp();
        Enter(ProgressState.Probe);
    }

    /// <summary>Switches to sending one append at a time, starting after the last index known to agree or after the sent snapshot.</summary>
    public void BecomeProbe()
    {
        LogIndex known = State == ProgressState.Snapshot && PendingSnapshot > Match ? PendingSnapshot : Match;
        Enter(ProgressState.Probe);
        Next = known.Next;
        LimitSentCommit();
    }

    /// <summary>Switches to sending without waiting, starting after the last index known to agree.</summary>
    public void BecomeReplicate()
    {
        Enter(ProgressState.Replicate);
        Next = Match.Next;
    }

    /// <summary>Stops sending until the snapshot has arrived or failed.</summary>
    /// <param name="index">The snapshot's index.</param>
    public void BecomeSnapshot(LogIndex index)
    {
        Enter(ProgressState.Snapshot);
        PendingSnapshot = index;
        Next = index.Next;
        SentCommit = index;
        (CatchesUpAfter, IdleTimeouts, TransferTimeouts, InstallTimeouts) = (index, 0, 0, 0);
    }

    /// <summary>The log is no longer retained for this member.</summary>
    public void EndCatchUp() => CatchesUpAfter = null;

    /// <summary>The result of sending a snapshot was reported.</summary>
    /// <param name="failed">Whether the snapshot did not arrive.</param>
    public void EndSnapshot(bool failed)
    {
        if (failed)
        {
            PendingSnapshot = default;
            EndCatchUp();
        }

        BecomeProbe();
        // After success, the follower's own response comes next. After a failure, wait a heartbeat before the next attempt.
        IsHeld = true;
    }

    /// <summary>Records a sent append.</summary>
    /// <param name="entries">Number of its entries.</param>
    /// <param name="bytes">Size of its entries.</param>
    public void Sent(int entries, long bytes)
    {
        Invariant.Check(State != ProgressState.Snapshot, "nothing is appended while a snapshot is under way");
        if (State == ProgressState.Probe)
        {
            AwaitsLargeProbe |= bytes > LargeProbeBytes;
            IsHeld |= entries > 0 || AwaitsLargeProbe;
            return;
        }

        if (entries > 0)
        {
            Next += (ulong)entries;
            Inflights.Add(new LogIndex(Next.Value - 1), bytes);
        }

        IsHeld = Inflights.IsFull;
    }

    /// <summary>Allows one more append, in case those in flight were lost.</summary>
    public void Release() => IsHeld = false;

    /// <summary>The follower has acknowledged all entries up to an index.</summary>
    /// <returns>False if that was already known.</returns>
    public bool MaybeUpdate(LogIndex index)
    {
        if (index <= Match)
            return false;

        if (index > CatchesUpAfter)
            (CatchesUpAfter, IdleTimeouts) = (index, 0);

        Match = index;
        Next = index.Next > Next ? index.Next : Next;
        IsHeld = false;
        return true;
    }

    /// <summary>The follower refused an append.</summary>
    /// <param name="rejected">The index before the entries of the refused message.</param>
    /// <param name="hint">The highest index at which the logs may agree.</param>
    /// <returns>False if the response is outdated; it then has no effect.</returns>
    public bool MaybeDecrease(LogIndex rejected, LogIndex hint)
    {
        if (State == ProgressState.Replicate)
        {
            if (rejected <= Match)
                return false;

            Next = Match.Next;
            LimitSentCommit();
            return true;
        }

        // There is only one probe at a time, so a response about another index is outdated or duplicated.
        if (Next.Value - 1 != rejected.Value)
            return false;

        LogIndex next = rejected < hint.Next ? rejected : hint.Next;
        Next = next > Match ? next : Match.Next;
        LimitSentCommit();
        IsHeld = false;
        AwaitsLargeProbe = false;
        return true;
    }

    /// <summary>Whether sending this commit index can advance the follower's.</summary>
    public bool CanRaiseCommit(LogIndex commit) => commit > SentCommit && SentCommit.Next < Next;

    /// <summary>The public view of this progress.</summary>
    public MemberProgress ToMemberProgress() => new(Id, IsLearner, Match, Next, State, RecentActive);

    private void Enter(ProgressState state)
    {
        IsHeld = false;
        PendingSnapshot = default;
        AwaitsLargeProbe = false;
        State = state;
        Inflights.Clear();
    }

    private void LimitSentCommit()
    {
        if (SentCommit >= Next)
            SentCommit = new LogIndex(Next.Value - 1);
    }
}
