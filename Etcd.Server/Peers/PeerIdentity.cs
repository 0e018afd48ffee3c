using System.Globalization;
using Etcd.Server.Primitives;

namespace Etcd.Server.Peers;

/// <summary>This member's identity towards the others. Immutable.</summary>
/// <param name="Self">Its id.</param>
/// <param name="ClusterId">The cluster's id; members of another cluster are refused.</param>
/// <param name="Urls">Its own peer URLs: a member that does not know this one yet answers there.</param>
/// <param name="Version">The version that it announces.</param>
internal sealed record PeerIdentity(MemberId Self, ulong ClusterId, IReadOnlyList<string> Urls, ClaimedVersion Version)
{
    /// <summary>The cluster's id in the form used in headers and texts.</summary>
    public string ClusterText { get; } = ClusterId.ToString("x", CultureInfo.InvariantCulture);

    /// <summary>Recognizes peers of another cluster with the same IDs; null while this member has no data.</summary>
    public IIncarnations? Incarnations { get; init; }

    /// <summary>Recognizes peers with another history of this cluster; null while this member has no data.</summary>
    public IHistoryCheck? History { get; init; }

    /// <summary>Parses an id from a header or path: hexadecimal, without a prefix.</summary>
    public static bool TryParseId(string? text, out MemberId id)
    {
        bool valid = ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong value);
        id = new MemberId(value);
        return valid;
    }
}

/// <summary>Names of the headers that members send.</summary>
internal static class PeerHeaders
{
    /// <summary>The sender's id.</summary>
    public const string ServerFrom = "X-Server-From";

    /// <summary>The sender's version; in the response to a stream request, the responding member's.</summary>
    public const string ServerVersion = "X-Server-Version";

    /// <summary>The oldest cluster version that the sender can work with.</summary>
    public const string MinClusterVersion = "X-Min-Cluster-Version";

    /// <summary>The cluster's id.</summary>
    public const string ClusterId = "X-Etcd-Cluster-ID";

    /// <summary>The intended recipient of a stream request.</summary>
    public const string RaftTo = "X-Raft-To";

    /// <summary>The sender's peer URLs, separated by commas.</summary>
    public const string PeerUrls = "X-PeerURLs";

    /// <summary>The incarnations that the sender knows, its own first: <c>ID=NAME,ID=NAME</c>. Not etcd's.</summary>
    public const string Incarnations = "X-Etcd-Incarnations";

    /// <summary>
    /// The sender's newest committed terms: <c>ID;TERM:FIRST:LAST:FINGERPRINT,...</c>, and <c>;refused</c> in a refusal. In a response to a
    /// removed member, the word <c>removed</c> replaces the ID. Not etcd's.
    /// </summary>
    public const string Terms = "X-Etcd-Terms";

    /// <summary>A random name of the sender's process. Not etcd's.</summary>
    public const string Process = "X-Etcd-Process";

    /// <summary>
    /// When a second process is refused: the name of the first process, if it has responded since the request. Not etcd's.
    /// </summary>
    public const string LiveProcess = "X-Etcd-Live-Process";

    /// <summary>The last entry in a transferred state, decimal. Not etcd's.</summary>
    public const string StateIndex = "X-Etcd-State-Index";

    /// <summary>That entry's term, decimal. Not etcd's.</summary>
    public const string StateTerm = "X-Etcd-State-Term";

    /// <summary>The approximate size of the state in bytes, decimal. Not etcd's.</summary>
    public const string StateBytes = "X-Etcd-State-Bytes";

    /// <summary>The id of a prepared state, as a decimal number. Not etcd's.</summary>
    public const string PreparedId = "X-Etcd-Prepared-Id";

    /// <summary>Its SHA-256, in hexadecimal digits. Not etcd's.</summary>
    public const string PreparedHash = "X-Etcd-Prepared-Sha256";
}

/// <summary>Paths on the peer port.</summary>
internal static class PeerPaths
{
    /// <summary>One message as the body of a POST.</summary>
    public const string Pipeline = "/raft";

    /// <summary>GET, followed by the sender's id: all messages but those of the other stream.</summary>
    public const string MessageStream = "/raft/stream/message";

    /// <summary>GET, followed by the sender's id: a leader's entries.</summary>
    public const string MsgAppStream = "/raft/stream/msgapp";

    /// <summary>The common prefix of the streams' paths.</summary>
    public const string Streams = "/raft/stream/";

    /// <summary>A snapshot as the body of a POST.</summary>
    public const string Snapshot = "/raft/snapshot";

    /// <summary>GET: a health check that returns the time.</summary>
    public const string Probing = "/raft/probing";

    /// <summary>GET: the members.</summary>
    public const string Members = "/members";

    /// <summary>POST, followed by a decimal id: make a learner a voter.</summary>
    public const string Promote = "/members/promote/";

    /// <summary>GET: the hash of the history.</summary>
    public const string HashKv = "/members/hashkv";

    /// <summary>POST: renew a lease.</summary>
    public const string Leases = "/leases";

    /// <summary>POST: renew several leases. etcd does not have it.</summary>
    public const string LeaseBatch = "/leases/batch";

    /// <summary>POST: the remaining time of a lease.</summary>
    public const string LeasesInternal = "/leases/internal";

    /// <summary>GET: versions.</summary>
    public const string Version = "/version";

    /// <summary>GET: the whole state, for a member that has lost its own. Not etcd's.</summary>
    public const string State = "/members/state";

    /// <summary>POST: a state that the cluster may switch to. Not etcd's.</summary>
    public const string PreparedState = "/members/prepared-state";

    /// <summary>POST: whether a member without data has taken part before. Not etcd's.</summary>
    public const string FirstStart = "/members/first-start";

    /// <summary>POST: replace a member that has lost its data. Not etcd's.</summary>
    public const string Replacement = "/members/replacement";

    /// <summary>POST, followed by a decimal id: promote a learner that has replaced a voter. Not etcd's.</summary>
    public const string ReplacementPromote = "/members/replacement/promote/";

    /// <summary>GET: the member's state, members and terms. Not etcd's.</summary>
    public const string Report = "/members/report";

    /// <summary>GET: the member's report for a recovery. POST: recover the cluster from this member. Not etcd's.</summary>
    public const string Recovery = "/members/recovery";

    /// <summary>GET: whether a downgrade is in progress.</summary>
    public const string DowngradeEnabled = "/downgrade/enabled";
}

/// <summary>The two streams between members. Each member opens both to every other one, and receives messages on them.</summary>
internal enum StreamKind
{
    /// <summary>For all messages but a leader's entries.</summary>
    Message,

    /// <summary>For a leader's entries.</summary>
    MsgApp,
}
