using System.Globalization;

namespace Aspire.Hosting;

/// <summary>The parts of a command line that local and published members share.</summary>
internal static class MemberFlags
{
    public static void AddFlag(this IList<object> arguments, string flag, object value)
    {
        arguments.Add(flag);
        arguments.Add(value);
    }

    public static void AddClientTls(this IList<object> arguments, string certFile, string keyFile)
    {
        arguments.AddFlag("--cert-file", certFile);
        arguments.AddFlag("--key-file", keyFile);
    }

    public static void AddPeerTls(this IList<object> arguments, string certFile, string keyFile, string caFile)
    {
        arguments.AddFlag("--peer-cert-file", certFile);
        arguments.AddFlag("--peer-key-file", keyFile);
        arguments.AddFlag("--peer-trusted-ca-file", caFile);
        arguments.Add("--peer-client-cert-auth");
    }

    public static void AddAutoCompaction(this IList<object> arguments, (string Mode, string Retention)? compaction)
    {
        if (compaction is not var (mode, retention))
            return;

        arguments.AddFlag("--auto-compaction-mode", mode);
        arguments.AddFlag("--auto-compaction-retention", retention);
    }

    /// <summary>Adds the fair-share settings as environment variables, so that the AppHost's own values take precedence.</summary>
    public static void AddFairShares(this Dictionary<string, object> variables, EtcdClusterResource cluster)
    {
        variables.TryAdd("ETCD_QUOTA_RESERVE_PERCENT", "10");
        variables.TryAdd("ETCD_QUOTA_AUTO_DISARM", "true");
        string limits = string.Join(',', cluster.Users.SelectMany(static user => user.Limits?.EntriesOf(user.UserName) ?? []));
        if (limits.Length > 0 && cluster.PasswordParameter is not null)
            variables.TryAdd("ETCD_USER_LIMITS", limits);
    }

    public static void AddArchive(this IList<object> arguments, ArchiveSettings? archive)
    {
        if (archive is null)
            return;

        arguments.AddFlag("--archive", archive.Location);
        arguments.AddFlag("--archive-retention-days", archive.RetentionDays.ToString(CultureInfo.InvariantCulture));
        if (archive.S3Endpoint is { } endpoint)
            arguments.AddFlag("--archive-s3-endpoint", endpoint);
    }
}
