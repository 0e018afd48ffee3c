namespace Etcd.Server.Storage.Index;

/// <summary>
/// Reads one root of the index, in the state of the batch that published it. A reader thread must have pinned the epoch before it took the
/// root; the writer needs no pin.
/// </summary>
internal readonly ref struct IndexReader(KeyIndex index, IndexNode root)
{
    private readonly KeyIndex _index = index;
    private readonly IndexNode _root = root;

    /// <summary>Looks up a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="handle">Its handle.</param>
    /// <returns>Whether the index knows the key, deleted or not.</returns>
    public bool TryFind(ReadOnlySpan<byte> key, out uint handle)
    {
        IndexNode node = _root;
        while (node is InnerNode inner)
            node = inner.Children[inner.ChildOf(_index.Slabs, key)];

        int at = node.Find(_index.Slabs, key);
        handle = at < 0 ? 0 : node.Keys[at];
        return at >= 0;
    }

    /// <summary>Number of existing keys below this one, in O(log n).</summary>
    public long LiveRank(ReadOnlySpan<byte> key)
    {
        long rank = 0;
        IndexNode node = _root;
        while (node is InnerNode inner)
        {
            int child = inner.ChildOf(_index.Slabs, key);
            rank += inner.LiveBelow(child);
            node = inner.Children[child];
        }

        var leaf = (LeafNode)node;
        return rank + leaf.LiveBelow(leaf.LowerBound(_index.Slabs, key, out _));
    }

    /// <summary>Number of existing keys.</summary>
    public long LiveCount() => _root is InnerNode inner ? inner.LiveSum() : ((LeafNode)_root).LiveBelow(IndexNode.KeysMax);

    /// <summary>Number of keys in the index, including deleted ones.</summary>
    public long TotalCount() => _root is InnerNode inner ? inner.TotalSum() : _root.Count;

    /// <summary>Number of existing keys in a range, in O(log n).</summary>
    public long LiveCount(in KeyRange range)
    {
        long below = LiveRank(range.Start);
        long until = range.HasEnd ? LiveRank(range.End) : LiveCount();
        return Math.Max(0, until - below);
    }

    /// <summary>Walks the keys, beginning with the first one not below <paramref name="start"/>.</summary>
    public IndexWalker From(ReadOnlySpan<byte> start, bool skipsDeleted = false)
    {
        var walker = new IndexWalker(skipsDeleted);
        walker.Seek(_index.Slabs, _root, start);
        return walker;
    }

    /// <summary>Walks the keys, beginning with the one that has exactly <paramref name="rank"/> existing keys below it.</summary>
    public IndexWalker FromLiveRank(long rank)
    {
        var walker = new IndexWalker(skipsDeleted: true);
        walker.SeekLiveRank(_root, rank);
        return walker;
    }
}
