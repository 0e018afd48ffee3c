using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Integrity;

/// <summary>
/// The leader compares the hashes that compactions left on all members (etcd's CompactHashCheck), which costs each member only a
/// table lookup. A member outside the majority gets an alarm; without a majority the alarm names no member. If some member did not
/// return a hash, that hash is requested again until a later one is equal everywhere.
/// </summary>
/// <param name="hashes">Provides the hashes.</param>
/// <param name="timeout">How long a member may take to respond; for the log.</param>
/// <param name="log">Logs the differences.</param>
internal sealed class CompactionHashCheck(IHashSource hashes, TimeSpan timeout, ILogger log)
{
    private long _checkedRevision;

    /// <summary>Checks the newest hash that was not yet found equal everywhere, or the next older one if a member lacks it.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        HistoryHash[] open = [.. hashes.CompactionHashes.Where(h => h.Revision > _checkedRevision).OrderByDescending(h => h.Revision)];
        if (open.Length == 0)
            return;

        IntegrityLogMessages.CompactionCheckStarting(log, hashes.Self.ToString(), timeout.ToString());
        int looked = 0;
        foreach (HistoryHash hash in open)
        {
            looked++;
            IReadOnlyList<PeerHashResponse> peers = await hashes.AskPeersAsync(hash.Revision, cancellation);
            if (peers.Any(peer => peer.Hash is { } theirs && theirs.CompactRevision == hash.CompactRevision && theirs.Hash != hash.Hash))
            {
                await hashes.LinearizeAsync(cancellation);
                peers = await AskCompactedAsync(hash.Revision, cancellation);
            }

            if (peers.Count > 0 && Settles(hash, peers, isNewest: looked == 1))
                break;
        }

        IntegrityLogMessages.CompactionCheckFinished(log, looked);
    }

    /// <summary>
    /// Asks again before raising an alarm. A member that has not reached the compaction yet answers with a hash that looks like a compaction's but
    /// may count a deletion differently, so it counts as one that did not answer.
    /// </summary>
    private async Task<IReadOnlyList<PeerHashResponse>> AskCompactedAsync(long revision, CancellationToken cancellation)
    {
        // Ask for an invalid revision first: the response is cheap, and shows what was compacted before the hash is requested.
        IReadOnlyList<PeerHashResponse> states = await hashes.AskPeersAsync(-1, cancellation);
        HashSet<MemberId> compacted = [.. states.Where(s => s.Hash?.CompactRevision >= revision).Select(s => s.Member)];
        IReadOnlyList<PeerHashResponse> peers = await hashes.AskPeersAsync(revision, cancellation);
        return [.. peers.Select(p => compacted.Contains(p.Member) ? p : p with { Hash = null })];
    }

    /// <summary>Whether older hashes need no check: all members agree, or some are certainly wrong.</summary>
    private bool Settles(HistoryHash own, IReadOnlyList<PeerHashResponse> peers, bool isNewest)
    {
        Dictionary<uint, List<MemberId>> groups = Group(own, peers);
        int answered = groups.Sum(g => g.Value.Count) - 1;
        if (groups.Count > 1)
        {
            Accuse(own, groups, members: peers.Count + 1);
            return true;
        }

        if (answered < peers.Count)
        {
            // Log this only for the newest hash: a member that is down lacks all the older ones too.
            if (isNewest)
                IntegrityLogMessages.CompactionSkipped(log, answered, peers.Count, own.Revision, own.CompactRevision);

            return false;
        }

        IntegrityLogMessages.CompactionChecked(log, answered, own.Revision, own.CompactRevision);
        _checkedRevision = Math.Max(_checkedRevision, own.Revision);
        return true;
    }

    private Dictionary<uint, List<MemberId>> Group(HistoryHash own, IReadOnlyList<PeerHashResponse> peers)
    {
        var groups = new Dictionary<uint, List<MemberId>> { [own.Hash] = [hashes.Self] };
        foreach (PeerHashResponse peer in peers)
        {
            if (peer.Hash is { } theirs && theirs.CompactRevision == own.CompactRevision)
            {
                if (!groups.TryGetValue(theirs.Hash, out List<MemberId>? group))
                    groups.Add(theirs.Hash, group = []);

                group.Add(peer.Member);
                continue;
            }

            string reason = peer.Hash is { } other
                ? $"the peer's CompactRevision {other.CompactRevision} doesn't match leader's CompactRevision {own.CompactRevision}"
                : "no response";
            IntegrityLogMessages.PeerSkipped(log, peers.Count, hashes.Self.ToString(), peer.Member.ToString(), reason);
        }

        return groups;
    }

    private void Accuse(HistoryHash own, Dictionary<uint, List<MemberId>> groups, int members)
    {
        string self = hashes.Self.ToString();
        int quorum = (members / 2) + 1;
        uint? majority = groups.Where(g => g.Value.Count >= quorum).Select(g => (uint?)g.Key).FirstOrDefault();
        if (majority is null)
        {
            IntegrityLogMessages.NoMajority(log, self, own.Revision, own.CompactRevision, own.Hash);
            hashes.RaiseCorrupt(MemberId.None);
        }

        foreach ((uint hash, List<MemberId> group) in groups.Where(g => g.Key != majority))
        {
            IntegrityLogMessages.CompactionDiffers(
                log, self, own.Revision, own.CompactRevision, own.Hash, hash, group.Select(m => m.ToString()), majority is not null);
            if (majority is not null)
                group.ForEach(hashes.RaiseCorrupt);
        }
    }
}
