using Etcd.Protocol.Errors;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Integrity;

/// <summary>
/// The leader compares all data of all members (--corrupt-check-time). As in etcd: its own hash must be stable; no other member may be ahead of it,
/// or have compacted further; and members that have compacted to the same revision must have the same hash. Unlike in etcd, a difference counts only
/// if a second check confirms it: the hash that a compaction leaves can differ from that of the same revision before it (a store whose last key was
/// just deleted), and an alarm stops the cluster.
/// </summary>
/// <param name="hashes">Provides the hashes.</param>
/// <param name="log">Logs the differences.</param>
internal sealed class PeriodicCorruptionCheck(IHashSource hashes, ILogger log)
{
    /// <summary>Runs the check, and raises an alarm about the first member with wrong data. Faults as a linearizable read does.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        IReadOnlyList<MemberId> suspects = await FindAsync(cancellation);
        if (suspects.Count == 0)
            return;

        IReadOnlyList<MemberId> again = await FindAsync(cancellation);
        foreach (MemberId suspect in suspects.Where(again.Contains).Take(1))
            hashes.RaiseCorrupt(suspect);
    }

    private async Task<IReadOnlyList<MemberId>> FindAsync(CancellationToken cancellation)
    {
        (HistoryHash before, _) = await hashes.HashAsync(cancellation);
        IReadOnlyList<PeerHashResponse> peers = await hashes.AskPeersAsync(before.Revision, cancellation);
        await hashes.LinearizeAsync(cancellation);
        (HistoryHash after, long revision) = await hashes.HashAsync(cancellation);

        var suspects = new List<MemberId>();
        if (after.Hash != before.Hash && after.Revision == before.Revision && after.CompactRevision == before.CompactRevision)
        {
            IntegrityLogMessages.OwnHashChanged(log, before.Revision, before.CompactRevision, before.Hash, after.Hash);
            suspects.Add(hashes.Self);
        }

        foreach (PeerHashResponse peer in peers)
        {
            if (peer.Hash is { } theirs && IsWrong(peer.Member, theirs, before, after, revision))
                suspects.Add(peer.Member);
        }

        MemberId[] behind = [.. peers.Where(static p => p.Refusal == EtcdErrors.FutureRevision).Select(static p => p.Member)];
        if (behind.Length > 0)
            suspects.AddRange(await FindBehindAsync(behind, cancellation));

        IntegrityLogMessages.PeriodicCheckFinished(log, peers.Count(p => p.Hash is not null));
        return suspects;
    }

    /// <summary>Compares members at their own revisions. One whose history has fewer writes stays behind forever.</summary>
    private async Task<List<MemberId>> FindBehindAsync(MemberId[] behind, CancellationToken cancellation)
    {
        List<MemberId> suspects = [];
        foreach (PeerHashResponse peer in await hashes.AskPeersAsync(0, cancellation))
        {
            // At the revision of a compaction, a member returns that compaction's hash.
            if (behind.Contains(peer.Member) && peer.Hash is { Revision: > 0 } theirs
                && await hashes.HashAtAsync(theirs.Revision, cancellation) is { } own
                && own.CompactRevision == theirs.CompactRevision && own.Hash != theirs.Hash
                && hashes.CompactionHashes.All(compaction => compaction.Revision != theirs.Revision))
            {
                IntegrityLogMessages.HashDiffers(log, own.CompactRevision, own.Hash, theirs.CompactRevision, theirs.Hash, peer.Member.ToString());
                suspects.Add(peer.Member);
            }
        }

        return suspects;
    }

    private bool IsWrong(MemberId member, PeerHash theirs, HistoryHash before, HistoryHash after, long revision)
    {
        string id = member.ToString();
        bool isAhead = theirs.CurrentRevision > revision;
        if (isAhead)
            IntegrityLogMessages.RevisionAhead(log, revision, theirs.CurrentRevision, id);

        bool hasCompactedMore = theirs.CompactRevision > after.CompactRevision;
        if (hasCompactedMore)
            IntegrityLogMessages.CompactionAhead(log, after.CompactRevision, theirs.CompactRevision, id);

        bool differs = theirs.CompactRevision == before.CompactRevision && theirs.Hash != before.Hash;
        if (differs)
            IntegrityLogMessages.HashDiffers(log, before.CompactRevision, before.Hash, theirs.CompactRevision, theirs.Hash, id);

        return isAhead || hasCompactedMore || differs;
    }
}
