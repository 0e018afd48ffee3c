using Etcd.Server.Primitives;

namespace Etcd.Server.Bolt;

/// <summary>
/// The page layout of one bucket's tree, computed only from the lengths of keys and values. Leaves come first, then the branches above them,
/// level by level, with the root last; so every page is complete when it is written.
/// <para>Pages are filled completely, because the key bucket, which is nearly all of the data, only grows at its end. A node that is too
/// large for a page also gets the pages after it. A branch always has at least two children: with a single one, bbolt panics when it next
/// deletes something below it.</para>
/// </summary>
internal sealed class BoltTreeLayout
{
    // A leaf for each large value would waste half a page per value. bbolt does not split a node of up to four elements either.
    private const int OverflowElementsMax = 4;
    private const int OverflowBytesMax = 128 * 1024;

    private readonly List<List<Node>> _levels = [];

    private BoltTreeLayout(List<Node> leaves, ulong firstPage)
    {
        _levels.Add(leaves);
        while (_levels[^1].Count > 1)
            _levels.Add(BranchesOver(_levels[^1]));

        Branches = _levels.GetRange(1, _levels.Count - 1);
        FirstPage = firstPage;
        ulong pages = 0;
        foreach (List<Node> level in _levels)
        {
            foreach (Node node in level)
                pages += node.Pages;
        }

        Pages = pages;
        Root = firstPage + pages - _levels[^1][0].Pages;
    }

    /// <summary>The number of the first page.</summary>
    public ulong FirstPage { get; }

    /// <summary>Number of pages in the tree.</summary>
    public ulong Pages { get; }

    /// <summary>The page number of the root.</summary>
    public ulong Root { get; }

    /// <summary>The leaves. There is at least one, which may be empty.</summary>
    public IReadOnlyList<Node> Leaves => _levels[0];

    /// <summary>The levels above the leaves, from the bottom up; the last has one node. Empty if the only leaf is the root.</summary>
    public IReadOnlyList<IReadOnlyList<Node>> Branches { get; }

    /// <summary>Computes the layout of a bucket.</summary>
    /// <param name="content">Its content.</param>
    /// <param name="firstPage">The first free page.</param>
    public static BoltTreeLayout Of(BoltCursor content, ulong firstPage)
    {
        var leaves = new List<Node>();
        int count = 0;
        int firstKey = 0;
        long bytes = BoltFormat.PageHeaderBytes;
        while (content.MoveNext())
        {
            int key = content.Key.Length;
            Invariant.Check(key is > 0 and <= BoltFormat.KeyBytesMax, "a key of a bbolt database has 1 to 32768 bytes");
            long size = BoltFormat.LeafElementBytes + key + (long)content.ValueLength;
            if (count > 0 && bytes + size > (count < OverflowElementsMax ? OverflowBytesMax : BoltFormat.PageBytes))
            {
                leaves.Add(new Node(count, bytes, firstKey));
                count = 0;
                bytes = BoltFormat.PageHeaderBytes;
            }

            if (count == 0)
                firstKey = key;

            count++;
            bytes += size;
        }

        if (count > 0 || leaves.Count == 0)
            leaves.Add(new Node(count, bytes, firstKey));

        return new BoltTreeLayout(leaves, firstPage);
    }

    private static List<Node> BranchesOver(List<Node> children)
    {
        var branches = new List<Node>();
        for (int at = 0; at < children.Count;)
        {
            int count = 0;
            long bytes = BoltFormat.PageHeaderBytes;
            for (; at + count < children.Count; count++)
            {
                int size = BoltFormat.BranchElementBytes + children[at + count].FirstKeyBytes;
                if (count >= 2 && bytes + size > BoltFormat.PageBytes)
                    break;

                bytes += size;
            }

            // Do not leave a single child for the last branch: move another one there, or take that child in here.
            if (at + count == children.Count - 1)
            {
                int move = count > 2 ? -1 : 1;
                Node moved = children[move < 0 ? at + count - 1 : at + count];
                bytes += move * (BoltFormat.BranchElementBytes + moved.FirstKeyBytes);
                count += move;
            }

            branches.Add(new Node(count, bytes, children[at].FirstKeyBytes));
            at += count;
        }

        return branches;
    }

    /// <summary>A node of the tree.</summary>
    /// <param name="Count">Number of elements.</param>
    /// <param name="Bytes">Bytes used, including the page's head.</param>
    /// <param name="FirstKeyBytes">Length of its first key.</param>
    internal readonly record struct Node(int Count, long Bytes, int FirstKeyBytes)
    {
        public ulong Pages => (ulong)((Bytes + BoltFormat.PageBytes - 1) / BoltFormat.PageBytes);
    }
}
