using Etcd.Protocol.Errors;
using Etcd.Server.Peers;
using Etcd.Server.Storage;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Integrity;

/// <summary>
/// Compares this member's data with the others' before it serves clients, as in etcd: members that have compacted to the same revision must have the
/// same hash at this member's revision. Members that do not answer, or are at another revision, prove nothing.
/// </summary>
internal static class InitialCorruptionCheck
{
    /// <summary>Compares the hashes.</summary>
    /// <param name="hashes">Provides the hashes.</param>
    /// <param name="log">Logs the differences.</param>
    /// <param name="cancellation">Cancelled when the member stops.</param>
    /// <returns>False if another member's data contradict this member's.</returns>
    public static async Task<bool> PassesAsync(IHashSource hashes, ILogger log, CancellationToken cancellation)
    {
        (HistoryHash own, _) = await hashes.HashAsync(cancellation);
        bool passes = true;
        foreach (PeerHashResponse peer in await hashes.AskPeersAsync(own.Revision, cancellation))
        {
            if (peer.Hash is not { } theirs)
            {
                LogRefusal(hashes, own, peer, log);
            }
            else if (theirs.Hash != own.Hash)
            {
                if (theirs.CompactRevision == own.CompactRevision)
                {
                    if (await CompactRevisionAsync(hashes, peer, cancellation) is not { } compacted)
                        continue;
                    if (compacted >= own.Revision)
                        theirs = theirs with { CompactRevision = compacted };
                }

                passes &= theirs.CompactRevision != own.CompactRevision;
                LogDifference(hashes, own, peer, theirs, log);
            }
        }

        return passes;
    }

    /// <summary>
    /// A member that has compacted to the requested revision returns that compaction's hash, with the compaction revision before it. If the
    /// revision deleted the last key, that hash differs although the data are equal. Revision -1 returns the real compaction revision.
    /// </summary>
    /// <returns>Null if the member no longer answers.</returns>
    private static async Task<long?> CompactRevisionAsync(IHashSource hashes, PeerHashResponse peer, CancellationToken cancellation) =>
        (await hashes.AskPeersAsync(-1, cancellation)).Where(state => state.Member == peer.Member).Select(static state => state.Hash?.CompactRevision)
            .FirstOrDefault();

    private static void LogDifference(IHashSource hashes, HistoryHash own, PeerHashResponse peer, PeerHash theirs, ILogger log)
    {
        string self = hashes.Self.ToString();
        string other = peer.Member.ToString();
        if (theirs.CompactRevision == own.CompactRevision)
        {
            IntegrityLogMessages.DifferentHash(
                log, self, own.Revision, own.CompactRevision, own.Hash, other, peer.Urls, theirs.CurrentRevision, theirs.CompactRevision, theirs.Hash);
        }
        else
        {
            IntegrityLogMessages.DifferentCompaction(
                log, self, own.Revision, own.CompactRevision, own.Hash, other, peer.Urls, theirs.CurrentRevision, theirs.CompactRevision, theirs.Hash);
        }
    }

    private static void LogRefusal(IHashSource hashes, HistoryHash own, PeerHashResponse peer, ILogger log)
    {
        string self = hashes.Self.ToString();
        string other = peer.Member.ToString();
        if (peer.Refusal == EtcdErrors.FutureRevision)
        {
            IntegrityLogMessages.PeerIsBehind(log, self, own.Revision, other, peer.Refusal.Text);
        }
        else if (peer.Refusal == EtcdErrors.Compacted)
        {
            IntegrityLogMessages.MemberIsBehind(log, self, own.Revision, other, peer.Refusal.Text);
        }
        else if (peer.Refusal == EtcdErrors.ClusterIdMismatch)
        {
            IntegrityLogMessages.OtherCluster(log, self, own.Revision, other, peer.Refusal.Text);
        }
    }
}
