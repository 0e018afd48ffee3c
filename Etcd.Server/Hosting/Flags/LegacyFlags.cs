using Microsoft.Extensions.Logging;
using static Etcd.Server.Hosting.Flags.FlagValues;

namespace Etcd.Server.Hosting.Flags;

/// <summary>
/// Flags of etcd 3.4 to 3.6 that current etcd no longer has: old names, and removed features. A removed feature that users would miss ends the start
/// (<see cref="FlagChecks"/>).
/// </summary>
internal static class LegacyFlags
{
    public static IReadOnlyList<Flag<ServerOptions>> All { get; } =
    [
        Renamed("experimental-backend-bbolt-freelist-type", "backend-bbolt-freelist-type"),
        Renamed("experimental-bootstrap-defrag-threshold-megabytes", "bootstrap-defrag-threshold-megabytes"),
        Renamed("experimental-compact-hash-check-time", "compact-hash-check-time"),
        Renamed("experimental-compaction-batch-limit", "compaction-batch-limit"),
        Renamed("experimental-compaction-sleep-interval", "compaction-sleep-interval"),
        Renamed("experimental-corrupt-check-time", "corrupt-check-time"),
        Renamed("experimental-distributed-tracing-address", "distributed-tracing-address"),
        Renamed("experimental-distributed-tracing-instance-id", "distributed-tracing-instance-id"),
        Renamed("experimental-distributed-tracing-sampling-rate", "distributed-tracing-sampling-rate"),
        Renamed("experimental-distributed-tracing-service-name", "distributed-tracing-service-name"),
        Renamed("experimental-downgrade-check-time", "downgrade-check-time"),
        Renamed("experimental-enable-distributed-tracing", "enable-distributed-tracing"),
        Renamed("experimental-memory-mlock", "memory-mlock"),
        Renamed("experimental-peer-skip-client-san-verification", "peer-skip-client-san-verification"),
        Renamed("experimental-snapshot-catchup-entries", "snapshot-catchup-entries"),
        Renamed("experimental-warning-apply-duration", "warning-apply-duration"),
        Renamed("experimental-warning-unary-request-duration", "warning-unary-request-duration"),
        Renamed("experimental-watch-progress-notify-interval", "watch-progress-notify-interval"),
        Renamed("log-output", "log-outputs"),
        Gate("experimental-compact-hash-check-enabled", FeatureGates.CompactHashCheck),
        Gate("experimental-enable-lease-checkpoint", "LeaseCheckpoint"),
        Gate("experimental-enable-lease-checkpoint-persist", "LeaseCheckpointPersist"),
        Gate("experimental-initial-corrupt-check", FeatureGates.InitialCorruptCheck),
        Gate("experimental-stop-grpc-service-on-defrag", "StopGRPCServiceOnDefrag"),
        Gate("experimental-txn-mode-write-with-shared-buffer", "TxnModeWriteWithSharedBuffer"),
        Gone("debug", "false", (o, v) => Bool(v) ? o with { LogLevel = LogLevel.Debug } : o, isBool: true),
        Gone("enable-v2", "false", (o, v) => o with { EnableV2 = Bool(v) }, isBool: true),
        Gone("experimental-enable-v2v3", "", (o, v) => o with { EnableV2OverV3 = v }),
        Gone("proxy", "off", (o, v) => o with { Proxy = v }),
        Gone("discovery", "", (o, v) => o with { V2Discovery = v }),
        // A proxy's URL often has credentials, which must not prevent the start.
        Flag<ServerOptions>.Secret("discovery-proxy", "", (o, v) => v.Value.Length > 0 ? o.Ignoring("discovery-proxy") : o) with { IsLegacy = true },
        .. new[] { "failure-wait", "refresh-interval", "dial-timeout", "write-timeout", "read-timeout" }
            .Select(name => IgnoredFlags.Number("proxy-" + name, "0", "The v2 proxy is not supported.") with { IsLegacy = true }),
        IgnoredFlags.Text("log-package-levels", "", "Use --log-level.") with { IsLegacy = true },
        IgnoredFlags.Switch("next-cluster-version-compatible", "Members from 3.5 on are always accepted.") with { IsLegacy = true },
        // Flags of etcd 0.x and 1.x, and of its coverage build, which all later versions accept and ignore.
        .. new[]
        {
            "cluster-active-size", "cluster-remove-delay", "cluster-sync-interval", "config", "force", "max-result-buffer", "max-retry-attempts",
            "peer-heartbeat-interval", "peer-election-timeout", "retry-interval", "snapshot", "v", "vv", "test.coverprofile", "test.outputdir",
        }.Select(name => Gone(name, "", (o, _) => o.Ignoring(name), isBool: true) with { IsArgumentOnly = true }),
    ];

    // A flag that later became a feature gate.
    private static Flag<ServerOptions> Gate(string name, string gate) =>
        Gone(name, "", (o, v) => FeatureGates.Apply(o, $"{gate}={v}"), isBool: true);

    private static Flag<ServerOptions> Renamed(string name, string today) =>
        SupportedFlags.All.Concat(IgnoredFlags.All).Single(f => f.Name == today) with { Name = name, IsLegacy = true };

    private static Flag<ServerOptions> Gone(string name, string normal, Func<ServerOptions, string, ServerOptions> apply, bool isBool = false) =>
        new(name, normal, "", apply, isBool) { IsLegacy = true };
}
