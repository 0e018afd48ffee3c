using Etcd.Server.Membership;
using Etcd.Server.Primitives;

namespace Etcd.Server.Peers;

/// <summary>A member without data asks another one whether it has taken part before (docs/internals/raft.md, A lost disk).</summary>
/// <param name="Member">The id that it would use.</param>
/// <param name="Start">
/// Empty if it only asks. Otherwise it is about to take part, and the other one must remember this text, which no other start has.
/// </param>
internal sealed record FirstStartQuestion(MemberId Member, string Start);

/// <summary>The answer to a <see cref="FirstStartQuestion"/>.</summary>
/// <param name="IsEmpty">Whether the answering member has no data either.</param>
/// <param name="HasTakenPart">Whether the asking member has taken part before this start, so that it has lost its data.</param>
internal sealed record FirstStartAnswer(bool IsEmpty, bool HasTakenPart)
{
    /// <summary>The answering member; none unless it runs with --auto-bootstrap or has data.</summary>
    public MemberId Member { get; init; }

    /// <summary>Its cluster or, if it is empty, the one that it agrees to found with --auto-bootstrap; zero for none.</summary>
    public ulong ClusterId { get; init; }

    /// <summary>The cluster that it would agree to found if its archive allowed that; zero for none.</summary>
    public ulong HeldClusterId { get; init; }

    /// <summary>Whether the asking member was removed and may join again; null if the answering one cannot tell.</summary>
    public bool? IsRetired { get; init; }
}

/// <summary>A member that has lost its data asks another one to have it replaced.</summary>
/// <param name="Member">The id that its flags give it. With --auto-bootstrap, one that it must not get; usually none.</param>
/// <param name="Urls">Its peer URLs. They identify it if it was replaced before, under another id.</param>
/// <param name="HasBegun">
/// Whether to replace it. Before that it only asks whether it is a member. It must remember that it was one: once the others have removed it, it looks
/// like one that an operator has removed.
/// </param>
/// <param name="Pending">
/// The member that has taken its place already, if it could not start as that one yet, because it crashed or its disk is full; else none.
/// </param>
internal sealed record ReplacementRequest(MemberId Member, IReadOnlyList<string> Urls, bool HasBegun, MemberId Pending);

/// <summary>The answer to a <see cref="ReplacementRequest"/>.</summary>
/// <param name="ClusterId">The cluster.</param>
/// <param name="Member">The member that takes the lost one's place or, if that has not begun, the lost one.</param>
/// <param name="Members">All members.</param>
internal sealed record Replacement(ulong ClusterId, Member Member, IReadOnlyList<Member> Members);

/// <summary>A member that has lost its data is not replaced.</summary>
/// <param name="message">Why.</param>
/// <param name="isFinal">Whether it is useless to ask again.</param>
internal sealed class ReplacementException(string message, bool isFinal) : Exception(message)
{
    public bool IsFinal { get; } = isFinal;
}
