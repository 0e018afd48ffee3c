using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <summary>This member's role in the current term.</summary>
internal enum RaftRole
{
    /// <summary>Receives entries from a leader.</summary>
    Follower,

    /// <summary>Asks whether it would win an election.</summary>
    PreCandidate,

    /// <summary>Asks for votes.</summary>
    Candidate,

    /// <summary>Assigns entries their place in the log.</summary>
    Leader,
}

/// <summary>The result of an input.</summary>
internal enum StepResult
{
    Accepted,

    /// <summary>A proposal or read was not accepted, because there is no known leader, a transfer is in progress, or a limit is reached.</summary>
    Dropped,

    /// <summary>The input is from an older term, or for another member. It has no effect.</summary>
    Ignored,
}

/// <summary>An index from which on the reads of a context are linearizable (raft thesis 6.4).</summary>
/// <param name="Index">Serve the reads once this index is applied.</param>
/// <param name="Context">The context of the request.</param>
internal readonly record struct ReadState(LogIndex Index, ReadOnlyMemory<byte> Context);

/// <summary>
/// The pending work of the state machine, returned by <see cref="IRaft.Ready"/>. The owner reuses one instance, whose lists are valid until
/// the next call. It passes a message to this member itself (a candidate's own vote) back to <see cref="IRaft.Step"/> as soon as that message
/// may be sent. Required order:
/// <list type="number">
/// <item><see cref="Messages"/> may be sent immediately: they state nothing that is not yet durable here.</item>
/// <item><see cref="HardState"/> and <see cref="Entries"/> go to the WAL. When they are durable, the owner calls
/// <see cref="IRaft.OnAppended"/> and sends <see cref="MessagesAfterAppend"/> (raft thesis 10.2.1: a leader may send entries while it is
/// still writing them, but responses to votes and appends must wait).</item>
/// <item>A <see cref="Snapshot"/> comes before the entries of the same Ready. Save it, and record it in the WAL, before sending
/// <see cref="MessagesAfterAppend"/>; install it before applying <see cref="CommittedEntries"/> of this or a later Ready. Report that with
/// <see cref="IRaft.OnApplied"/> and its index.</item>
/// <item><see cref="CommittedEntries"/> are already durable in this member's own WAL. Apply them in order.</item>
/// </list>
/// </summary>
internal sealed class Ready
{
    // Recovery passes the whole log at once; later batches usually fit this.
    private const int CapacityKept = 8192;

    /// <summary>The hard state to write with <see cref="Entries"/>; null if unchanged.</summary>
    public HardState? HardState { get; set; }

    /// <summary>A snapshot from the leader that replaces this member's log and state; usually null.</summary>
    public Snapshot? Snapshot { get; set; }

    /// <summary>New entries for the WAL, in order. After a change of leader, the first may replace earlier ones.</summary>
    public List<Entry> Entries { get; } = [];

    /// <summary>Committed entries that are durable here. Apply them in order.</summary>
    public List<Entry> CommittedEntries { get; } = [];

    /// <summary>Messages to send now.</summary>
    public List<Message> Messages { get; } = [];

    /// <summary>
    /// Messages to send only when <see cref="Entries"/> and <see cref="HardState"/> of this and every earlier Ready are durable, because an
    /// answer may refer to earlier ones.
    /// </summary>
    public List<Message> MessagesAfterAppend { get; } = [];

    /// <summary>Confirmed reads.</summary>
    public List<ReadState> ReadStates { get; } = [];

    /// <summary>
    /// Whether the WAL write must be synced before it counts: there are entries, the term or vote changed, or a configuration change was
    /// committed. Any other change of the commit index needs no sync (raft thesis 3.8: it is not persistent state) and waits for the next
    /// write.
    /// </summary>
    public bool MustSync { get; set; }

    /// <summary>Whether there is anything to write to the WAL.</summary>
    public bool HasAppend => Entries.Count > 0 || HardState is not null || Snapshot is not null;

    public void Clear()
    {
        HardState = null;
        Snapshot = null;
        Clear(Entries);
        Clear(CommittedEntries);
        Clear(Messages);
        Clear(MessagesAfterAppend);
        Clear(ReadStates);
        MustSync = false;
    }

    private static void Clear<T>(List<T> list)
    {
        // Most are empty, and their arrays are not in the CPU cache.
        if (list.Count == 0)
            return;

        list.Clear();
        if (list.Capacity > CapacityKept)
            list.Capacity = 0;
    }
}
