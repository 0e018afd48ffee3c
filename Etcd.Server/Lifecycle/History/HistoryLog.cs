using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle.History;

/// <summary>Log lines about copied and rolled-back data, and about forced starts.</summary>
internal static partial class HistoryLog
{
    [LoggerMessage(1170, LogLevel.Error, "refused a peer that has committed other entries; keep the data directories of both")]
    public static partial void OtherHistory(ILogger log, string localMemberId, string remotePeerId);

    [LoggerMessage(1171, LogLevel.Error, "this member's data does not fit its cluster; it keeps the data, and does not serve")]
    public static partial void Withdrawn(ILogger log, string dataDir, string error);

    [LoggerMessage(1172, LogLevel.Warning, "waiting for a quorum of the other members, to replace this rolled-back one")]
    public static partial void WaitsForQuorum(ILogger log, IEnumerable<string> reasons);

    [LoggerMessage(1173, LogLevel.Warning, "the other members have a quorum; moved this member's rolled-back data aside")]
    public static partial void SetAside(ILogger log, string path);

    [LoggerMessage(1174, LogLevel.Error, "refused --force-new-cluster, and starting without it; remove the flag")]
    public static partial void ForceRefused(ILogger log, string reason);

    [LoggerMessage(1175, LogLevel.Warning, "--initial-advertise-peer-urls is not where the cluster dials this member; if it has moved, run etcdctl member update")]
    public static partial void OtherUrls(ILogger log, string localMemberId, IEnumerable<string> advertisedPeerUrls, IEnumerable<string> memberPeerUrls);
}
