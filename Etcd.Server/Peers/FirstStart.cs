using Etcd.Server.Membership;
using Etcd.Server.Primitives;

namespace Etcd.Server.Peers;

/// <summary>
/// A request in which a member without data asks a peer whether it has participated in the cluster before (docs/internals/raft.md, A
/// lost disk).
/// </summary>
/// <param name="Member">The id that the sender would use.</param>
/// <param name="Start">
/// Empty for a pure query. Otherwise the sender is about to participate, and the peer must remember this text, which is unique to
/// this start.
/// </param>
internal sealed record FirstStartRequest(MemberId Member, string Start);

/// <summary>The response to a <see cref="FirstStartRequest"/>.</summary>
/// <param name="IsEmpty">Whether the responding member has no data either.</param>
/// <param name="HasTakenPart">Whether the requesting member has participated before this start, which means that it has lost its
/// data.</param>
internal sealed record FirstStartResponse(bool IsEmpty, bool HasTakenPart)
{
    /// <summary>The responding member; unset unless it runs with --auto-bootstrap or has data.</summary>
    public MemberId Member { get; init; }

    /// <summary>
    /// The responding member's cluster or, if it has no data, the cluster that it agrees to create with --auto-bootstrap; else zero.
    /// </summary>
    public ulong ClusterId { get; init; }

    /// <summary>The unique name of the responding process if it has no data; else empty.</summary>
    public string Process { get; init; } = "";

    /// <summary>Whether the requesting member was removed and may join again; null if the responding member cannot tell.</summary>
    public bool? IsRetired { get; init; }
}

/// <summary>A request in which a member that has lost its data asks a peer to replace it.</summary>
/// <param name="Member">The id derived from its flags. With --auto-bootstrap, an id that it must not get, which is usually
/// unset.</param>
/// <param name="Urls">Its peer URLs. They identify it if it was replaced before, under another id.</param>
/// <param name="HasBegun">
/// True to replace the sender; false to only ask whether it is a member. The sender must first record that it was a member: once the
/// others have removed it, it looks like a member that an operator has removed.
/// </param>
/// <param name="Pending">
/// The member that has already replaced it, if it could not start under that id yet because of a crash or a full disk; else unset.
/// </param>
internal sealed record ReplacementRequest(MemberId Member, IReadOnlyList<string> Urls, bool HasBegun, MemberId Pending)
{
    /// <summary>The sender's <see cref="FirstStartResponse.Process"/>.</summary>
    public string Process { get; init; } = "";

    /// <summary>Whether the sender's own --initial-cluster lists it.</summary>
    public bool IsListed { get; init; }
}

/// <summary>The response to a <see cref="ReplacementRequest"/>.</summary>
/// <param name="ClusterId">The cluster.</param>
/// <param name="Member">The member that replaces the lost member or, if the replacement has not begun, the lost member itself.</param>
/// <param name="Members">All members.</param>
internal sealed record ReplacementResponse(ulong ClusterId, Member Member, IReadOnlyList<Member> Members);

/// <summary>Thrown when the replacement of a member that has lost its data is refused.</summary>
/// <param name="message">The reason.</param>
/// <param name="isFinal">Whether retrying is pointless.</param>
internal sealed class ReplacementException(string message, bool isFinal) : Exception(message)
{
    public bool IsFinal { get; } = isFinal;
}
