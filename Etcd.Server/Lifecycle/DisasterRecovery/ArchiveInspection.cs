using Etcd.Server.Archive;
using Etcd.Server.Lifecycle.History;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>The part of <see cref="RecoverCommand"/> that reads the archive. It writes nothing there.</summary>
internal sealed class ArchiveInspection(RecoverOptions own, LifecycleDependencies dependencies, TextWriter output)
{
    /// <summary>
    /// Finds the cluster's lineage, waits to confirm that no cluster is writing it, and compares the members with it. Null if the
    /// archive has no lineage of this cluster.
    /// </summary>
    /// <exception cref="RecoveryException">Another cluster is writing it, or the operator must choose one.</exception>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    public async Task<ArchiveEnd?> FindEndAsync(ProbeResult[] survivors)
    {
        using var archive = new ClusterArchive(dependencies, CancellationToken.None);
        MemberReport[] reports = [.. survivors.OrderBy(s => s.Name != own.Keep).Select(static s => s.Report!)];
        string? known = reports.Select(static r => r.Lineage).FirstOrDefault(static lineage => lineage is not null);
        IReadOnlyList<Lineage> begun = archive.AllLineages();
        Lineage[] all = [.. begun.Where(static l => l.WasRestorable)];
        (Lineage Lineage, Timeline Timeline)? named = Named(all);
        Lineage[] ours = Ours(all);
        if ((named ?? Choose(ours, known)) is not var (lineage, timeline))
        {
            await output.WriteLineAsync("The archive has nothing of this cluster.");
            return null;
        }

        string activity = archive.ActivityOf(Ours(begun));
        TimeSpan quiet = ClusterArchive.QuietTime(dependencies.Options);
        await output.WriteLineAsync($"The archive has {timeline.Describe()}, log index {timeline.LastIndex}.");
        if (ClusterArchive.DescribeUnrestorable(lineage) is { } unrestorable)
            await output.WriteLineAsync($"Warning: {unrestorable}.");

        foreach (Lineage other in ours.Where(l => l.Id != lineage.Id))
            await output.WriteLineAsync($"It also has another history of this cluster, whose own writes are not recovered: {other.Current.Describe()}.");

        if (ours.Length > 1)
            await output.WriteLineAsync("Until the other histories expire or you delete them, --auto-restore waits for a choice.");

        await output.WriteLineAsync($"Watching it for {quiet.TotalSeconds:F0} s, to see that nobody is writing it.");
        await Task.Delay(quiet, dependencies.Clock);
        if (archive.ActivityOf(Ours(archive.AllLineages())) != activity)
        {
            throw new RecoveryException(
                "a cluster is still writing to the archive. If these members are a copy of it, restart them with their own --archive. "
                + "Otherwise stop that cluster, which is a copy or the silent members, or repair the network");
        }

        ArchiveEnd end = archive.EndOf(lineage, timeline);
        Dictionary<string, ArchiveFork> forks = [];
        foreach (ProbeResult member in survivors)
        {
            bool isOfLineage = reports.Any(r => r.Lineage == lineage.Id.ToString() && (r == member.Report || HistoryComparison.AreSame(r, member.Report!)));
            if (ArchiveFork.Find(member.Report!, isOfLineage, end, archive.Target) is { } fork)
                forks[member.Name] = fork;
        }

        return end with { Others = [.. ours.Where(l => l.Id != lineage.Id)], Forks = forks };

        Lineage[] Ours(IReadOnlyList<Lineage> lineages) =>
        [
            .. archive.Own(lineages, reports.FirstOrDefault()?.Cluster ?? 0, known)
                .UnionBy(lineages.Where(l => l.Id == named?.Lineage.Id), static l => l.Id),
        ];
    }

    /// <param name="ours">The cluster's lineages.</param>
    /// <param name="known">The lineage that the survivors remember; null for none.</param>
    private (Lineage, Timeline)? Choose(Lineage[] ours, string? known)
    {
        Lineage? theirs = ours.FirstOrDefault(l => l.Id.ToString() == known);
        if (own.ExcludesArchive)
            return (theirs ?? ours.LastOrDefault()) is { } shown ? (shown, shown.Current) : null;

        if (known is not null && theirs is null)
            throw new IOException($"{dependencies.Options.Archive.Name} lacks the lineage {known}, which the members have written");

        // A history that ended before the survivors' history began was abandoned long ago.
        Lineage[] choices = [.. ours.Where(l => theirs is null || l.Id == theirs.Id || l.Current.LastSecond >= theirs.Id.Began.ToUnixTimeSeconds())];
        return choices switch
        {
            [] => null,
            [var only] => (only, only.Current),
            _ => throw new RecoveryException("the archive has several histories of this cluster. Choose one:" + string.Concat(choices.Select(
                l => $"\n  {l.Current.Describe()}{(l.Id == theirs?.Id ? ", which the members have" : "")}"))),
        };
    }

    private (Lineage, Timeline)? Named(Lineage[] all) => own.Timeline.Length == 0 ? null
        : all.SelectMany(static l => l.Timelines, static (l, t) => (l, t)).Where(p => p.t.Name.ToString() == own.Timeline).ToArray() is [var found] ? found
        : throw new RecoveryException($"the archive has no timeline \"{own.Timeline}\"");
}
