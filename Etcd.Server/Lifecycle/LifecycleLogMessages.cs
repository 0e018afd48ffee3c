using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle;

/// <summary>Log lines about the decisions of <see cref="LifecycleRules"/>.</summary>
internal static partial class LifecycleLogMessages
{
    [LoggerMessage(1163, LogLevel.Warning, "this member was removed and stays idle")]
    public static partial void StaysRemoved(ILogger log, string removedMemberId, string dataDir);

    [LoggerMessage(1170, LogLevel.Error, "refused a peer that has committed other entries; keep the data directories of both")]
    public static partial void OtherHistory(ILogger log, string localMemberId, string remotePeerId);

    [LoggerMessage(1171, LogLevel.Error, "this member's data does not fit its cluster; it keeps the data, and does not serve")]
    public static partial void Withdrawn(ILogger log, string dataDir, string error);

    [LoggerMessage(1172, LogLevel.Error, "a member with another history runs in this deployment; both keep their data, and refuse each other")]
    public static partial void Rival(ILogger log, string advice);

    [LoggerMessage(
        1173, LogLevel.Warning, "the cluster has this member's writes, or a recovery has given them up; moved its data aside to join again")]
    public static partial void SetAside(ILogger log, string verdict, string path);

    [LoggerMessage(1174, LogLevel.Error, "refused --force-new-cluster, and starting without it; remove the flag")]
    public static partial void ForceRefused(ILogger log, string reason);

    [LoggerMessage(1175, LogLevel.Warning,
        "--initial-advertise-peer-urls is not where the cluster dials this member; if it has moved, run etcdctl member update")]
    public static partial void OtherUrls(
        ILogger log, string localMemberId, IEnumerable<string> advertisedPeerUrls, IEnumerable<string> memberPeerUrls);

    [LoggerMessage(
        1176, LogLevel.Error, "failed to save the verdict against this member's data; retrying. Do not restart it: it would serve that data again")]
    public static partial void VerdictNotSaved(ILogger log, string verdict, string error);

    [LoggerMessage(1177, LogLevel.Information, "the reason to wait is gone; starting again")]
    public static partial void WaitEnded(ILogger log);

    [LoggerMessage(1178, LogLevel.Warning, "failed to compare this member's history with a peer's")]
    public static partial void SurveyFailed(ILogger log, Exception error);
}
