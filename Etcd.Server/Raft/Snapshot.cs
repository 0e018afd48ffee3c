using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <summary>
/// The state machine's state at one index, as the log sees it (raftpb.Snapshot). The owner transfers the state itself separately; the log
/// needs only its position and the members.
/// </summary>
/// <param name="Index">The last entry included.</param>
/// <param name="Term">That entry's term.</param>
/// <param name="Configuration">The configuration at that entry.</param>
/// <param name="Data">Opaque bytes that are part of the message itself.</param>
internal sealed record Snapshot(LogIndex Index, Term Term, ConfState Configuration, ReadOnlyMemory<byte> Data)
{
    /// <summary>
    /// The terms that the sender had committed when it sent the snapshot, oldest first; empty if unknown. Not part of the encoding.
    /// </summary>
    public IReadOnlyList<TermSpan> SenderTerms { get; init; } = [];

    /// <summary>The sender's lineage in the archive, as its bookmark spells it; empty if unknown. Not part of the encoding.</summary>
    public string SenderLineage { get; init; } = "";
}
