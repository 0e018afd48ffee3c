using Etcd.Client;

namespace Etcd.Ctl.Utility.Top;

/// <summary>
/// Estimates the size of the keys in a range at one revision. It reads all keys page by page, but samples the values: where a new
/// prefix begins, and at even intervals. Other values are assumed to be like their neighbors.
/// </summary>
internal sealed class StoreSurvey
{
    // A member takes 128 operations in a transaction by default, and an operator may have set fewer.
    private const int SamplesMax = 32;

    private const int TriesMax = 3;

    // If two values differ by more than this factor, one is an outlier that says nothing about its neighbors.
    private const int SimilarFactorMax = 4;

    private StoreSurvey(PrefixTree tree, long revision, bool isExact)
    {
        Prefixes = tree.Heaviest();
        Total = tree.Total;
        Revision = revision;
        IsExact = isExact;
    }

    public IReadOnlyList<PrefixWeight> Prefixes { get; }

    public Weight Total { get; }

    public long Revision { get; }

    /// <summary>Whether every value was read.</summary>
    public bool IsExact { get; }

    /// <summary>Reads the range.</summary>
    /// <exception cref="EtcdException">It cannot be read.</exception>
    public static async Task<StoreSurvey> ReadAsync(IEtcdKv kv, EtcdRange range, byte separator, int lines, CancellationToken cancellation)
    {
        for (int tries = 1; ; tries++)
        {
            try
            {
                return await TryReadAsync(kv, range, new PrefixTree(separator, lines), separator, cancellation);
            }
            catch (EtcdCompactedException) when (tries < TriesMax)
            {
                // Compacted while it was read.
            }
        }
    }

    private static async Task<StoreSurvey> TryReadAsync(IEtcdKv kv, EtcdRange range, PrefixTree tree, byte separator, CancellationToken cancellation)
    {
        long revision = 0;
        bool isExact = true;
        await foreach (EtcdPage page in kv.ListPagesAsync(range, new EtcdListOptions { KeysOnly = true }, cancellation))
        {
            revision = page.Revision;
            if (page.Items.Count == 0)
                continue;

            int[] samples = [.. Sample(page.Items, separator)];
            isExact &= samples.Length == page.Items.Count;
            long[] sizes = await ReadSizesAsync(kv, page, samples, cancellation);
            for (int i = 0, next = 0; i < page.Items.Count; i++)
            {
                bool isRead = samples[next] == i;
                long size = isRead ? sizes[next++] : Between(sizes[next - 1], sizes[next]);
                tree.Add(page.Items[i].Key, Weight.ByBytes(page.Items[i].Key.Length + size));
            }

            tree.ForgetLight(page.Items[^1].Key);
        }

        return new StoreSurvey(tree, revision, isExact);
    }

    /// <summary>The indexes of the values to sample, in order; always including the first and the last.</summary>
    private static SortedSet<int> Sample(IReadOnlyList<EtcdKeyValue> items, byte separator)
    {
        var places = new SortedSet<int>();
        if (items.Count <= SamplesMax)
        {
            places.UnionWith(Enumerable.Range(0, items.Count));
            return places;
        }

        // Half of the samples are evenly spaced. The others are at prefix boundaries, first where adjacent keys have least in common.
        for (int i = 0; i < SamplesMax / 2; i++)
            places.Add(i * (items.Count - 1) / ((SamplesMax / 2) - 1));
        places.UnionWith(Enumerable.Range(1, items.Count - 1)
            .Select(i => (Place: i, Shared: SharedParts(items[i - 1].Key.Span, items[i].Key.Span, separator)))
            .Where(one => one.Shared < items[one.Place].Key.Span.Count(separator))
            .OrderBy(one => one.Shared)
            .Take(SamplesMax - places.Count)
            .Select(one => one.Place));
        return places;
    }

    private static long Between(long one, long other)
    {
        (long small, long large) = one < other ? (one, other) : (other, one);
        return large > small * SimilarFactorMax ? small : (small + large) / 2;
    }

    private static int SharedParts(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other, byte separator) =>
        one[..one.CommonPrefixLength(other)].Count(separator);

    private static async Task<long[]> ReadSizesAsync(IEtcdKv kv, EtcdPage page, int[] places, CancellationToken cancellation)
    {
        EtcdOp<EtcdRangeResult>[] reads = [.. places.Select(i => EtcdOp.Get(page.Items[i].Key, new EtcdRangeOptions { Revision = page.Revision }))];
        EtcdTxnResult result = await kv.CommitAsync(new EtcdTxn().Then([.. reads]), null, cancellation);
        return [.. reads.Select(read => (long)result.ResultOf(read).Items[0].Value.Length)];
    }
}
