using System.Globalization;
using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Primitives;

namespace Etcd.Server.Snapshots.OfflineRestore;

/// <summary>The options of <c>snapshot restore FILE</c>. Flags and defaults are etcdutl's.</summary>
internal sealed record RestoreOptions
{
    /// <summary>The snapshot file.</summary>
    public string File { get; init; } = "";

    /// <summary>The folder to create (--data-dir).</summary>
    public string DataDir { get; init; } = "";

    /// <summary>The log's folder, if it is not inside the data directory (--wal-dir).</summary>
    public string WalDir { get; init; } = "";

    /// <summary>The member's name (--name).</summary>
    public string Name { get; init; } = "default";

    /// <summary>The members of the new cluster (--initial-cluster).</summary>
    public string InitialCluster { get; init; } = "default=http://localhost:2380";

    /// <summary>Makes the cluster's ids differ from those of other clusters (--initial-cluster-token).</summary>
    public string InitialClusterToken { get; init; } = "etcd-cluster";

    /// <summary>This member's peer URLs (--initial-advertise-peer-urls).</summary>
    public string InitialAdvertisePeerUrls { get; init; } = "http://localhost:2380";

    /// <summary>Whether to accept a snapshot without a hash or with a wrong one (--skip-hash-check).</summary>
    public bool SkipHashCheck { get; init; }

    /// <summary>The amount by which to raise the revision (--bump-revision).</summary>
    public ulong BumpRevision { get; init; }

    /// <summary>Whether to mark everything before the raised revision as compacted (--mark-compacted).</summary>
    public bool MarkCompacted { get; init; }

    /// <summary>
    /// Whether to put the database where etcd keeps it and etcdutl's commands expect it. This server imports it from there, which
    /// leaves a copy behind.
    /// </summary>
    public bool ForEtcd { get; init; }

    /// <summary>The folder to create, with its default applied.</summary>
    public string EffectiveDataDir => DataDir.Length > 0 ? DataDir : Name + ".etcd";

    /// <summary>The log's folder, with its default applied.</summary>
    public string EffectiveWalDir => WalDir.Length > 0 ? WalDir : Path.Combine(EffectiveDataDir, "member", "wal");

    /// <summary>The member and the initial members of the new cluster.</summary>
    /// <exception cref="FormatException">The flags conflict.</exception>
    public MemberBootstrap Bootstrap()
    {
        var server = new ServerOptions
        {
            Name = Name,
            InitialCluster = InitialCluster,
            InitialClusterToken = InitialClusterToken,
            InitialAdvertisePeerUrls = [.. InitialAdvertisePeerUrls.Split(',').Select(EtcdUrl.Parse)],
        };
        try
        {
            MemberBootstrap bootstrap = ClusterBootstrap.New(server).Self;
            var cluster = Hosting.Flags.InitialCluster.Of(server);
            return cluster.Members[Name].SequenceEqual(Hosting.Flags.InitialCluster.Advertised(server))
                ? bootstrap
                : throw new FormatException(cluster.DescribeUnlisted(server, difference: null));
        }
        catch (ClusterStartException e)
        {
            throw new FormatException(e.Message, e);
        }
    }

    public static IReadOnlyList<Flag<RestoreOptions>> Flags { get; } =
    [
        new("data-dir", "", "Data directory to create; NAME.etcd by default.", (o, v) => o with { DataDir = v }),
        new("wal-dir", "", "WAL directory; inside --data-dir by default.", (o, v) => o with { WalDir = v }),
        new("name", "default", "Name of this member.", (o, v) => o with { Name = v }),
        new("initial-cluster", "default=http://localhost:2380", "Members of the new cluster, as name=url,...", (o, v) => o with { InitialCluster = v }),
        new("initial-cluster-token", "etcd-cluster", "Distinguishes clusters that have the same members.", (o, v) => o with { InitialClusterToken = v }),
        new("initial-advertise-peer-urls", "http://localhost:2380", "URLs at which other members reach this one.",
            (o, v) => o with { InitialAdvertisePeerUrls = v }),
        new("skip-hash-check", "false", "Accept a file without a hash, such as one copied from a data directory.",
            (o, v) => o with { SkipHashCheck = FlagValues.Bool(v) }, IsBool: true),
        new("initial-memory-map-size", "0", "Accepted for compatibility with etcdutl; has no effect.",
            (o, v) => Checked(o, Number(v))),
        new("bump-revision", "0", "Amount to add to the latest revision; requires --mark-compacted.", (o, v) => o with { BumpRevision = Number(v) }),
        new("mark-compacted", "false", "Mark all revisions before the bumped one as compacted, so that watchers notice.",
            (o, v) => o with { MarkCompacted = FlagValues.Bool(v) }, IsBool: true),
    ];

    private static RestoreOptions Checked(RestoreOptions options, ulong number)
    {
        // Only checks that the value is a number; the number itself has no meaning here.
        _ = number;
        return options;
    }

    private static ulong Number(string text) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number)
            ? number
            : throw new FormatException("it must be a non-negative integer");
}
