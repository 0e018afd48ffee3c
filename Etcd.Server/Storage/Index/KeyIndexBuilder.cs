namespace Etcd.Server.Storage.Index;

/// <summary>
/// Fills an empty index from versions sorted by key, and for each key by revision. It fills one leaf after another and adds the upper levels
/// at the end, so it never searches the tree. One thread; nothing else may use the index until <see cref="Finish"/>.
/// </summary>
/// <param name="index">The index, without keys.</param>
internal sealed class KeyIndexBuilder(KeyIndex index)
{
    /// <summary>Keys per node. Nodes are not filled completely, or the first new key in each would split it.</summary>
    private const int Fill = IndexNode.KeysMax * 7 / 8;

    private readonly List<Built> _leaves = [];
    private LeafNode _leaf = index.Tree.NewLeaf();
    private uint _last;

    /// <summary>Adds a version, as <see cref="KeyIndex.Restore"/> does.</summary>
    /// <param name="key">The same key as before, or a later one.</param>
    /// <param name="version">The version.</param>
    /// <param name="handle">The key's handle.</param>
    /// <returns>False, with nothing changed, if it deletes a key that was already deleted.</returns>
    /// <exception cref="InvalidDataException">The key is below the previous one.</exception>
    public bool TryAdd(ReadOnlySpan<byte> key, in KeyVersion version, out uint handle)
    {
        int order = _last == 0 ? 1 : key.SequenceCompareTo(KeyRecord.Span(index.Slabs, _last));
        if (order < 0)
            throw new InvalidDataException($"the key of revision {version.Modified} is not in its place");

        if (order == 0)
        {
            handle = _last;
            return TryAppend(version);
        }

        if (_leaf.Count == Fill)
            EndLeaf();

        handle = _last = KeyRecord.Create(index.Slabs, key);
        index.Versions.Restore(handle, version);
        _leaf.Keys[_leaf.Count] = handle;
        _leaf.Live |= version.IsTombstone ? 0 : 1UL << _leaf.Count;
        _leaf.Count++;
        return true;
    }

    /// <summary>Builds the tree. Nothing can be added afterwards.</summary>
    public void Finish()
    {
        if (_leaf.Count > 0)
            EndLeaf();

        List<Built> level = _leaves;
        while (level.Count > 1)
            level = LevelAbove(level);

        index.Tree.Adopt(level.Count == 0 ? _leaf : level[0].Node);
    }

    private bool TryAppend(in KeyVersion version)
    {
        int at = _leaf.Count - 1;
        bool isLive = _leaf.IsLive(at);
        if (version.IsTombstone && !isLive)
            return false;

        index.CollectWhileLoading();
        index.Versions.Append(_last, version.Modified, newGeneration: !isLive, version.IsTombstone, version.HasLease);
        if (isLive == version.IsTombstone)
            _leaf.Live ^= 1UL << at;

        return true;
    }

    private void EndLeaf()
    {
        _leaf.Reindex(index.Slabs);
        _leaves.Add(new Built(_leaf, _leaf.Keys[0], _last));
        _leaf = index.Tree.NewLeaf();
    }

    // Uses groups of about the same size, so that no node is nearly empty.
    private List<Built> LevelAbove(List<Built> level)
    {
        int groups = (level.Count + Fill - 1) / Fill;
        var above = new List<Built>(groups);
        for (int group = 0; group < groups; group++)
        {
            int from = (int)((long)level.Count * group / groups);
            int to = (int)((long)level.Count * (group + 1) / groups);
            above.Add(new Built(index.Tree.NewInner(level[from..to]), level[from].First, level[to - 1].Last));
        }

        return above;
    }

    /// <summary>A node with the first and the last key below it.</summary>
    internal readonly record struct Built(IndexNode Node, uint First, uint Last);
}
