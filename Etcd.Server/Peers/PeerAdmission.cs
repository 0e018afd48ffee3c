using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Peers;

/// <summary>The headers with which a member identifies itself in a request; null where one is missing.</summary>
/// <param name="From">X-Server-From.</param>
/// <param name="ServerVersion">X-Server-Version.</param>
/// <param name="MinClusterVersion">X-Min-Cluster-Version.</param>
/// <param name="ClusterId">X-Etcd-Cluster-ID.</param>
/// <param name="RaftTo">X-Raft-To.</param>
/// <param name="Urls">X-PeerURLs.</param>
internal readonly record struct PeerRequestHead(
    string? From, string? ServerVersion, string? MinClusterVersion, string? ClusterId, string? RaftTo, string? Urls);

/// <summary>Why a member's request is refused.</summary>
/// <param name="Status">The HTTP status.</param>
/// <param name="Text">The text; peers recognize some refusals by it.</param>
internal readonly record struct PeerRefusal(int Status, string Text);

/// <summary>Classifies the sender of a request while a stream is open from another process with the same member ID.</summary>
internal enum SenderProcess
{
    Unknown,

    /// <summary>The member has restarted. The open stream only delivers what its previous process left in the network.</summary>
    Restarted,

    /// <summary>Both processes are running.</summary>
    Second,
}

/// <summary>Decides which requests on the peer port are accepted, with etcd's statuses and texts. Pure; callable from any thread.</summary>
internal static class PeerAdmission
{
    /// <summary>The text for a member with an incompatible version.</summary>
    public const string IncompatibleVersion = "incompatible version";

    /// <summary>The text for a member of another cluster.</summary>
    public const string ClusterMismatch = "cluster ID mismatch";

    /// <summary>The text for a member of another cluster with the same IDs. Not etcd's.</summary>
    public const string IncarnationMismatch = "the peer belongs to another cluster with the same IDs";

    /// <summary>The text for a member that has committed other entries. Not etcd's.</summary>
    public const string HistoryMismatch = "the peer has another history of this cluster";

    /// <summary>The text for a second process with a member's ID. Not etcd's.</summary>
    public const string SecondProcess = "another process with this ID runs at the member's peer URL";

    /// <summary>The text for a sender that is not a known member.</summary>
    public const string SenderNotFound = "error sender not found";

    private const int NotFound = 404;
    private const int Gone = 410;
    private const int PreconditionFailed = 412;
    private const int Forbidden = 403;

    // The assumed version of a member that sends none, as etcd 2.0 did.
    private const string OldestVersion = "2.0.0";

    /// <summary>Checks the versions and the cluster id. Called for every request that carries messages.</summary>
    /// <param name="self">This member.</param>
    /// <param name="head">The sender's headers.</param>
    public static PeerRefusal? CheckCluster(PeerIdentity self, in PeerRequestHead head)
    {
        ArgumentNullException.ThrowIfNull(self);
        Version? server = ClaimedVersion.Number(OrOldest(head.ServerVersion));
        Version? minCluster = ClaimedVersion.Number(OrOldest(head.MinClusterVersion));
        if (server is null || server < ClaimedVersion.Number(ClaimedVersion.MinCluster)
            || minCluster is null || minCluster > ClaimedVersion.Number(self.Version.Server))
        {
            return new PeerRefusal(PreconditionFailed, IncompatibleVersion);
        }

        return head.ClusterId == self.ClusterText ? null : new PeerRefusal(PreconditionFailed, ClusterMismatch);
    }

    /// <summary>
    /// Classifies the sender. An open stream does not prove that its process is alive; only a response to a new request does.
    /// </summary>
    /// <param name="sender">The process that has sent a request.</param>
    /// <param name="connected">The process from which the stream is open.</param>
    /// <param name="responding">The process that has responded at the member's URL since that request; null if there was no
    /// response.</param>
    public static SenderProcess CheckProcess(string sender, string connected, string? responding) =>
        responding == sender ? SenderProcess.Restarted : responding == connected ? SenderProcess.Second : SenderProcess.Unknown;

    /// <summary>Checks whether to open a stream, after <see cref="CheckCluster"/>.</summary>
    /// <param name="self">This member.</param>
    /// <param name="head">The sender's headers.</param>
    /// <param name="path">The path.</param>
    /// <param name="members">The cluster's members.</param>
    /// <param name="kind">The stream.</param>
    /// <param name="from">The sender.</param>
    public static PeerRefusal? CheckStream(
        PeerIdentity self, in PeerRequestHead head, string path, IPeerDirectory members, out StreamKind kind, out MemberId from)
    {
        ArgumentNullException.ThrowIfNull(self);
        ArgumentNullException.ThrowIfNull(path);
        ArgumentNullException.ThrowIfNull(members);
        from = default;
        kind = default;
        int slash = path.LastIndexOf('/');
        switch (path[..Math.Max(slash, 0)])
        {
            case PeerPaths.MessageStream:
                kind = StreamKind.Message;
                break;
            case PeerPaths.MsgAppStream:
                kind = StreamKind.MsgApp;
                break;
            default:
                return new PeerRefusal(NotFound, "invalid path");
        }

        if (!PeerIdentity.TryParseId(path[(slash + 1)..], out from))
            return new PeerRefusal(NotFound, "invalid from");

        if (members.IsRemoved(from))
            return new PeerRefusal(Gone, "removed member");

        if (!members.IsMember(from))
            return new PeerRefusal(NotFound, SenderNotFound);

        return head.RaftTo == self.Self.ToString() ? null : new PeerRefusal(PreconditionFailed, "to field mismatch");
    }

    /// <summary>Checks that a message is for this member and from one that was not removed. Called for every message.</summary>
    /// <param name="self">This member.</param>
    /// <param name="message">The message.</param>
    /// <param name="members">The cluster's members.</param>
    public static PeerRefusal? CheckMessage(PeerIdentity self, in Message message, IPeerDirectory members)
    {
        ArgumentNullException.ThrowIfNull(self);
        ArgumentNullException.ThrowIfNull(members);
        if (members.IsRemoved(message.From))
            return new PeerRefusal(Forbidden, "cannot process message from removed member");

        return message.To == self.Self ? null : new PeerRefusal(Forbidden, "cannot process message to mismatch member");
    }

    /// <summary>
    /// Whether members send this type to each other at all. Some types are internal to a member; one that reached raft from outside could make it
    /// campaign.
    /// </summary>
    public static bool IsForTheNetwork(MessageType type) => type is
        MessageType.Prop or MessageType.App or MessageType.AppResp or MessageType.Vote or MessageType.VoteResp or MessageType.Snap
        or MessageType.Heartbeat or MessageType.HeartbeatResp or MessageType.TransferLeader or MessageType.TimeoutNow
        or MessageType.ReadIndex or MessageType.ReadIndexResp or MessageType.PreVote or MessageType.PreVoteResp
        or MessageType.BoundProp or MessageType.StaleProp or MessageType.ResentProp;

    private static string OrOldest(string? version) => string.IsNullOrEmpty(version) ? OldestVersion : version;
}

/// <summary>The cluster's members as the peer transport knows them. Any thread.</summary>
internal interface IPeerDirectory
{
    /// <summary>Whether the id belongs to another current member.</summary>
    bool IsMember(MemberId member);

    /// <summary>Whether the id belongs to a former member.</summary>
    bool IsRemoved(MemberId member);
}
