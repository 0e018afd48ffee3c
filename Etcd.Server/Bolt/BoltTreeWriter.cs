using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Etcd.Server.Primitives;

namespace Etcd.Server.Bolt;

/// <summary>Writes the nodes of one bucket's tree one by one, in the order of its plan.</summary>
internal sealed class BoltTreeWriter(BoltTreeLayout plan, BoltCursor content, uint elementFlags)
{
    private ulong _page = plan.FirstPage;
    private int _level;
    private int _node;
    private int _child;
    private FirstKeys _below = new(0);
    private FirstKeys _keys = new(plan.Leaves.Count);

    /// <summary>Size of the next node; 0 after the last one.</summary>
    public int NextBytes => _level > plan.Branches.Count ? 0 : checked((int)(Next.Pages * BoltFormat.PageBytes));

    private BoltTreeLayout.Node Next => Level[_node];

    private IReadOnlyList<BoltTreeLayout.Node> Level => _level == 0 ? plan.Leaves : plan.Branches[_level - 1];

    /// <summary>Writes the next node.</summary>
    /// <param name="bytes">The node's buffer, filled with zeros.</param>
    public void WriteNext(Span<byte> bytes)
    {
        BoltTreeLayout.Node node = Next;
        _keys.Begin(_page);
        if (_level == 0)
            WriteLeaf(node, bytes);
        else
            WriteBranch(node, bytes);

        _page += node.Pages;
        if (++_node == Level.Count)
            EndLevel();
    }

    private void EndLevel()
    {
        Invariant.Check(_level > 0 || !content.MoveNext(), "the content of a bucket is the same each time it is gone through");
        _level++;
        _node = 0;
        _child = 0;
        _below = _keys;
        _keys = new FirstKeys(_level > plan.Branches.Count ? 0 : Level.Count);
    }

    private void WriteLeaf(BoltTreeLayout.Node leaf, Span<byte> bytes)
    {
        BoltFormat.WritePageHeader(bytes, _page, BoltFormat.Leaf, leaf.Count, (long)leaf.Pages - 1);
        int element = BoltFormat.PageHeaderBytes;
        int data = element + (leaf.Count * BoltFormat.LeafElementBytes);
        for (int i = 0; i < leaf.Count; i++)
        {
            Invariant.Check(content.MoveNext(), "the content of a bucket is the same each time it is gone through");
            ReadOnlySpan<byte> key = content.Key;
            ReadOnlySpan<byte> value = content.Value;
            Invariant.Check(data + key.Length + (long)value.Length <= leaf.Bytes, "a leaf holds what its plan says");
            if (i == 0)
                _keys.Append(key);

            Span<byte> head = bytes[element..];
            BinaryPrimitives.WriteUInt32LittleEndian(head, elementFlags);
            BinaryPrimitives.WriteUInt32LittleEndian(head[4..], (uint)(data - element));
            BinaryPrimitives.WriteUInt32LittleEndian(head[8..], (uint)key.Length);
            BinaryPrimitives.WriteUInt32LittleEndian(head[12..], (uint)value.Length);
            key.CopyTo(bytes[data..]);
            value.CopyTo(bytes[(data + key.Length)..]);
            element += BoltFormat.LeafElementBytes;
            data += key.Length + value.Length;
        }

        Invariant.Check(data == leaf.Bytes, "a leaf holds what its plan says");
    }

    private void WriteBranch(BoltTreeLayout.Node branch, Span<byte> bytes)
    {
        BoltFormat.WritePageHeader(bytes, _page, BoltFormat.Branch, branch.Count, (long)branch.Pages - 1);
        _keys.Append(_below.Key(_child));
        int element = BoltFormat.PageHeaderBytes;
        int data = element + (branch.Count * BoltFormat.BranchElementBytes);
        for (int i = 0; i < branch.Count; i++, _child++)
        {
            ReadOnlySpan<byte> key = _below.Key(_child);
            Span<byte> head = bytes[element..];
            BinaryPrimitives.WriteUInt32LittleEndian(head, (uint)(data - element));
            BinaryPrimitives.WriteUInt32LittleEndian(head[4..], (uint)key.Length);
            BinaryPrimitives.WriteUInt64LittleEndian(head[8..], _below.Page(_child));
            key.CopyTo(bytes[data..]);
            element += BoltFormat.BranchElementBytes;
            data += key.Length;
        }
    }

    /// <summary>The first keys and pages of one level's nodes, which are the elements of the level above.</summary>
    private sealed class FirstKeys(int nodes)
    {
        private readonly List<(ulong Page, int End)> _nodes = new(nodes);
        private readonly List<byte> _bytes = [];

        public void Begin(ulong page) => _nodes.Add((page, _bytes.Count));

        public void Append(ReadOnlySpan<byte> key)
        {
            _bytes.AddRange(key);
            _nodes[^1] = (_nodes[^1].Page, _bytes.Count);
        }

        public ulong Page(int node) => _nodes[node].Page;

        public ReadOnlySpan<byte> Key(int node)
        {
            int start = node == 0 ? 0 : _nodes[node - 1].End;
            return CollectionsMarshal.AsSpan(_bytes)[start.._nodes[node].End];
        }
    }
}
