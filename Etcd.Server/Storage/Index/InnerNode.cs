using System.Runtime.CompilerServices;

namespace Etcd.Server.Storage.Index;

/// <summary>
/// Children with the number of existing keys and of all keys in each. Separator i is above every key of child i, and not above any key of
/// child i + 1.
/// </summary>
internal sealed class InnerNode : IndexNode
{
    public const int ChildrenMax = KeysMax;

    public Nodes64 Children;

    public Counts64 Live;

    public Counts64 Total;

    public int ChildCount => Count + 1;

    /// <inheritdoc/>
    public override InnerNode Clone(long batch)
    {
        var clone = new InnerNode { Batch = batch };
        CopyBase(clone);
        ((ReadOnlySpan<IndexNode>)Children)[..ChildCount].CopyTo(clone.Children);
        ((ReadOnlySpan<uint>)Live)[..ChildCount].CopyTo(clone.Live);
        ((ReadOnlySpan<uint>)Total)[..ChildCount].CopyTo(clone.Total);
        return clone;
    }

    /// <summary>The child whose range contains a key.</summary>
    public int ChildOf(Slabs slabs, ReadOnlySpan<byte> key)
    {
        int at = LowerBound(slabs, key, out bool found);
        return found ? at + 1 : at;
    }

    /// <summary>Live keys in the children below a position.</summary>
    public long LiveBelow(int child) => Sum(((ReadOnlySpan<uint>)Live)[..child]);

    /// <summary>Live keys in all children.</summary>
    public long LiveSum() => Sum(((ReadOnlySpan<uint>)Live)[..ChildCount]);

    /// <summary>Keys in all children.</summary>
    public long TotalSum() => Sum(((ReadOnlySpan<uint>)Total)[..ChildCount]);

    /// <summary>Inserts a child after position <paramref name="after"/>, with the separator between the two.</summary>
    public void InsertChild(Slabs slabs, int after, uint separator, IndexNode child)
    {
        int children = ChildCount;
        int at = after + 1;
        Span<IndexNode> nodes = Children;
        Span<uint> live = Live;
        Span<uint> total = Total;
        nodes[at..children].CopyTo(nodes[(at + 1)..]);
        live[at..children].CopyTo(live[(at + 1)..]);
        total[at..children].CopyTo(total[(at + 1)..]);
        nodes[at] = child;
        InsertKey(slabs, after, separator);
        Recount(at);
    }

    /// <summary>Removes child <paramref name="at"/> and the separator next to it.</summary>
    /// <returns>The separator's handle, which the caller must retire.</returns>
    public uint RemoveChild(int at)
    {
        int children = ChildCount;
        Span<IndexNode> nodes = Children;
        Span<uint> live = Live;
        Span<uint> total = Total;
        nodes[(at + 1)..children].CopyTo(nodes[at..]);
        live[(at + 1)..children].CopyTo(live[at..]);
        total[(at + 1)..children].CopyTo(total[at..]);
        nodes[children - 1] = null!;
        int separator = at == 0 ? 0 : at - 1;
        uint handle = Keys[separator];
        RemoveKey(separator);
        return handle;
    }

    /// <summary>Updates a child's counts from the child itself.</summary>
    public void Recount(int at)
    {
        if (Children[at] is LeafNode leaf)
        {
            Live[at] = (uint)leaf.LiveBelow(KeysMax);
            Total[at] = (uint)leaf.Count;
        }
        else
        {
            var inner = (InnerNode)Children[at];
            Live[at] = checked((uint)inner.LiveSum());
            Total[at] = checked((uint)inner.TotalSum());
        }
    }

    /// <summary>Appends the children of the node to the right. Call <see cref="IndexNode.Reindex"/> afterwards.</summary>
    /// <param name="separator">The separator between the two nodes.</param>
    /// <param name="right">The other node.</param>
    public void Append(uint separator, InnerNode right)
    {
        int children = ChildCount;
        Keys[Count] = separator;
        ((ReadOnlySpan<uint>)right.Keys)[..right.Count].CopyTo(((Span<uint>)Keys)[(Count + 1)..]);
        ((ReadOnlySpan<IndexNode>)right.Children)[..right.ChildCount].CopyTo(((Span<IndexNode>)Children)[children..]);
        ((ReadOnlySpan<uint>)right.Live)[..right.ChildCount].CopyTo(((Span<uint>)Live)[children..]);
        ((ReadOnlySpan<uint>)right.Total)[..right.ChildCount].CopyTo(((Span<uint>)Total)[children..]);
        Count += right.Count + 1;
    }

    /// <summary>Moves the children from a position on into an empty node.</summary>
    /// <returns>The separator between the two nodes.</returns>
    public uint MoveTail(Slabs slabs, int from, InnerNode to)
    {
        int children = ChildCount;
        uint middle = Keys[from - 1];
        ((ReadOnlySpan<uint>)Keys)[from..Count].CopyTo(to.Keys);
        ((ReadOnlySpan<IndexNode>)Children)[from..children].CopyTo(to.Children);
        ((ReadOnlySpan<uint>)Live)[from..children].CopyTo(to.Live);
        ((ReadOnlySpan<uint>)Total)[from..children].CopyTo(to.Total);
        to.Count = children - from - 1;
        Count = from - 1;
        ((Span<IndexNode>)Children)[from..children].Clear();
        Reindex(slabs);
        to.Reindex(slabs);
        return middle;
    }

    private static long Sum(ReadOnlySpan<uint> counts)
    {
        long sum = 0;
        foreach (uint count in counts)
            sum += count;

        return sum;
    }

    [InlineArray(ChildrenMax)]
    internal struct Nodes64
    {
        private IndexNode _first;
    }

    [InlineArray(ChildrenMax)]
    internal struct Counts64
    {
        private uint _first;
    }
}
