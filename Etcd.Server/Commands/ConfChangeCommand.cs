using Etcd.Protocol.Raftpb;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Google.Protobuf;
using WireChange = Etcd.Protocol.Raftpb.ConfChange;

namespace Etcd.Server.Commands;

/// <summary>A membership change as stored in the log: raftpb.ConfChange, whose context is the member as JSON.</summary>
/// <param name="RequestId">The id that a client's request waits for; zero if there is none.</param>
/// <param name="Kind">The kind of change.</param>
/// <param name="Id">The member concerned.</param>
/// <param name="Member">The member after the change; null for a removal.</param>
/// <param name="IsPromotion">Whether a learner becomes a voter. Nothing else about the member changes then.</param>
internal sealed record ConfChangeCommand(ulong RequestId, ConfChangeKind Kind, MemberId Id, Membership.Member? Member, bool IsPromotion)
{
    /// <summary>Whether there is one member more afterwards.</summary>
    public bool AddsMember => Kind is ConfChangeKind.AddVoter or ConfChangeKind.AddLearner && !IsPromotion;

    /// <summary>Adds a member, possibly as a learner.</summary>
    /// <param name="member">The member.</param>
    public static ConfChangeCommand Add(Membership.Member member) =>
        new(0, member.IsLearner ? ConfChangeKind.AddLearner : ConfChangeKind.AddVoter, member.Id, member, IsPromotion: false);

    /// <summary>Promotes a learner to a voter.</summary>
    /// <param name="member">The learner as currently known.</param>
    public static ConfChangeCommand Promote(Membership.Member member) =>
        new(0, ConfChangeKind.AddVoter, member.Id, member with { IsLearner = false }, IsPromotion: true);

    /// <summary>Removes a member.</summary>
    /// <param name="id">The member.</param>
    public static ConfChangeCommand Remove(MemberId id) => new(0, ConfChangeKind.Remove, id, null, IsPromotion: false);

    /// <summary>Changes a member's peer URLs.</summary>
    /// <param name="member">The member with its new URLs.</param>
    public static ConfChangeCommand Update(Membership.Member member) =>
        new(0, ConfChangeKind.Update, member.Id, member, IsPromotion: false);

    /// <summary>Encodes the change. Writes all fields, even if zero, as Go members do.</summary>
    public byte[] Encode()
    {
        var change = new WireChange { Id = RequestId, Type = (ConfChangeType)Kind, NodeId = Id.Value };
        if (Member is not null)
            change.Context = UnsafeByteOperations.UnsafeWrap(MemberJson.Encode(Member, IsPromotion));

        return change.ToByteArray();
    }

    /// <summary>Decodes a change. Throws if the data is malformed, because the log is corrupt then.</summary>
    /// <param name="data">The entry's data.</param>
    public static ConfChangeCommand Decode(ReadOnlySpan<byte> data)
    {
        WireChange change = WireChange.Parser.ParseFrom(data);
        Invariant.Check(change.Type <= ConfChangeType.ConfChangeAddLearnerNode, $"a membership change of an unknown kind: {change.Type}");
        var kind = (ConfChangeKind)change.Type;
        var id = new MemberId(change.NodeId);
        if (kind == ConfChangeKind.Remove)
            return new ConfChangeCommand(change.Id, kind, id, null, IsPromotion: false);

        Membership.Member member = MemberJson.Decode(change.Context.Memory, out bool isPromotion);
        Invariant.Check(member.Id == id, "a membership change names the member that its context describes");
        return new ConfChangeCommand(change.Id, kind, id, member, isPromotion);
    }
}
