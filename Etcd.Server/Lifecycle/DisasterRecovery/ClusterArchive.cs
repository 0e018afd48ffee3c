using System.Globalization;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>The newest state of a timeline.</summary>
/// <param name="Timeline">The timeline.</param>
/// <param name="Term">The term of its last entry; zero if that is missing or corrupt.</param>
internal sealed record ArchiveEnd(Timeline Timeline, Term Term)
{
    /// <summary>All lineages that clients may have written to.</summary>
    public IReadOnlyList<Lineage> All { get; init; } = [];

    /// <summary>Whether the archive has another history that nobody has given up.</summary>
    public bool HasRivals { get; init; }

    /// <summary>The members whose history has diverged from this timeline, by name.</summary>
    public IReadOnlyDictionary<string, ArchiveFork> Forks { get; init; } = new Dictionary<string, ArchiveFork>();

    /// <summary>Makes a recovery order restore this state, or the state at a given revision.</summary>
    public RecoveryOrder AsSource(RecoveryOrder order, long to = 0) => order with { Timeline = Timeline.Name.ToString(), To = to };

    /// <summary>Makes a recovery order give up all lineages, with a term, index and revision above theirs.</summary>
    /// <param name="order">The order.</param>
    /// <param name="members">The members' reports. A member that stops still archives the entries that it has reported.</param>
    public RecoveryOrder AsFloor(RecoveryOrder order, IReadOnlyList<MemberReport> members) => order with
    {
        UsesArchive = true,
        Records = [.. All.Select(
            l => Branches.Over(l, members.Where(r => r.Lineage == l.Id.ToString()).Select(static r => r.Index).DefaultIfEmpty().Max()))],
        Term = Math.Max(order.Term, Term.Value),
        Index = All.Select(static l => l.Newest.LastIndex.Value).Append(order.Index).Max(),
        Revision = All.SelectMany(static l => l.Timelines).Select(static t => t.LastRevision).Append(order.Revision).Max(),
    };
}

/// <summary>
/// Access to the archive (--archive) for bootstrap and recovery, when there is no quorum. Its methods block. One thread at a
/// time.
/// </summary>
internal sealed class ClusterArchive(LifecycleDependencies dependencies, CancellationToken cancellation) : IDisposable
{
    public IArchiveTarget Target { get; } = dependencies.OpenArchive(cancellation);

    public ArchiveReader Reader => new(Target, dependencies.Files, dependencies.Clock, dependencies.RunInBackground);

    /// <summary>
    /// How long a lineage must stay unchanged before it is considered to have no writer. A leader writes a mark every second, or
    /// every ten seconds if it is idle and on S3. The remaining time allows for an election.
    /// </summary>
    public static TimeSpan QuietTime(ServerOptions options) => (options.ArchivePace.Interval * (options.Archive.IsS3 ? 20 : 3))
        + (5 * options.SafeTimeout);

    /// <summary>
    /// Whether the archive no longer has the writes for which a member waits. One that is empty or unreadable may only be unmounted.
    /// </summary>
    public static Task<bool> IsSettledAsync(
        LifecycleDependencies dependencies, ArchiveFinding finding, CancellationToken cancellation) => LongRunningWork.RunAsync(
        () =>
        {
            try
            {
                using var archive = new ClusterArchive(dependencies, cancellation);
                return archive.AllLineages() is [_, ..] all && !finding.Holds(all);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                return false;
            }
        },
        cancellation);

    /// <summary>
    /// A fingerprint that changes whenever a cluster writes to one of the lineages, which must come from
    /// <see cref="AllLineages"/>.
    /// </summary>
    public string ActivityOf(IEnumerable<Lineage> lineages) =>
        string.Join(' ', lineages.SelectMany(static l => l.Timelines).Select(t => $"{t.ActivityFingerprint}/{FirstCopyParts(t)}"));

    /// <summary>
    /// Describes the log that the cluster wrote before its full copy was complete; null if the lineage does not end with such a
    /// log.
    /// </summary>
    public static string? DescribeUnrestorable(Lineage lineage) => lineage.Newest.LastRevision > lineage.Current.LastRevision
        ? string.Create(
            CultureInfo.InvariantCulture,
            $"timeline {lineage.Newest.Name} reaches revision {lineage.Newest.LastRevision}, "
            + $"but its full copy was never completed, so its writes cannot be restored")
        : null;

    /// <summary>Lists the archive. A directory that does not exist yet is an empty one.</summary>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    public IReadOnlyList<Lineage> AllLineages()
    {
        string? path = dependencies.Options.Archive.IsS3 ? null : Path.GetFullPath(dependencies.Options.Archive.Name);
        for (; path is not null && !dependencies.Files.DirectoryExists(path); path = Path.GetDirectoryName(path))
        {
            if (dependencies.Files.FileExists(path))
                throw new IOException($"{path} is a file, or a link to something that is missing");
        }

        return Reader.AllLineages();
    }

    /// <inheritdoc/>
    public void Dispose() => Target.Dispose();

    // Marks begin after the first full copy. Until then, its parts are all that an idle cluster writes.
    private int FirstCopyParts(Timeline timeline) => timeline.WasRestorable
        ? 0
        : Target.List(timeline.Name.States).Where(static name => name.EndsWith('/')).Sum(name => Target.List(timeline.Name.States + name).Count);
}
