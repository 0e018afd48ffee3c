using Microsoft.Extensions.Logging;

namespace Etcd.Server.Integrity;

/// <summary>
/// Log lines about comparisons of the members' data. Messages are constant texts that operators search for; values are separate fields.
/// </summary>
internal static partial class IntegrityLogMessages
{
    [LoggerMessage(1320, LogLevel.Information, "starting initial corruption check")]
    public static partial void InitialCheckStarting(ILogger log, string localMemberId, string timeout);

    [LoggerMessage(1321, LogLevel.Information, "initial corruption checking passed; no corruption")]
    public static partial void InitialCheckPassed(ILogger log, string localMemberId);

    [LoggerMessage(1322, LogLevel.Error, "checkInitialHashKV failed")]
    public static partial void InitialCheckFailed(ILogger log, string error);

    [LoggerMessage(1323, LogLevel.Warning, "found different hash values from remote peer")]
    public static partial void DifferentHash(
        ILogger log, string localMemberId, long localMemberRevision, long localMemberCompactRevision, uint localMemberHash,
        string remotePeerId, IEnumerable<string> remotePeerEndpoints, long remotePeerRevision, long remotePeerCompactRevision, uint remotePeerHash);

    [LoggerMessage(1324, LogLevel.Warning, "found different compact revision values from remote peer")]
    public static partial void DifferentCompaction(
        ILogger log, string localMemberId, long localMemberRevision, long localMemberCompactRevision, uint localMemberHash,
        string remotePeerId, IEnumerable<string> remotePeerEndpoints, long remotePeerRevision, long remotePeerCompactRevision, uint remotePeerHash);

    [LoggerMessage(1325, LogLevel.Warning, "cannot fetch hash from slow remote peer")]
    public static partial void PeerIsBehind(ILogger log, string localMemberId, long localMemberRevision, string remotePeerId, string error);

    [LoggerMessage(1326, LogLevel.Warning, "cannot fetch hash from remote peer; local member is behind")]
    public static partial void MemberIsBehind(ILogger log, string localMemberId, long localMemberRevision, string remotePeerId, string error);

    [LoggerMessage(1327, LogLevel.Warning, "cluster ID mismatch")]
    public static partial void OtherCluster(ILogger log, string localMemberId, long localMemberRevision, string remotePeerId, string error);

    [LoggerMessage(1328, LogLevel.Warning, "failed hash kv request")]
    public static partial void HashUnavailable(ILogger log, string localMemberId, long requestedRevision, string remotePeerId, string error);

    [LoggerMessage(1329, LogLevel.Information, "enabled corruption checking")]
    public static partial void PeriodicCheckEnabled(ILogger log, string localMemberId, string interval);

    [LoggerMessage(1330, LogLevel.Warning, "failed to check hash KV")]
    public static partial void PeriodicCheckFailed(ILogger log, string error);

    [LoggerMessage(1331, LogLevel.Information, "finished peer corruption check")]
    public static partial void PeriodicCheckFinished(ILogger log, int numberOfPeersChecked);

    [LoggerMessage(1332, LogLevel.Warning, "found hash mismatch")]
    public static partial void OwnHashChanged(ILogger log, long revision, long compactRevision, uint hash1, uint hash2);

    [LoggerMessage(1333, LogLevel.Warning, "revision from follower must be less than or equal to leader's")]
    public static partial void RevisionAhead(ILogger log, long leaderRevision, long followerRevision, string followerPeerId);

    [LoggerMessage(1334, LogLevel.Warning, "compact revision from follower must be less than or equal to leader's")]
    public static partial void CompactionAhead(ILogger log, long leaderCompactRevision, long followerCompactRevision, string followerPeerId);

    [LoggerMessage(1335, LogLevel.Warning, "same compact revision then hashes must match")]
    public static partial void HashDiffers(
        ILogger log, long leaderCompactRevision, uint leaderHash, long followerCompactRevision, uint followerHash, string followerPeerId);

    [LoggerMessage(1336, LogLevel.Information, "starting compact hash check")]
    public static partial void CompactionCheckStarting(ILogger log, string localMemberId, string timeout);

    [LoggerMessage(1337, LogLevel.Information, "finished compaction hash check")]
    public static partial void CompactionCheckFinished(ILogger log, int numberOfHashesChecked);

    [LoggerMessage(1338, LogLevel.Debug, "Skipped peer's hash")]
    public static partial void PeerSkipped(ILogger log, int numberOfPeers, string leaderId, string peerId, string reason);

    [LoggerMessage(1339, LogLevel.Information, "successfully checked hash on whole cluster")]
    public static partial void CompactionChecked(ILogger log, int numberOfPeersChecked, long revision, long compactRevision);

    [LoggerMessage(1340, LogLevel.Warning, "skipped revision in compaction hash check; was not able to check all peers")]
    public static partial void CompactionSkipped(ILogger log, int numberOfPeersChecked, int numberOfPeers, long revision, long compactRevision);

    [LoggerMessage(1341, LogLevel.Error, "Detected compaction hash mismatch but cannot identify the corrupted members, so intentionally set the memberID as 0")]
    public static partial void NoMajority(ILogger log, string leaderId, long leaderRevision, long leaderCompactRevision, uint leaderHash);

    [LoggerMessage(1342, LogLevel.Error, "Detected compaction hash mismatch")]
    public static partial void CompactionDiffers(
        ILogger log, string leaderId, long leaderRevision, long leaderCompactRevision, uint leaderHash, uint peerHash,
        IEnumerable<string> peerIds, bool quorumExist);

    [LoggerMessage(1343, LogLevel.Warning, "failed to raise a CORRUPT alarm; the next check retries")]
    public static partial void RaiseFailed(ILogger log, string memberId, string error);
}
