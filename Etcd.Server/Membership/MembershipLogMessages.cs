using Microsoft.Extensions.Logging;

namespace Etcd.Server.Membership;

/// <summary>
/// Log lines about the cluster's members and version. Messages are constant texts that operators search for; values are separate fields.
/// </summary>
internal static partial class MembershipLogMessages
{
    [LoggerMessage(1007, LogLevel.Information, "set initial cluster version")]
    public static partial void ClusterVersionSet(ILogger log, string clusterId, string clusterVersion);

    [LoggerMessage(1023, LogLevel.Information, "updated cluster version")]
    public static partial void ClusterVersionUpdated(ILogger log, string clusterId, string from, string to);

    [LoggerMessage(1024, LogLevel.Warning, "failed to get version")]
    public static partial void VersionUnknown(ILogger log, string remoteMemberId, string error);

    [LoggerMessage(1025, LogLevel.Warning, "failed to update cluster version")]
    public static partial void ClusterVersionFailed(ILogger log, string error);

    [LoggerMessage(1026, LogLevel.Warning, "failed to get cluster response")]
    public static partial void NoClusterAnswer(ILogger log, string address, string error);

    [LoggerMessage(1027, LogLevel.Warning, "rejecting member add request")]
    public static partial void AddRefused(ILogger log, string localMemberId, IEnumerable<string> peerUrls, string error);

    [LoggerMessage(1028, LogLevel.Warning, "rejecting member remove request")]
    public static partial void RemoveRefused(ILogger log, string localMemberId, string memberId, string error);

    [LoggerMessage(1029, LogLevel.Warning, "rejecting member promote request")]
    public static partial void PromoteRefused(ILogger log, string localMemberId, string memberId, string error);

    [LoggerMessage(1030, LogLevel.Warning, "rejecting promote learner: learner is not ready")]
    public static partial void LearnerNotReady(ILogger log, double learnerReadyPercent, double readyPercentThreshold);

    [LoggerMessage(1031, LogLevel.Information, "applied a configuration change through raft")]
    public static partial void Changed(ILogger log, string localMemberId, string raftConfChange, string raftConfChangeNodeId);

    [LoggerMessage(1041, LogLevel.Information, "the cluster has been downgraded")]
    public static partial void Downgraded(ILogger log, string clusterVersion);

    [LoggerMessage(1042, LogLevel.Warning, "reject downgrade request")]
    public static partial void DowngradeRefused(ILogger log, string error);

    [LoggerMessage(1043, LogLevel.Warning, "failed to cancel downgrade")]
    public static partial void DowngradeCancelRefused(ILogger log, string error);

    [LoggerMessage(1044, LogLevel.Information, "updating cluster version using v3 API")]
    public static partial void VersionLowered(ILogger log, string from, string to);

    [LoggerMessage(1090, LogLevel.Information, "resolved URL Host")]
    public static partial void HostResolved(ILogger log, string url, string host, string resolvedAddr);

    [LoggerMessage(1091, LogLevel.Warning, "failed to resolve URL Host")]
    public static partial void HostNotResolved(ILogger log, string url, string host, string error);

    [LoggerMessage(1110, LogLevel.Warning, "waiting for other members before the first start")]
    public static partial void WaitsForFirstStart(ILogger log, string localMemberId, IEnumerable<string> waitingFor, string reason);

    [LoggerMessage(1111, LogLevel.Warning, "this member has lost its data; asking the others to replace it")]
    public static partial void DataLost(ILogger log, string lostMemberId);

    [LoggerMessage(1112, LogLevel.Warning, "this member is not replaced yet; retrying")]
    public static partial void NotReplaced(ILogger log, string lostMemberId, IEnumerable<string> errors);

    [LoggerMessage(1113, LogLevel.Information, "this member takes the place of the one that lost its data")]
    public static partial void Replaced(ILogger log, string localMemberId, string lostMemberId);

    [LoggerMessage(1114, LogLevel.Information, "this member votes again, with the data of the others")]
    public static partial void VotesAgain(ILogger log, string localMemberId);

    [LoggerMessage(1115, LogLevel.Warning, "replacing a member that has lost its data")]
    public static partial void Replacing(ILogger log, string localMemberId, string lostMemberId);

    [LoggerMessage(1160, LogLevel.Information, "founding a new cluster; all members have answered that they had no data")]
    public static partial void Founding(ILogger log, string localMemberId);

    [LoggerMessage(1161, LogLevel.Information, "joining the running cluster")]
    public static partial void Joining(ILogger log, string localMemberId);

    [LoggerMessage(1162, LogLevel.Warning, "waiting to found or join a cluster")]
    public static partial void WaitsToFoundOrJoin(ILogger log, IEnumerable<string> waitingFor, string reason);

    [LoggerMessage(1006, LogLevel.Information, "published local member to cluster through raft")]
    public static partial void Published(ILogger log, string localMemberId, string name, IEnumerable<string> clientUrls, string clusterId);

    [LoggerMessage(1038, LogLevel.Warning, "failed to publish local member to cluster through raft")]
    public static partial void PublishFailed(ILogger log, string localMemberId, string error);

    [LoggerMessage(1116, LogLevel.Error, "refused a peer of another cluster with the same IDs; keep the data directories of both")]
    public static partial void OtherIncarnation(ILogger log, string localMemberId, string remotePeerId, string recreatedMemberId);
}
