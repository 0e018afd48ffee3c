using Etcd.Server.Io;
using Etcd.Server.Primitives;

namespace Etcd.Server.Archive.Reading;

/// <summary>
/// Lists and verifies an archive, and restores a snapshot of any revision or second in it (point-in-time recovery). Members may
/// write to the archive meanwhile. One thread at a time.
/// </summary>
/// <param name="target">The archive; see <see cref="ArchiveLocation.Open"/>.</param>
/// <param name="files">The disk for snapshots.</param>
/// <param name="clock">The clock.</param>
/// <param name="run">Runs work in the background, to speed up reading.</param>
internal sealed class ArchiveReader(IArchiveTarget target, IFileSystem files, TimeProvider clock, Action<Action> run)
{
    /// <summary>For polling the ends of timelines.</summary>
    public IncrementalTimelineLister Tails => field ??= new(target);

    /// <summary>The latest plausible time. A later time in the archive is in the future, so it came from a wrong clock.</summary>
    public long LatestPlausibleSecond => clock.GetUtcNow().ToUnixTimeSeconds() + ProgressMarkName.SkewSecondsMax;

    /// <summary>All timelines that have a state, newest first.</summary>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    public IReadOnlyList<Timeline> List() => [.. All().Where(static t => t.States.Count > 0)];

    /// <summary>All lineages that have or had a state, oldest first.</summary>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    public IReadOnlyList<Lineage> Lineages() => [.. AllLineages().Where(static l => l.WasRestorable)];

    /// <summary>All lineages, including those whose first state is incomplete.</summary>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    public IReadOnlyList<Lineage> AllLineages() => Lineage.Of(All());

    /// <summary>Records that an operator has chosen a timeline's history over all others, as they are now. Nothing is deleted.</summary>
    /// <returns>The others that it had not replaced already.</returns>
    /// <exception cref="IOException">The archive has no such timeline, or cannot be written.</exception>
    public IReadOnlyList<Lineage> Keep(string timeline)
    {
        IReadOnlyList<Lineage> all = AllLineages();
        Lineage kept = all.FirstOrDefault(l => l.WasRestorable && l.Timelines.Any(t => t.Name.ToString() == timeline))
            ?? throw new IOException($"the archive has no timeline {timeline}");
        if (kept.Current.Name.ToString() != timeline)
            throw new IOException($"timeline {timeline} is continued by {kept.Current.Name}. Keep that one, or restore this one to return to it");

        foreach (Timeline left in kept.Ends.SkipLast(1))
            target.Write($"{left.Name}/{Branches.Left(left)}", default);

        Lineage[] others = [.. Branches.Others(kept, all)];
        foreach (string tag in others.Select(static other => Branches.Over(other)).Append(Branches.Marker))
            target.Write($"{kept.Current.Name}/{tag}", default);

        return [.. others.Where(other => !Branches.Covers(kept.Tags.Where(Branches.IsOver), other))];
    }

    /// <summary>Saves the state at a point as a snapshot, which etcd and this server restore.</summary>
    /// <inheritdoc cref="Restore"/>
    public RestoredPoint Save(ArchivePoint point, string file, CancellationToken cancellation = default)
    {
        using ArchivedState state = Restore(point, file, cancellation);
        state.Save();
        return state.Point;
    }

    /// <summary>Builds the state at a point.</summary>
    /// <param name="point">The point.</param>
    /// <param name="file">
    /// The file that a snapshot would create or replace. Its directory needs free space for twice the size of the state.
    /// </param>
    /// <param name="cancellation">Takes effect between two objects of the archive.</param>
    /// <exception cref="IOException">The archive does not have this point, or cannot be read; or the disk is full.</exception>
    /// <exception cref="InvalidDataException">An object that is needed to reach the point is corrupt.</exception>
    public ArchivedState Restore(ArchivePoint point, string file, CancellationToken cancellation = default)
    {
        if (point.Second > LatestPlausibleSecond)
            throw new IOException($"{point} is in the future");

        var damage = new List<string>();
        var context = new ArchiveReadContext(target, files, clock, run, damage.Add, cancellation);
        ArchivedState state = new PointInTimeRestore(context, point, LatestPlausibleSecond, Path.GetFullPath(file)).Run(AllLineages());
        state.Point = state.Point with { Corruption = [.. damage.Distinct()] };
        return state;
    }

    /// <summary>Verifies that everything in the archive can be restored, and matches the hashes that the members reported.</summary>
    /// <param name="name">The only timeline to check; null for all.</param>
    /// <param name="folder">A directory with free space for two states.</param>
    /// <param name="tell">Receives the lines of the report.</param>
    /// <param name="cancellation">Takes effect between two objects of the archive.</param>
    /// <returns>The problems.</returns>
    /// <exception cref="IOException">There is nothing to check, the archive cannot be read, or the disk is full.</exception>
    public IReadOnlyList<string> Verify(string? name, string folder, Action<string> tell, CancellationToken cancellation = default)
    {
        var problems = new List<string>();
        var context = new ArchiveReadContext(target, files, clock, run, Report, cancellation);
        bool isFound = false;
        foreach (Lineage lineage in Lineages())
        {
            Timeline[] timelines = [.. lineage.Timelines.Where(t => t.WasRestorable || t.Name == lineage.Newest.Name)];
            for (int i = 0; i < timelines.Length; i++)
            {
                Timeline timeline = timelines[i];
                if (name is not null && name != timeline.Name.ToString())
                    continue;

                isFound = true;
                tell(timeline.Name.ToString());
                // Retention deletes the oldest timelines first, so only the first timeline may lack its predecessor.
                if (i > 0 && TagNames.PredecessorIn(timeline.Tags) is { } before && timelines.All(t => t.Name != before))
                    Report($"timeline {before} is missing in the archive");
                else if (i > 0 && timeline.States is [var first, ..] && first.Index > timelines[i - 1].LastIndex)
                    tell($"  the archive has nothing between revisions {timelines[i - 1].LastRevision} and {first.Revision}");

                string path = Path.Combine(Path.GetFullPath(folder), "verify-" + timeline.Name);
                using var verification =
                    new TimelineVerifier(context, timeline.WithConflict(timeline.States.Take(1), target), path, line => tell("  " + line));
                verification.Run(isLast: i == timelines.Length - 1);
            }
        }

        return isFound ? problems : throw new IOException(name is null ? "the archive is empty" : $"the archive has no timeline {name}");

        void Report(string problem)
        {
            if (!problems.Contains(problem))
                problems.Add(problem);
        }
    }

    /// <summary>
    /// Verifies the checksums of the objects that are needed to restore a timeline's end. Much faster than the restore.
    /// </summary>
    /// <returns>A description of the corrupt or missing object; null if some state and the log after it are intact.</returns>
    public string? FindCorruptionAtEnd(Timeline timeline, CancellationToken cancellation)
    {
        var context = new ArchiveReadContext(target, files, clock, run, static _ => { }, cancellation);
        string? damage = null;
        timeline = timeline.WithConflict(timeline.States.Reverse(), target);
        foreach (FullStateName state in timeline.States.Reverse())
        {
            if (Fault(() => FullStateReader.CopyTo(Stream.Null, context, timeline, state)) is not { } fault)
                return Fault(() => _ = new TimelineLogReader(context, timeline).After(state.Index).LongCount());

            damage ??= fault;
        }

        return damage ?? $"timeline {timeline.Name} has no full state";

        static string? Fault(Action read)
        {
            try
            {
                read();
                return null;
            }
            catch (InvalidDataException e)
            {
                return e.Message;
            }
        }
    }

    private IEnumerable<Timeline> All() => Timeline.NamesIn(target).Select(name => Timeline.Read(target, name));
}

/// <summary>The point that was actually restored from an archive.</summary>
/// <param name="Timeline">The timeline.</param>
/// <param name="Revision">The store's revision.</param>
/// <param name="Index">The last log entry in it.</param>
/// <param name="Second">A time at which the cluster is known to have had this state, in Unix time; zero if none is.</param>
internal sealed record RestoredPoint(TimelineName Timeline, long Revision, LogIndex Index, long Second)
{
    public string TimeReached => Second == 0 ? "unknown" : ArchivePoint.TimeText(Second);

    /// <summary>The corrupt objects that the restore encountered but did not need.</summary>
    public IReadOnlyList<string> Corruption { get; init; } = [];
}
