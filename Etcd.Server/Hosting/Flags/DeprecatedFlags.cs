namespace Etcd.Server.Hosting.Flags;

/// <summary>
/// The warnings of etcd 3.6 and 3.7 about deprecated flags (server/etcdmain/config.go). Scripts search for them, so they keep etcd's irregular
/// spelling. The flags keep working here.
/// </summary>
internal static class DeprecatedFlags
{
    private const string Experimental = "experimental-";

    /// <summary>The warnings for the flags that were set.</summary>
    public static IEnumerable<string> Warnings(IEnumerable<string> set) => set.Order(StringComparer.Ordinal)
        .Select(flag => Notice(flag) is { } notice ? $"--{flag} is deprecated{notice}." : null)
        .OfType<string>();

    private static string? Notice(string flag) => flag switch
    {
        "max-snapshots" => " in 3.6 and will be decommissioned in 3.8",
        "v2-deprecation" => " and scheduled for removal in v3.8. The default value is enforced, ignoring user input",
        _ => flag.StartsWith(Experimental, StringComparison.Ordinal) ? ExperimentalNotice(flag[Experimental.Length..]) : null,
    };

    private static string? ExperimentalNotice(string name) => name switch
    {
        "compact-hash-check-enabled" => Use("'--feature-gates=CompactHashCheck=true'", v: ""),
        "compact-hash-check-time" => Use($"'--{name}'", v: ""),
        "txn-mode-write-with-shared-buffer" => Use("'--feature-gates=TxnModeWriteWithSharedBuffer=true'"),
        "compaction-sleep-interval" => Use($"'{name}'"),
        "warning-unary-request-duration" => $", and will be decommissioned in v3.7. Use --{name} instead",
        "corrupt-check-time" or "compaction-batch-limit" or "watch-progress-notify-interval" or "warning-apply-duration" or "memory-mlock"
            or "bootstrap-defrag-threshold-megabytes" or "snapshot-catchup-entries" or "downgrade-check-time" => Use($"'--{name}'"),
        _ => name.Contains("distributed-tracing", StringComparison.Ordinal) ? Use($"--{name}", v: "") : null,
    };

    private static string Use(string successor, string v = "v") => $" in {v}3.6 and will be decommissioned in {v}3.7. Use {successor} instead";
}
