using Microsoft.Extensions.Logging;

namespace Etcd.Server.Leadership;

/// <summary>Log lines about leadership. Messages are constant texts that operators search for; values are separate fields.</summary>
internal static partial class LeadershipLogMessages
{
    [LoggerMessage(1004, LogLevel.Information, "became leader")]
    public static partial void BecameLeader(ILogger log, string localMemberId, ulong term);

    [LoggerMessage(1005, LogLevel.Information, "elected leader")]
    public static partial void ElectedLeader(ILogger log, string localMemberId, string leader, ulong term);

    [LoggerMessage(1019, LogLevel.Information, "lost leader")]
    public static partial void LostLeader(ILogger log, string localMemberId, string leader, ulong term);

    [LoggerMessage(1020, LogLevel.Information, "changed leader")]
    public static partial void ChangedLeader(ILogger log, string localMemberId, string from, string to, ulong term);

    [LoggerMessage(1021, LogLevel.Information, "became follower")]
    public static partial void BecameFollower(ILogger log, string localMemberId, ulong term);

    [LoggerMessage(1022, LogLevel.Warning, "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk")]
    public static partial void HeartbeatLate(ILogger log, string heartbeatInterval, string exceededDuration);

    [LoggerMessage(1032, LogLevel.Information, "leadership transfer starting")]
    public static partial void TransferStarting(ILogger log, string localMemberId, string currentLeaderMemberId, string transfereeMemberId);

    [LoggerMessage(1033, LogLevel.Information, "leadership transfer finished")]
    public static partial void TransferFinished(ILogger log, string localMemberId, string oldLeaderMemberId, string newLeaderMemberId);

    [LoggerMessage(1117, LogLevel.Warning, "failed to catch up before stopping; an offline backup of this member may lack acknowledged writes")]
    public static partial void NotCaughtUp(ILogger log, string localMemberId, string reason);

    [LoggerMessage(1034, LogLevel.Information, "skipped leadership transfer")]
    public static partial void TransferSkipped(ILogger log, string localMemberId, string currentLeaderMemberId, string reason);

    [LoggerMessage(1035, LogLevel.Warning, "leadership transfer failed")]
    public static partial void TransferFailed(ILogger log, string localMemberId, string error);

    [LoggerMessage(1142, LogLevel.Warning, "handing over leadership to a healthier member")]
    public static partial void HandingOver(ILogger log, string localMemberId, string transfereeMemberId, string cause);

    [LoggerMessage(1146, LogLevel.Warning, "leader refuses connections; starting a fast election")]
    public static partial void FastElection(ILogger log, string localMemberId, string leaderMemberId);
}
