using Etcd.Browser.Stores;
using Etcd.Client;

namespace Etcd.Browser.Leases;

/// <summary>The first leases of a list.</summary>
/// <param name="Shown">Those that were asked for.</param>
/// <param name="Count">How many were found.</param>
/// <param name="IsCut">Whether the search stopped before the last readable key.</param>
internal sealed record LeaseList(EtcdLeaseInfo[] Shown, int Count, bool IsCut);

/// <summary>Listing leases needs read permission on all their keys. So other users find leases through the keys that they may read.</summary>
internal static class LeaseReader
{
    // Values are read too, because a server may omit the lease from a keys-only response.
    private const int KeysMax = 10_000;
    private const int BytesMax = 16 * 1024 * 1024;

    public static async Task<LeaseList> ReadAsync(IEtcdClient client, KeyRanges readable, int count, CancellationToken cancellationToken)
    {
        if (readable.IsAll)
        {
            IReadOnlyList<EtcdLeaseId> all = await client.Leases.ListAsync(null, cancellationToken);
            return new(await DescribeAsync(all, keys: true), all.Count, IsCut: false);
        }

        (ILookup<EtcdLeaseId, EtcdKey> leased, bool isCut) = await SearchAsync(client.Kv, readable, cancellationToken);
        EtcdLeaseInfo[] shown = await DescribeAsync(leased.Select(static lease => lease.Key), keys: false);
        return new([.. shown.Select(lease => lease with { Keys = [.. leased[lease.Id]] })], leased.Count, isCut);

        async Task<EtcdLeaseInfo[]> DescribeAsync(IEnumerable<EtcdLeaseId> ids, bool keys) =>
        [
            .. (await Task.WhenAll(ids.Take(count).Select(id => client.Leases.TimeToLiveAsync(id, keys, null, cancellationToken).AsTask())))
                .OfType<EtcdLeaseInfo>(),
        ];
    }

    private static async Task<(ILookup<EtcdLeaseId, EtcdKey>, bool IsCut)> SearchAsync(IEtcdKv kv, KeyRanges readable, CancellationToken cancellationToken)
    {
        List<(EtcdLeaseId Lease, EtcdKey Key)> found = [];
        (int keys, long bytes, bool isCut) = (0, 0, false);
        await foreach (EtcdKeyValue item in readable.Ranges.ToAsyncEnumerable().SelectMany(range => kv.ListAsync(range, null, cancellationToken)))
        {
            (keys, bytes) = (keys + 1, bytes + item.Value.Length);
            isCut = keys > KeysMax || bytes > BytesMax;
            if (isCut)
                break;

            if (!item.Lease.IsNone)
                found.Add((item.Lease, item.Key));
        }

        return (found.ToLookup(static one => one.Lease, static one => one.Key), isCut);
    }
}
