using System.Runtime.CompilerServices;

namespace Etcd.Server.Storage.Index;

/// <summary>A position in one root of the index that moves up in key order. Keeps its path on the stack and allocates nothing.</summary>
/// <param name="skipsDeleted">Whether to pass over nodes without a live key. It still stops at the deleted keys of other nodes.</param>
internal ref struct IndexWalker(bool skipsDeleted)
{
    private const int DepthMax = 16;

    private Path _path;
    private Steps _steps;
    private int _depth;
    private LeafNode _leaf = null!;
    private int _at;

    /// <summary>False once the position is after the last key.</summary>
    public readonly bool IsValid => _at < _leaf.Count;

    public readonly uint Key => _leaf.Keys[_at];

    /// <summary>Whether the key exists in this root.</summary>
    public readonly bool IsLive => _leaf.IsLive(_at);

    public void Next()
    {
        if (++_at >= _leaf.Count)
            NextLeaf();
    }

    internal void Seek(Slabs slabs, IndexNode node, ReadOnlySpan<byte> key)
    {
        while (node is InnerNode inner)
            node = Push(inner, inner.ChildOf(slabs, key));

        _leaf = (LeafNode)node;
        _at = _leaf.LowerBound(slabs, key, out _);
        if (_at >= _leaf.Count)
            NextLeaf();
    }

    internal void SeekLiveRank(IndexNode node, long rank)
    {
        while (node is InnerNode inner)
        {
            int child = 0;
            for (; child < inner.Count && rank >= inner.Live[child]; child++)
                rank -= inner.Live[child];

            node = Push(inner, child);
        }

        _leaf = (LeafNode)node;
        for (_at = 0; _at < _leaf.Count; _at++)
        {
            if (_leaf.IsLive(_at) && rank-- == 0)
                return;
        }

        NextLeaf();
    }

    private IndexNode Push(InnerNode inner, int child)
    {
        _path[_depth] = inner;
        _steps[_depth++] = child;
        return inner.Children[child];
    }

    private void NextLeaf()
    {
        int level = _depth - 1;
        while (level >= 0 && FirstChild(_path[level], _steps[level] + 1) == _path[level].ChildCount)
            level--;

        if (level < 0)
        {
            _at = _leaf.Count;
            return;
        }

        _depth = level;
        IndexNode node = Push(_path[level], FirstChild(_path[level], _steps[level] + 1));
        while (node is InnerNode inner)
            node = Push(inner, FirstChild(inner, 0));

        _leaf = (LeafNode)node;
        _at = 0;
    }

    private readonly int FirstChild(InnerNode inner, int from)
    {
        while (skipsDeleted && from < inner.ChildCount && inner.Live[from] == 0)
            from++;

        return from;
    }

    [InlineArray(DepthMax)]
    private struct Path
    {
        private InnerNode _first;
    }

    [InlineArray(DepthMax)]
    private struct Steps
    {
        private int _first;
    }
}
