using System.Security.Authentication;
using Etcd.Server.Primitives;

namespace Etcd.Server.Hosting.Flags;

/// <summary>
/// Formats all settings for the first log line, by flag name, including defaults and without secrets. Settings of features that are off are left out.
/// </summary>
internal static class EffectiveSettings
{
    public static IReadOnlyList<KeyValuePair<string, object?>> Of(ServerOptions o, string version) =>
    [
        new("etcd-version", version),
        new("release", Release.Version),
        new("commit", Release.Commit),
        new("runtime", $".NET {Environment.Version}"),
        new("max-cpu-available", Environment.ProcessorCount),
        .. Place(o),
        .. Cluster(o),
        .. Limits(o),
        .. Maintenance(o),
        .. Security(o),
        .. Observability(o),
    ];

    private static IEnumerable<KeyValuePair<string, object?>> Place(ServerOptions o) =>
    [
        new("config-file", o.ConfigFile),
        new("name", o.Name),
        new("data-dir", o.EffectiveDataDir),
        new("wal-dir", o.EffectiveWalDir),
        new("listen-client-urls", Texts(o.ListenClientUrls)),
        new("listen-client-http-urls", Texts(o.ListenClientHttpUrls)),
        new("advertise-client-urls", Texts(o.AdvertiseClientUrls)),
        new("listen-peer-urls", Texts(o.ListenPeerUrls)),
        new("initial-advertise-peer-urls", Texts(o.InitialAdvertisePeerUrls)),
        new("listen-metrics-urls", Texts(o.ListenMetricsUrls)),
        new("local-address", o.LocalAddress?.ToString() ?? ""),
        new("socket-reuse-port", o.SocketReusePort),
        new("socket-thread-calls", o.SocketThreadCalls),
    ];

    private static IEnumerable<KeyValuePair<string, object?>> Cluster(ServerOptions o)
    {
        yield return new("initial-cluster", o.DiscoverySrv.Length > 0 || o.Discovery.Endpoints.Count > 0 ? "" : InitialCluster.Of(o).ToString());
        yield return new("initial-cluster-state", o.InitialClusterState == InitialClusterState.New ? "new" : "existing");
        yield return new("initial-cluster-token", o.InitialClusterToken);
        if (o.DiscoverySrv.Length > 0)
        {
            yield return new("discovery-srv", o.DiscoverySrv);
            yield return new("discovery-srv-name", o.DiscoverySrvName);
        }

        if (o.Discovery.Endpoints.Count > 0)
        {
            yield return new("discovery-endpoints", o.Discovery.Endpoints);
            yield return new("discovery-token", o.Discovery.Token);
            yield return new("discovery-user", o.Discovery.User.Value.Split(':')[0]);
        }

        yield return new("force-new-cluster", o.ForceNewCluster);
        yield return new("rejoin-after-data-loss", o.RejoinAfterDataLoss);
        yield return new("auto-bootstrap", o.AutoBootstrap);
        yield return new("start-empty", o.StartEmpty);
        yield return new("heartbeat-interval", Text(TimeSpan.FromMilliseconds(o.HeartbeatMilliseconds)));
        yield return new("election-timeout", Text(TimeSpan.FromMilliseconds(o.ElectionMilliseconds)));
        yield return new("initial-election-tick-advance", o.InitialElectionTickAdvance);
        yield return new("pre-vote", o.PreVote);
        yield return new("strict-reconfig-check", o.StrictReconfigCheck);
        yield return new("max-learners", o.MaxLearners);
        yield return new("raft-read-timeout", Text(o.RaftReadTimeout));
        yield return new("raft-write-timeout", Text(o.RaftWriteTimeout));
        yield return new("claimed-version", o.ClaimedVersion.Server);
    }

    private static IEnumerable<KeyValuePair<string, object?>> Limits(ServerOptions o) =>
    [
        new("snapshot-count", o.SnapshotCount),
        new("snapshot-catchup-entries", o.SnapshotCatchUpEntries),
        new("max-wals", o.MaxWals),
        new("quota-backend-bytes", o.QuotaBackendBytes == 0 ? Primitives.Limits.QuotaBytesDefault : o.QuotaBackendBytes),
        new("max-request-bytes", o.MaxRequestBytes),
        new("max-txn-ops", o.MaxTxnOps),
        new("max-concurrent-streams", o.MaxConcurrentStreams),
        new("grpc-keepalive-min-time", Text(o.GrpcKeepAliveMinTime)),
        new("grpc-keepalive-interval", Text(o.GrpcKeepAliveInterval)),
        new("grpc-keepalive-timeout", Text(o.GrpcKeepAliveTimeout)),
        new("unsafe-no-fsync", o.UnsafeNoFsync),
    ];

    private static IEnumerable<KeyValuePair<string, object?>> Maintenance(ServerOptions o) =>
    [
        new("auto-compaction-mode", o.AutoCompactionMode),
        new("auto-compaction-retention", o.AutoCompactionRetention),
        new("memory-limit-bytes", o.MemoryLimitBytes),
        new("quota-auto-disarm", o.QuotaAutoDisarm),
        new("quota-reserve-percent", o.QuotaReservePercent),
        new("user-limits", o.UserLimitsText),
        new("feature-gates", string.Join(',', FeatureGates.Metrics(o).Select(f => $"{f.Name}={(f.IsEnabled ? "true" : "false")}"))),
        new("corrupt-check-time", Text(o.CorruptCheckTime)),
        new("compact-hash-check-time", Text(o.CompactHashCheckTime)),
        new("scrub-interval", Text(o.ScrubInterval)),
        new("bootstrap-defrag-threshold-megabytes", o.BootstrapDefragMegabytes),
        new("downgrade-check-time", Text(o.DowngradeCheckTime)),
        new("watch-progress-notify-interval", Text(o.WatchProgressNotifyInterval)),
    ];

    private static IEnumerable<KeyValuePair<string, object?>> Security(ServerOptions o) =>
    [
        new("client-tls", Tls(o.HasIssuingCa ? "issued" : o.CertFile, o.TrustedCaFile, o.AutoTls)),
        new("peer-tls", Tls(o.PeerCertFile, o.PeerTrustedCaFile, o.PeerAutoTls)),
        new("tls-min-version", o.TlsMinVersion == SslProtocols.Tls13 ? "TLS1.3" : "TLS1.2"),
        // The rest of the value names key files.
        new("auth-token", o.AuthToken.Split(',')[0]),
        new("cors", o.Cors.Order(StringComparer.Ordinal)),
        new("host-whitelist", o.HostWhitelist.Order(StringComparer.Ordinal)),
        new("enable-grpc-gateway", o.EnableGrpcGateway),
    ];

    private static IEnumerable<KeyValuePair<string, object?>> Observability(ServerOptions o) =>
    [
        new("log-outputs", o.LogOutputs),
        new("enable-log-rotation", o.EnableLogRotation),
        new("audit-log", o.AuditLog),
        new("metrics", o.Metrics == MetricsDetail.Extensive ? "extensive" : "basic"),
        new("hide-callers", o.HidesCallers ?? (object)"with authentication"),
        new("distributed-tracing-address", o.DistributedTracing.IsEnabled ? o.DistributedTracing.Address : ""),
    ];

    private static string Tls(string cert, string authorities, bool isOwn) =>
        cert.Length > 0 ? $"cert = {cert}, trusted-ca = {authorities}" : isOwn ? "auto" : "";

    private static IEnumerable<string> Texts(IReadOnlyList<EtcdUrl> urls) => urls.Select(u => u.Text);

    private static string Text(TimeSpan time) => GoDuration.ToText(time);
}
