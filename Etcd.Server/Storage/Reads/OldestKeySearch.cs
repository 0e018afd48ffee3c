using Etcd.Server.Storage.Index;

namespace Etcd.Server.Storage.Reads;

/// <summary>
/// Finds the keys of a range that have the lowest create or mod revisions, as the head of a queue or a lock needs them, at the current
/// revision. Once it has enough keys, it skips every node whose keys were all created after those. That holds for both sort targets,
/// because no key is modified before it is created. At worst, as when keys were created in descending order, it visits all keys.
/// </summary>
internal ref struct OldestKeySearch(KeyIndex index, long revision, RangeQuery query, RangeResult result)
{
    private readonly RangeQuery _query = query;
    private int _found;

    // Enough keys are at or below this revision. They come earlier in key order, so they also win a tie.
    private long _cutoff = long.MaxValue;

    public static bool Serves(in RangeQuery query) => query is { SortOrder: RangeSortOrder.Ascend, Limit: > 0 and < int.MaxValue }
        && query.SortTarget is RangeSortTarget.Create or RangeSortTarget.Mod;

    /// <summary>Adds to the result, unsorted, at least the keys within the limit and one more.</summary>
    /// <param name="node">The node to search.</param>
    /// <param name="from">The rank of the range's first key among the node's live keys; negative if it is before the node.</param>
    /// <param name="to">The rank of the first key after the range.</param>
    public void Search(IndexNode node, long from, long to)
    {
        if (node is not InnerNode inner)
        {
            SearchLeaf((LeafNode)node, from, to);
            return;
        }

        for (int child = 0; child < inner.ChildCount && to > 0; child++)
        {
            long live = inner.Live[child];
            bool overlaps = live > 0 && from < live;

            // For a child that reaches beyond the range, the bound might take a visit to most of the store.
            bool maySkip = from <= 0 && live <= to && _cutoff < long.MaxValue;
            if (overlaps && !(maySkip && OldestCreated(inner.Children[child]) >= _cutoff))
                Search(inner.Children[child], from, to);

            (from, to) = (from - live, to - live);
        }
    }

    private void SearchLeaf(LeafNode leaf, long from, long to)
    {
        result.Reserve();
        for (int at = 0, rank = 0; at < leaf.Count && rank < to; at++)
        {
            if (!leaf.IsLive(at) || rank++ < from || !index.Versions.TryFind(leaf.Keys[at], revision, out KeyVersion version))
                continue;

            if (SortRevision(version) < _cutoff && RangeExecutor.Passes(_query, version))
                result.Items.Add(new RangeItem { Key = leaf.Keys[at], Ordinal = _found++, Version = version });
        }

        if (result.Items.Count > 2 * _query.Limit)
        {
            RangeExecutor.DropBeyondLimit(_query, result.Items);
            _cutoff = SortRevision(result.Items[^1].Version);
        }
    }

    private readonly long SortRevision(in KeyVersion version) =>
        _query.SortTarget == RangeSortTarget.Create ? version.Created : version.Modified.Main;

    private readonly long OldestCreated(IndexNode node)
    {
        long oldest = Volatile.Read(ref node.OldestCreated);
        if (oldest != 0)
            return oldest;

        oldest = long.MaxValue;
        if (node is InnerNode inner)
        {
            for (int child = 0; child < inner.ChildCount; child++)
                oldest = Math.Min(oldest, OldestCreated(inner.Children[child]));
        }
        else
        {
            for (int at = 0; at < node.Count; at++)
            {
                if (((LeafNode)node).IsLive(at))
                    oldest = Math.Min(oldest, index.Versions.TryFind(node.Keys[at], revision, out KeyVersion version) ? version.Created : 0);
            }
        }

        Volatile.Write(ref node.OldestCreated, oldest);
        return oldest;
    }
}
