using Etcd.Client;

namespace Etcd.Configuration.Formats;

/// <summary>Instance reports, change history and the candidates of rollouts. They are never settings, even for a selection of all keys.</summary>
internal static class BookkeepingKeys
{
    public const string ReportPrefix = "config-status/";

    private static readonly EtcdRange Reports = EtcdRange.Prefix(ReportPrefix);

    public static bool Contains(EtcdKey key) =>
        Reports.Contains(key) || (key.Span.IndexOf((byte)'/') is >= 0 and int end && (key.Span[..end].EndsWith("@history"u8) || key.Span[..end].EndsWith("@rollout"u8)));
}
