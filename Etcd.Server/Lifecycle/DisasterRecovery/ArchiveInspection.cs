using Etcd.Server.Archive;
using Etcd.Server.Lifecycle.History;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>The part of <see cref="RecoverCommand"/> that reads the archive. It writes nothing there.</summary>
internal sealed class ArchiveInspection(RecoverOptions own, LifecycleDependencies dependencies, TextWriter output)
{
    /// <summary>
    /// Finds the history to compare, waits to confirm that no cluster is writing it, and compares the members with it. Null if the
    /// archive is empty.
    /// </summary>
    /// <exception cref="RecoveryException">Another cluster is writing it, or the operator must choose one.</exception>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    public async Task<ArchiveEnd?> FindEndAsync(ProbeResult[] survivors)
    {
        using var archive = new ClusterArchive(dependencies, CancellationToken.None);
        MemberReport[] reports = [.. survivors.OrderBy(s => s.Name != own.Keep).Select(static s => s.Report!)];
        string? known = reports.Select(static r => r.Lineage).FirstOrDefault(static lineage => lineage is not null);
        IReadOnlyList<Lineage> all = archive.AllLineages();
        (Lineage Lineage, Timeline Timeline)[] ends = Branches.OpenEnds(all);
        if ((Named(all) ?? Choose(all, ends, known)) is not var (lineage, timeline))
        {
            await output.WriteLineAsync("The archive is empty.");
            return null;
        }

        string activity = ActivityOf(all);
        TimeSpan quiet = ClusterArchive.QuietTime(dependencies.Options);
        await output.WriteLineAsync($"The archive has {timeline.Describe()}, log index {timeline.LastIndex}.");
        if (ClusterArchive.DescribeUnrestorable(lineage) is { } unrestorable)
            await output.WriteLineAsync($"Warning: {unrestorable}.");

        IEnumerable<Lineage> unfinished = Branches.Others(null, all).Where(l => !l.WasRestorable && !Branches.Covers(lineage.Tags, l));
        string rivals = Branches.Describe(ends.Where(end => end.Timeline.Name != timeline.Name))
            + string.Concat(unfinished.Select(static l => $"\n  {l.Describe()}"));
        if (rivals.Length > 0)
            await output.WriteLineAsync($"The recovery gives up the writes that only these histories have:{rivals}");

        await output.WriteLineAsync($"Watching it for {quiet.TotalSeconds:F0} s, to see that nobody is writing it.");
        await Task.Delay(quiet, dependencies.Clock);
        if (ActivityOf(archive.AllLineages()) != activity)
        {
            throw new RecoveryException(
                "a cluster is still writing to the archive. If these members are a copy of it, restart them with their own --archive. "
                + "Otherwise stop that cluster, which is a copy or the silent members, or repair the network");
        }

        var end = new ArchiveEnd(timeline, timeline.EntryAt(timeline.LastIndex, archive.Target)?.Term ?? default);
        Dictionary<string, ArchiveFork> forks = [];
        foreach (ProbeResult member in survivors)
        {
            bool isOfLineage =
                reports.Any(r => r.Lineage == lineage.Id.ToString() && (r == member.Report || HistoryComparison.AreSame(r, member.Report!)));
            if (ArchiveFork.Find(member.Report!, isOfLineage, end, archive.Target) is { } fork)
                forks[member.Name] = fork;
        }

        return end with { All = [.. Branches.Others(null, all)], HasRivals = rivals.Length > 0, Forks = forks };

        // The recovered cluster keeps its ID, so only a writer with that ID can be its silent members or a copy of them.
        string ActivityOf(IEnumerable<Lineage> lineages) => archive.ActivityOf(lineages.Where(l => l.Id.ClusterId == lineage.Id.ClusterId));
    }

    /// <param name="all">The archive's lineages.</param>
    /// <param name="ends">The histories that nobody has given up.</param>
    /// <param name="known">The lineage that the survivors remember; null for none.</param>
    private (Lineage, Timeline)? Choose(IReadOnlyList<Lineage> all, (Lineage Lineage, Timeline Timeline)[] ends, string? known)
    {
        Lineage? theirs = all.FirstOrDefault(l => l.Id.ToString() == known);
        if (own.ExcludesArchive)
            return theirs is { WasRestorable: true } ? (theirs, theirs.Current) : ends is [var any, ..] ? any : null;

        if (known is not null && theirs is null)
            throw new IOException($"{dependencies.Options.Archive.Name} lacks the lineage {known}, which the members have written");

        return ends switch
        {
            [] => null,
            [var only] => only,
            _ => throw new RecoveryException("the archive has several histories, and each may have writes that the others lack. Choose one:"
                + string.Concat(ends.Select(end => Branches.Describe([end]) + (end.Lineage.Id == theirs?.Id ? ", which the members have" : "")))),
        };
    }

    private (Lineage, Timeline)? Named(IReadOnlyList<Lineage> all)
    {
        if (own.Timeline.Length == 0)
            return null;

        (Lineage, Timeline)[] found =
            [.. all.SelectMany(l => l.Timelines.Where(t => t.WasRestorable && t.Name.ToString() == own.Timeline).Select(t => (l, t)))];
        return found.Length == 1 ? found[0] : throw new RecoveryException($"the archive has no timeline \"{own.Timeline}\"");
    }
}
