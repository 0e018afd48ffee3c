using System.Globalization;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>The newest state of a timeline.</summary>
/// <param name="Lineage">The timeline's lineage.</param>
/// <param name="Timeline">The timeline.</param>
/// <param name="Term">The term of its last entry; zero if it has no log.</param>
internal sealed record ArchiveEnd(Lineage Lineage, Timeline Timeline, Term Term)
{
    /// <summary>The cluster's other lineages. Clients may have seen their revisions too.</summary>
    public IReadOnlyList<Lineage> Others { get; init; } = [];

    /// <summary>The members whose history has parted from this one, by name.</summary>
    public IReadOnlyDictionary<string, ArchiveFork> Forks { get; init; } = new Dictionary<string, ArchiveFork>();

    /// <summary>Makes an order take this state, or the one at a revision.</summary>
    public RecoveryOrder AsSource(RecoveryOrder order, long to = 0) => AsFloor(order) with { Timeline = Timeline.Name.ToString(), To = to };

    /// <summary>Makes an order continue this lineage, above everything in the archive.</summary>
    public RecoveryOrder AsFloor(RecoveryOrder order) =>
        ClusterArchive.Above([.. Others, Lineage], order) with { UsesArchive = true, Lineage = Lineage.Id.ToString(), Term = Math.Max(order.Term, Term.Value) };
}

/// <summary>The archive of --archive, as members without a quorum see it. Its methods block. One thread at a time.</summary>
internal sealed class ClusterArchive : IDisposable
{
    private readonly ServerOptions _options;
    private readonly IFileSystem _files;
    private readonly TimeProvider _clock;
    private readonly CancellationToken _cancellation;

    public ClusterArchive(LifecycleParts parts, CancellationToken cancellation)
    {
        (_options, _files, _clock, _cancellation) = (parts.Options, parts.Files, parts.Clock, cancellation);
        Target = parts.OpenArchive(cancellation);
        Reader = new ArchiveReader(Target, _files, _clock, parts.RunBeside);
    }

    public IArchiveTarget Target { get; }

    public ArchiveReader Reader { get; }

    /// <summary>The IDs that the listed members would have in a new cluster.</summary>
    public MemberId[] Founders => field ??= [.. ClusterBootstrap.Listed(_options).Select(static m => m.Id)];

    /// <summary>
    /// How long a lineage must stay unchanged before nobody counts as writing it. A leader marks it every second, and an idle one on S3 every ten;
    /// the rest covers an election.
    /// </summary>
    public static TimeSpan QuietTime(ServerOptions options) => (options.ArchivePace.Interval * (options.Archive.IsS3 ? 20 : 3))
        + (5 * options.SafeTimeout);

    /// <summary>A text that changes whenever a cluster writes to one of the lineages. Take them from <see cref="BegunLineages"/>.</summary>
    public string ActivityOf(IEnumerable<Lineage> lineages) =>
        string.Join(' ', lineages.SelectMany(static l => l.Timelines).Select(t => $"{t.Activity}/{FirstCopyParts(t)}"));

    /// <summary>Makes an order start above everything in these lineages.</summary>
    public static RecoveryOrder Above(IReadOnlyList<Lineage> lineages, RecoveryOrder order) => order with
    {
        Index = lineages.Select(static l => l.Newest.LastIndex.Value).Append(order.Index).Max(),
        Revision = lineages.SelectMany(static l => l.Timelines).Select(static t => t.LastRevision).Append(order.Revision).Max(),
    };

    /// <summary>Describes a log that the cluster wrote before its first full copy was complete; null if the lineage does not end with one.</summary>
    public static string? DescribeUnrestorable(Lineage lineage) => lineage.Newest.LastRevision > lineage.Current.LastRevision
        ? string.Create(
            CultureInfo.InvariantCulture,
            $"timeline {lineage.Newest.Name} reaches revision {lineage.Newest.LastRevision}, but its full copy was never completed, so its writes cannot be restored")
        : null;

    /// <summary>Lists the archive. A directory that does not exist yet is an empty one.</summary>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    public IReadOnlyList<Lineage> BegunLineages()
    {
        string? path = _options.Archive.IsS3 ? null : Path.GetFullPath(_options.Archive.Name);
        for (; path is not null && !_files.DirectoryExists(path); path = Path.GetDirectoryName(path))
        {
            if (_files.FileExists(path))
                throw new IOException($"{path} is a file, or a link to something that is missing");
        }

        return Reader.BegunLineages();
    }

    /// <summary>Lists the lineages that are or were a backup.</summary>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    public IReadOnlyList<Lineage> Lineages() => [.. BegunLineages().Where(static l => l.WasRestorable)];

    /// <summary>
    /// The lineages that this deployment may have written. Copies keep the IDs, so the addresses decide where a lineage has them. Elsewhere, the
    /// members count too: a cluster's ID comes from its first member list, which may have changed since.
    /// </summary>
    public Lineage[] Own(IReadOnlyList<Lineage> all, ulong clusterId = 0, string? known = null)
    {
        ulong planned = Membership.ClusterIds.ForCluster(Founders);
        HashSet<string> tags = [.. Founders.Select(TagNames.Founder), .. Founders.Select(TagNames.Member)];
        return [.. all.Where(l => l.Id.ToString() == known || (!l.Timelines.All(t => t.IsElsewhere(Founders))
            && (l.Id.ClusterId == planned || l.Id.ClusterId == clusterId || Founders.Contains(l.Id.Member)
                || l.Timelines.Any(t => Founders.Contains(t.Name.Member) || t.Tags.Any(tags.Contains)))))];
    }

    /// <summary>Reads the last piece of a timeline.</summary>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    public ArchiveEnd EndOf(Lineage lineage, Timeline timeline)
    {
        var parts = new ReadingParts(Target, _files, _clock, static work => work(), static _ => { }, _cancellation);
        try
        {
            var before = new LogIndex(Math.Max(1, timeline.LastIndex.Value) - 1);
            return new ArchiveEnd(lineage, timeline, new TimelineLog(parts, timeline).After(before).LastOrDefault().Term);
        }
        catch (InvalidDataException)
        {
            // The index alone still compares, and a restore names the damage.
            return new ArchiveEnd(lineage, timeline, default);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => Target.Dispose();

    // Marks begin after the first full copy. Until then, its parts are all that an idle cluster writes.
    private int FirstCopyParts(Timeline timeline) => timeline.WasRestorable
        ? 0
        : Target.List(timeline.Name.States).Where(static name => name.EndsWith('/')).Sum(name => Target.List(timeline.Name.States + name).Count);
}
