using Etcd.Server.Primitives;

namespace Etcd.Server.Storage.Index;

/// <summary>
/// The keys as a counted B+tree in key order, copied on write, per batch: <see cref="BeginBatch"/> freezes the nodes of earlier batches, so the
/// keys of a root taken from <see cref="Root"/> never change. Nodes are copied only if their shape or counts change (a key is new, deleted,
/// created again, or removed by compaction). Writer thread only.
/// </summary>
internal sealed class KeyTree(Slabs slabs)
{
    private const int DepthMax = 16;

    // Merge nodes with fewer keys; the result is far enough from full that the next insert does not split it.
    private const int MergeBelow = IndexNode.KeysMax / 4;
    private const int MergedMax = IndexNode.KeysMax * 3 / 4;

    // The path from the root to the located leaf.
    private readonly InnerNode[] _path = new InnerNode[DepthMax];
    private readonly int[] _pathChild = new int[DepthMax];
    private int _depth;
    private long _batch = 1;
    private IndexNode _root = new LeafNode();

    /// <summary>The current tree. Publish it only together with <see cref="BeginBatch"/>.</summary>
    public IndexNode Root => _root;

    /// <summary>Freezes all nodes created so far.</summary>
    public void BeginBatch() => _batch++;

    /// <summary>Goes to the leaf whose range contains a key. The next change applies there.</summary>
    public LeafNode Locate(ReadOnlySpan<byte> key)
    {
        _depth = 0;
        IndexNode node = _root;
        while (node is InnerNode inner)
        {
            int child = inner.ChildOf(slabs, key);
            _path[_depth] = inner;
            _pathChild[_depth++] = child;
            node = inner.Children[child];
        }

        return (LeafNode)node;
    }

    /// <summary>Changes whether a key of the located leaf exists.</summary>
    public void SetLive(int at, bool live)
    {
        LeafNode leaf = EditPath();
        leaf.Live ^= 1UL << at;
        Invariant.Check(leaf.IsLive(at) == live, "a live key is deleted and a dead one created");
        for (int level = 0; level < _depth; level++)
            _path[level].Live[_pathChild[level]] += live ? 1u : uint.MaxValue;
    }

    /// <summary>Adds a key that exists. Call <see cref="Locate"/> first.</summary>
    /// <returns>Its handle.</returns>
    public uint Insert(ReadOnlySpan<byte> key)
    {
        LeafNode leaf = EditPath();
        if (leaf.Count == IndexNode.KeysMax)
        {
            SplitLeaf(leaf, key);
            Locate(key);
            leaf = EditPath();
        }

        uint handle = KeyRecord.Create(slabs, key);
        int at = leaf.LowerBound(slabs, key, out _);
        leaf.InsertKey(slabs, at, handle);
        leaf.InsertLive(at, live: true);
        for (int level = 0; level < _depth; level++)
        {
            _path[level].Live[_pathChild[level]]++;
            _path[level].Total[_pathChild[level]]++;
        }

        return handle;
    }

    /// <summary>Removes a key that does not exist any more.</summary>
    public void Remove(uint handle)
    {
        ReadOnlySpan<byte> key = KeyRecord.Span(slabs, handle);
        LeafNode leaf = Locate(key);
        int at = leaf.Find(slabs, key);
        Invariant.Check(at >= 0 && !leaf.IsLive(at), "compaction removes a key only after its deletion");
        leaf = EditPath();
        leaf.RemoveKey(at);
        leaf.RemoveLive(at);
        for (int level = 0; level < _depth; level++)
            _path[level].Total[_pathChild[level]]--;

        KeyRecord.Retire(slabs, handle);
        ShrinkPath();
    }

    /// <summary>A new leaf that belongs to the current batch.</summary>
    public LeafNode NewLeaf() => new() { Batch = _batch };

    /// <summary>A new inner node of the current batch above adjacent children.</summary>
    public InnerNode NewInner(List<KeyIndexBuilder.Built> children)
    {
        var inner = new InnerNode { Batch = _batch };
        for (int at = 0; at < children.Count; at++)
        {
            inner.Children[at] = children[at].Node;
            inner.Recount(at);
            if (at > 0)
                inner.Keys[inner.Count++] = Separator(children[at - 1].Last, children[at].First);
        }

        inner.Reindex(slabs);
        return inner;
    }

    /// <summary>Replaces the empty tree with one that was built outside.</summary>
    public void Adopt(IndexNode root)
    {
        Invariant.Check(_root is LeafNode { Count: 0 }, "only an empty index is filled at once");
        _root = root;
    }

    // Makes the located path belong to this batch. Nodes that already do are changed in place.
    private LeafNode EditPath()
    {
        IndexNode node = _root = Editable(_root);
        for (int level = 0; level < _depth; level++)
        {
            _path[level] = (InnerNode)node;
            ref IndexNode child = ref _path[level].Children[_pathChild[level]];
            node = child = Editable(child);
        }

        return (LeafNode)node;
    }

    private void SplitLeaf(LeafNode leaf, ReadOnlySpan<byte> key)
    {
        // When keys arrive in ascending order, fill leaves completely instead of leaving them half empty.
        bool appending = IsRightmost() && KeyRecord.Span(slabs, leaf.Keys[leaf.Count - 1]).SequenceCompareTo(key) < 0;
        int keep = appending ? leaf.Count - 1 : leaf.Count / 2;
        LeafNode right = NewLeaf();
        leaf.MoveTail(slabs, keep, right);
        InsertIntoParent(_depth - 1, Separator(leaf.Keys[keep - 1], right.Keys[0]), leaf, right);
    }

    // The shortest prefix of the right key that is above the left key.
    private uint Separator(uint left, uint right)
    {
        ReadOnlySpan<byte> above = KeyRecord.Span(slabs, right);
        int shared = KeyRecord.Span(slabs, left).CommonPrefixLength(above);
        return KeyRecord.Create(slabs, above[..(shared + 1)]);
    }

    private void InsertIntoParent(int level, uint separator, IndexNode left, IndexNode right)
    {
        if (level < 0)
        {
            var root = new InnerNode { Batch = _batch };
            root.Children[0] = left;
            root.Recount(0);
            root.InsertChild(slabs, 0, separator, right);
            _root = root;
            return;
        }

        InnerNode parent = _path[level];
        int after = _pathChild[level];
        parent.Recount(after);
        if (parent.ChildCount < InnerNode.ChildrenMax)
        {
            parent.InsertChild(slabs, after, separator, right);
            return;
        }

        SplitInner(level, parent, after, separator, right);
    }

    private void SplitInner(int level, InnerNode parent, int after, uint separator, IndexNode child)
    {
        int keep = after == parent.ChildCount - 1 && IsRightmost(level) ? parent.ChildCount - 1 : parent.ChildCount / 2;
        var right = new InnerNode { Batch = _batch };
        uint middle = parent.MoveTail(slabs, keep, right);
        if (after < keep)
            parent.InsertChild(slabs, after, separator, child);
        else
            right.InsertChild(slabs, after - keep, separator, child);

        InsertIntoParent(level - 1, middle, parent, right);
    }

    private bool IsRightmost() => IsRightmost(_depth);

    private bool IsRightmost(int below)
    {
        for (int level = 0; level < below; level++)
        {
            if (_pathChild[level] != _path[level].Count)
                return false;
        }

        return true;
    }

    private void ShrinkPath()
    {
        for (int level = _depth - 1; level >= 0; level--)
        {
            InnerNode parent = _path[level];
            int child = _pathChild[level];
            if (IsEmpty(parent.Children[child]))
                RemoveEmpty(parent, child);
            else if (parent.Children[child].Count < MergeBelow)
                MergeWithNeighbour(parent, child);
            else
                break;
        }

        while (_root is InnerNode { Count: 0 } only)
            _root = only.Children[0];

        if (_root is InnerNode { Count: < 0 })
            _root = new LeafNode { Batch = _batch };
    }

    // An inner node has one separator less than children, so without children its count is -1.
    private static bool IsEmpty(IndexNode node) => node is InnerNode ? node.Count < 0 : node.Count == 0;

    private void RemoveEmpty(InnerNode parent, int child)
    {
        if (parent.Count == 0)
        {
            parent.Children[0] = null!;
            parent.Count = -1;
            return;
        }

        KeyRecord.Retire(slabs, parent.RemoveChild(child));
    }

    private void MergeWithNeighbour(InnerNode parent, int child)
    {
        int left = child > 0 ? child - 1 : child;
        if (left + 1 >= parent.ChildCount)
            return;

        IndexNode a = parent.Children[left];
        IndexNode b = parent.Children[left + 1];
        if (a.Count + b.Count + 1 > MergedMax)
            return;

        a = parent.Children[left] = Editable(a);
        uint separator = parent.Keys[left];
        if (a is LeafNode leaf)
        {
            leaf.Append((LeafNode)b);
            KeyRecord.Retire(slabs, separator);
        }
        else
        {
            ((InnerNode)a).Append(separator, (InnerNode)b);
        }

        a.Reindex(slabs);

        // Removing the right node also removes the separator between the two.
        parent.RemoveChild(left + 1);
        parent.Recount(left);
    }

    private IndexNode Editable(IndexNode node)
    {
        if (node.Batch != _batch)
            return node.Clone(_batch);

        node.OldestCreated = 0;
        return node;
    }
}
