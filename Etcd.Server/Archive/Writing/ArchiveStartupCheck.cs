using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Archive.Writing;

/// <summary>
/// Checks whether the archive has entries that the member's cluster lacks. It runs once per start, before the member writes to
/// the archive. The archive has only committed entries, so such entries were either lost by this cluster or written by a copy
/// of it. One check is enough: a running member cannot be rolled back, so any later difference was written by a copy.
/// </summary>
internal sealed class ArchiveStartupCheck(ArchiveDependencies dependencies, ArchiveView view)
{
    private readonly ActiveWriterDetector _watch = new(dependencies);
    private IReadOnlyList<Lineage>? _listed;
    private Task? _confirmed;
    private (Term, uint, bool)? _compared;
    private volatile Suspicion? _suspicion;
    private long _listedAt;

    /// <summary>Whether the check has found such entries, and is watching for a cluster that writes more. Any thread.</summary>
    public bool IsWatching => _suspicion is not null;

    /// <summary>
    /// Finds the timeline that a recovery or a forced start has begun without this member; null if the lineage does not end with
    /// such a timeline.
    /// </summary>
    /// <param name="dependencies">The member.</param>
    /// <param name="lineage">Its lineage.</param>
    /// <param name="all">All lineages with the cluster's ID.</param>
    public static UnknownArchiveEntries? FindLaterEpoch(ArchiveDependencies dependencies, Lineage lineage, IReadOnlyList<Lineage> all)
    {
        Timeline? later = lineage.Timelines.Where(static t => t.Chunks.Count > 0).OrderByDescending(static t => t.Name.Began)
            .TakeWhile(t => t.EntryAt(t.Chunks[0].First, dependencies.Target)?.Term.Epoch > dependencies.Node.Term.Epoch).LastOrDefault();
        if (later is null || dependencies.Bookmark.IsOverruled)
            return null;

        DateTimeOffset began = later.Name.Began;
        bool hasRunOn = lineage.Timelines.Any(t => t.Name.Began < began && t.LastSecond > began.ToUnixTimeSeconds())
            || all.Any(l => l.IsFork && l.Id.Began > began);
        return new(
            $"this cluster was recovered without member {dependencies.Owner.Member}, and has continued in the archive: {lineage.Newest.Describe()}",
            began.ToUnixTimeMilliseconds())
        {
            IsSuccessor = !hasRunOn && !later.IsFromOtherDeployment(dependencies.Founders()),
            HasActiveWriter = true,
        };
    }

    /// <summary>
    /// Returns true once the archive is known to hold no evidence against this member's data. If it does hold such evidence, this
    /// stops the member.
    /// </summary>
    public bool TryPass()
    {
        if (dependencies.Bookmark.IsOverruled || dependencies.Bookmark.Lineage is not { } id)
            return true;

        if (_suspicion is { } suspicion)
            return dependencies.Clock.GetElapsedTime(_listedAt) >= dependencies.Options.Interval && Watch(suspicion);

        _listed ??= [.. view.Lineages(createsRoot: false).Where(static l => l.WasRestorable)];

        // After a conflict, the entries may have been written by a copy, so they prove nothing.
        if (_listed.FirstOrDefault(l => l.Id == id) is not { Current.Conflict: null } own)
            return true;

        if (!dependencies.HasReplayed() || dependencies.Node.Failed.IsCompleted)
            return false;

        if (_compared is null && FindLaterEpoch(dependencies, own, _listed) is { } later)
            return dependencies.MayServeDespite(later);

        // The listed entries were committed before this linearizable read. A member that merely lags has applied them once the
        // read completes.
        if (_confirmed is null or { IsFaulted: true } && !dependencies.Node.Leader.IsNone)
            (_confirmed = dependencies.Node.LinearizeAsync(dependencies.Stopping).AsTask()).MayFailLate();

        bool isConfirmed = _confirmed is { IsCompletedSuccessfully: true };
        LogIndex applied = dependencies.Node.Applied;
        TermSpan[] terms = dependencies.Terms();
        TermSpan newest = terms.LastOrDefault();
        if (_compared == (newest.Term, newest.Fingerprint, isConfirmed))
            return false;

        // The cluster may have begun another lineage, after a gap or because a copy writes this one. This member may not have
        // noticed that.
        Lineage last = _listed.LastOrDefault(l => l.Follows(own) && l.Current.Conflict is null && BeginsWithin(l.Timelines[0], terms)) ?? own;
        Timeline end = last.Current;
        bool IsCandidate(Lineage lineage) => lineage.Id == last.Id || (lineage.IsFork && lineage.Id.Began > id.Began);
        bool?[] fits = [.. _listed.Where(IsCandidate).Select(l => IsConsistentWith(l.Current, terms, applied))];
        _compared = (newest.Term, newest.Fingerprint, isConfirmed);
        if (fits.Contains(true))
            return true;

        if (!isConfirmed && fits.Contains(null))
            return false;

        // Not every entry has a time, but a mark follows it.
        long second = Math.Max(end.LastWrite, end.Marks.FirstOrDefault(mark => mark.Index == end.LastIndex && mark.Second != 0).Second);
        var surplus =
            new UnknownArchiveEntries($"the archive has committed entries that member {dependencies.Owner.Member} lacks: {end.Describe()}", (second + 1) * 1000);
        return Watch(_suspicion = new(surplus, IsCandidate));
    }

    private bool Watch(Suspicion suspicion)
    {
        try
        {
            _listed = [.. view.Lineages(createsRoot: false).Where(static l => l.WasRestorable)];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Keep the previous listing: the entries were there, and an unreachable archive is no sign of a writer.
        }

        _listedAt = dependencies.Clock.GetTimestamp();
        return !dependencies.Node.Failed.IsCompleted
            && dependencies.MayServeDespite(suspicion.Surplus with { HasActiveWriter = _watch.HasActiveWriter(_listed!.Where(suspicion.Concerns)) });
    }

    /// <summary>Whether the member has committed the timeline's first entry.</summary>
    private bool BeginsWithin(Timeline timeline, TermSpan[] terms) =>
        timeline.Chunks is [var piece, ..] && timeline.EntryAt(piece.First, dependencies.Target) is { } first
        && terms.Any(span => span.Term == first.Term && span.First <= first.Index && first.Index <= span.Last);

    /// <returns>Whether the timeline is consistent with the member's log; null if it is longer than that log.</returns>
    private bool? IsConsistentWith(Timeline timeline, TermSpan[] terms, LogIndex applied) =>
        timeline.Contradicts(terms, timeline.LastIndex, dependencies.Target) ? false : timeline.LastIndex <= applied ? true : null;

    /// <param name="Surplus">The entries.</param>
    /// <param name="Concerns">Selects the lineages in which their writer would continue.</param>
    private sealed record Suspicion(UnknownArchiveEntries Surplus, Func<Lineage, bool> Concerns);
}
