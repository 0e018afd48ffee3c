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

    /// <summary>The members whose history has diverged from this timeline, by name.</summary>
    public IReadOnlyDictionary<string, ArchiveFork> Forks { get; init; } = new Dictionary<string, ArchiveFork>();

    /// <summary>Makes a recovery order restore this state, or the state at a given revision.</summary>
    public RecoveryOrder AsSource(RecoveryOrder order, long to = 0) => AsFloor(order) with { Timeline = Timeline.Name.ToString(), To = to };

    /// <summary>Makes a recovery order continue this lineage, with a term, index and revision above those in the archive.</summary>
    public RecoveryOrder AsFloor(RecoveryOrder order) =>
        ClusterArchive.Above([.. Others, Lineage], order) with { UsesArchive = true, Lineage = Lineage.Id.ToString(), Term = Math.Max(order.Term, Term.Value) };
}

/// <summary>
/// Access to the archive (--archive) for bootstrap and recovery, when there is no quorum. Its methods block. One thread at a
/// time.
/// </summary>
internal sealed class ClusterArchive : IDisposable
{
    private readonly ServerOptions _options;
    private readonly IFileSystem _files;
    private readonly TimeProvider _clock;
    private readonly CancellationToken _cancellation;

    public ClusterArchive(LifecycleDependencies dependencies, CancellationToken cancellation)
    {
        (_options, _files, _clock, _cancellation) = (dependencies.Options, dependencies.Files, dependencies.Clock, cancellation);
        Target = dependencies.OpenArchive(cancellation);
        Reader = new ArchiveReader(Target, _files, _clock, dependencies.RunInBackground);
    }

    public IArchiveTarget Target { get; }

    public ArchiveReader Reader { get; }

    /// <summary>The IDs that the listed members would have in a new cluster.</summary>
    public MemberId[] Founders => field ??= [.. ClusterBootstrap.Listed(_options).Select(static m => m.Id)];

    /// <summary>
    /// How long a lineage must stay unchanged before it is considered to have no writer. A leader writes a mark every second, or
    /// every ten seconds if it is idle and on S3. The remaining time allows for an election.
    /// </summary>
    public static TimeSpan QuietTime(ServerOptions options) => (options.ArchivePace.Interval * (options.Archive.IsS3 ? 20 : 3))
        + (5 * options.SafeTimeout);

    /// <summary>
    /// A fingerprint that changes whenever a cluster writes to one of the lineages, which must come from
    /// <see cref="AllLineages"/>.
    /// </summary>
    public string ActivityOf(IEnumerable<Lineage> lineages) =>
        string.Join(' ', lineages.SelectMany(static l => l.Timelines).Select(t => $"{t.ActivityFingerprint}/{FirstCopyParts(t)}"));

    /// <summary>Raises a recovery order's index and revision to the highest ones in these lineages.</summary>
    public static RecoveryOrder Above(IReadOnlyList<Lineage> lineages, RecoveryOrder order) => order with
    {
        Index = lineages.Select(static l => l.Newest.LastIndex.Value).Append(order.Index).Max(),
        Revision = lineages.SelectMany(static l => l.Timelines).Select(static t => t.LastRevision).Append(order.Revision).Max(),
    };

    /// <summary>
    /// Describes the log that the cluster wrote before its full copy was complete; null if the lineage does not end with such a
    /// log.
    /// </summary>
    public static string? DescribeUnrestorable(Lineage lineage) => lineage.Newest.LastRevision > lineage.Current.LastRevision
        ? string.Create(
            CultureInfo.InvariantCulture,
            $"timeline {lineage.Newest.Name} reaches revision {lineage.Newest.LastRevision}, but its full copy was never completed, so its writes cannot be restored")
        : null;

    /// <summary>Lists the archive. A directory that does not exist yet is an empty one.</summary>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    public IReadOnlyList<Lineage> AllLineages()
    {
        string? path = _options.Archive.IsS3 ? null : Path.GetFullPath(_options.Archive.Name);
        for (; path is not null && !_files.DirectoryExists(path); path = Path.GetDirectoryName(path))
        {
            if (_files.FileExists(path))
                throw new IOException($"{path} is a file, or a link to something that is missing");
        }

        return Reader.AllLineages();
    }

    /// <summary>Lists the lineages that have, or once had, a complete state.</summary>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    public IReadOnlyList<Lineage> Lineages() => [.. AllLineages().Where(static l => l.WasRestorable)];

    /// <summary>
    /// The lineages that this deployment may have written. A copy keeps the original's IDs, so the founder tags, which reflect
    /// addresses, decide if a lineage has them. Otherwise member IDs count as well as the cluster ID, which comes from the first
    /// member list and so may be outdated.
    /// </summary>
    public Lineage[] Own(IReadOnlyList<Lineage> all, ulong clusterId = 0, string? known = null)
    {
        ulong planned = Membership.ClusterIds.ForCluster(Founders);
        HashSet<string> tags = [.. Founders.Select(TagNames.Founder), .. Founders.Select(TagNames.Member)];
        return [.. all.Where(l => l.Id.ToString() == known || (!l.Timelines.All(t => t.IsFromOtherDeployment(Founders))
            && (l.Id.ClusterId == planned || l.Id.ClusterId == clusterId || Founders.Contains(l.Id.Member)
                || l.Timelines.Any(t => Founders.Contains(t.Name.Member) || t.Tags.Any(tags.Contains)))))];
    }

    /// <summary>Reads the last chunk of a timeline.</summary>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    public ArchiveEnd EndOf(Lineage lineage, Timeline timeline)
    {
        var context = new ArchiveReadContext(Target, _files, _clock, static work => work(), static _ => { }, _cancellation);
        try
        {
            var before = new LogIndex(Math.Max(1, timeline.LastIndex.Value) - 1);
            return new ArchiveEnd(lineage, timeline, new TimelineLogReader(context, timeline).After(before).LastOrDefault().Term);
        }
        catch (InvalidDataException)
        {
            // The index can still be compared without a term, and a restore will report the corruption.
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
