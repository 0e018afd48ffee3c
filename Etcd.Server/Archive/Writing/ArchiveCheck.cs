using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Archive.Writing;

/// <summary>
/// Looks in the archive for proof against a member's data, once per start and before the member writes there. The archive has only committed
/// entries, so the cluster must have them all. A running member cannot be rolled back: what differs later was written by a copy, which must
/// not be able to stop its original.
/// </summary>
internal sealed class ArchiveCheck(ArchiveParts parts, ArchiveView view)
{
    private IReadOnlyList<Lineage>? _listed;
    private Task? _confirmed;
    private (Term, uint, bool)? _compared;

    /// <summary>Stops a member whose cluster was recovered without it.</summary>
    public static bool StopsForSuccessor(ArchiveParts parts, Lineage lineage)
    {
        Timeline? successor = lineage.Timelines.LastOrDefault(timeline => timeline.LastIndex > parts.Node.Applied
            && !parts.Knows(timeline.Name.Member)
            && lineage.Timelines.Any(earlier => earlier.Tags.Contains(TagNames.Recovery(timeline.Name.Member))));
        if (successor is null || parts.Bookmark.IsOverruled)
            return false;

        parts.Node.Fail(new WrongHistoryException(
            HistoryFault.Removed, $"this cluster was recovered without member {parts.Owner.Member}, and has continued in timeline {successor.Name} of the archive"));
        return true;
    }

    /// <summary>Returns true once the archive is known to have no proof. With proof, it stops the member.</summary>
    public bool TryPass()
    {
        if (parts.Bookmark.IsOverruled || parts.Bookmark.Lineage is not { } id)
            return true;

        _listed ??= [.. view.Lineages(createsRoot: false).Where(static l => l.WasRestorable)];
        // After a conflict, the entries may be a copy's.
        if (_listed.FirstOrDefault(l => l.Id == id) is not { Current.Conflict: null } own)
            return true;

        if (!parts.HasReplayed() || parts.Node.Failed.IsCompleted || StopsForSuccessor(parts, own))
            return false;

        // What was listed was committed before this read. A member that merely lags has applied it afterwards.
        if (_confirmed is null or { IsFaulted: true } && !parts.Node.Leader.IsNone)
            (_confirmed = parts.Node.LinearizeAsync(parts.Stopping).AsTask()).MayFailLate();

        bool isConfirmed = _confirmed is { IsCompletedSuccessfully: true };
        LogIndex applied = parts.Node.Applied;
        TermSpan[] terms = parts.Terms();
        TermSpan newest = terms.LastOrDefault();
        if (_compared == (newest.Term, newest.Fingerprint, isConfirmed))
            return false;

        // The cluster may have begun another lineage, after a gap or to leave this one to a copy. This member need not have noticed that.
        Lineage last = _listed.LastOrDefault(l => l.Follows(own) && l.Current.Conflict is null && BeginsWithin(l.Timelines[0], terms)) ?? own;
        Timeline end = last.Current;
        bool?[] fits = [.. _listed.Where(l => l.Id == last.Id || (l.IsFork && l.Id.Began > id.Began)).Select(l => Fits(l.Current, terms, applied))];
        _compared = (newest.Term, newest.Fingerprint, isConfirmed);
        if (fits.Contains(true))
            return true;

        if (isConfirmed || !fits.Contains(null))
        {
            parts.Node.Fail(new WrongHistoryException(
                HistoryFault.BehindArchive,
                $"the archive has committed entries that member {parts.Owner.Member} lacks: timeline {end.Name} reaches revision {end.LastRevision}, "
                + $"and the member has revision {parts.Store.CurrentRevision}"));
        }

        return false;
    }

    /// <summary>Whether the member has committed the timeline's first entry, and no operator has chosen its data since.</summary>
    private bool BeginsWithin(Timeline timeline, TermSpan[] terms) => timeline.Pieces is [var piece, ..] && EntryAt(timeline, piece.First) is { } first
        && terms.Any(span => span.Term == first.Term && span.First <= first.Index && first.Index <= span.Last) && first.Term.Epoch == parts.Node.Term.Epoch;

    /// <returns>Whether the timeline has nothing against the member; null if it is longer than the member's log.</returns>
    private bool? Fits(Timeline timeline, TermSpan[] terms, LogIndex applied)
    {
        if (EntryAt(timeline, timeline.LastIndex) is { } entry && terms.LastOrDefault(span => span.First < entry.Index) is { First.Value: > 0 } shared)
        {
            // Both histories may have continued with the same term, at the same index.
            bool differs = EntryAt(timeline, shared.First.Next) is { } second
                && (Contradicts(second) || (second.IsRequest() && shared.Fingerprint != 0 && shared.Fingerprint != TermSpan.FingerprintOf(second)));
            if (differs || Contradicts(entry))
                return false;
        }

        return timeline.LastIndex <= applied ? true : null;

        bool Contradicts(Entry archived) => terms.Any(span => span.Contradicts(new TermSpan(archived.Term, archived.Index, archived.Index, Fingerprint: 0)));
    }

    private Entry? EntryAt(Timeline timeline, LogIndex index) => timeline.Pieces
        .Where(piece => piece.First <= index && index <= piece.Last)
        .SelectMany(piece => parts.Target.Read(timeline.Name.Log + piece) is { } content ? LogPiece.Decode(piece, content).Entries : [])
        .Where(entry => entry.Index == index)
        .Select(static entry => (Entry?)entry)
        .FirstOrDefault();
}
