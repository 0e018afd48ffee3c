using Etcd.Protocol.Errors;
using Etcd.Server.Integrity;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Storage.Hashes;

namespace Etcd.Server.Archive.Writing;

/// <summary>Collects the running members' hashes (HashKV), with which a restored state can be verified.</summary>
internal static class StateHashes
{
    /// <summary>The members' hashes of the history up to a revision.</summary>
    /// <param name="store">This member's store.</param>
    /// <param name="members">All members.</param>
    /// <param name="revision">The revision.</param>
    /// <param name="compactRevision">The last compaction before it.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <returns>Empty if the history was compacted again meanwhile, because that changes the hash.</returns>
    public static async Task<IReadOnlyDictionary<MemberId, uint>> AskAsync(
        MvccStore store, IHashSource members, long revision, long compactRevision, CancellationToken cancellation)
    {
        var hashes = new Dictionary<MemberId, uint>();
        try
        {
            HashResult own = await store.HashKvAsync(revision, readsValues: false, cancellation);
            if (own.Status != ReadStatus.Ok)
                return hashes;

            hashes.Add(members.Self, own.Hash.Hash);
            foreach (PeerHashResponse response in await members.AskPeersAsync(revision, cancellation))
            {
                if (response.Hash is { } hash)
                    hashes.Add(response.Member, hash.Hash);
            }

            // After this read, this member has applied every compaction that a peer had applied when it responded.
            await members.LinearizeAsync(cancellation);
        }
        catch (Exception e) when (e is EtcdErrorException or StoreException or OperationCanceledException)
        {
            return new Dictionary<MemberId, uint>();
        }

        return store.CompactRevision == compactRevision ? hashes : new Dictionary<MemberId, uint>();
    }
}
