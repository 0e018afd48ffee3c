using Etcd.Client;

namespace Etcd.Ctl.Utility.Top;

/// <summary>Sums the weights of keys by prefix. A prefix ends after a separator, and a whole key also counts as a prefix.</summary>
/// <param name="separator">The byte that divides keys into segments.</param>
/// <param name="lines">A prefix is listed if its weight is at least the total divided by this.</param>
internal sealed class PrefixTree(byte separator, int lines)
{
    private readonly Node _root = new(default);

    /// <summary>The total weight of all keys.</summary>
    public Weight Total => _root.Weight;

    /// <summary>Adds a key's weight.</summary>
    public void Add(EtcdKey key, Weight weight)
    {
        Node node = _root;
        node.Weight += weight;
        for (int start = 0; start < key.Length;)
        {
            int end = EndOfPart(key, start);
            node = node.Child(key.Memory[start..end]);
            node.Weight += weight;
            start = end;
        }
    }

    /// <summary>
    /// The prefixes that are heavy enough to be listed, heaviest first. Each excludes the listed prefixes below it, so that the weights
    /// add up to the total. The remainder is listed under the empty prefix.
    /// </summary>
    public IReadOnlyList<PrefixWeight> Heaviest()
    {
        var found = new List<PrefixWeight>();
        Weight rest = Collect(_root, default, Share, found);
        IEnumerable<PrefixWeight> ordered = found.OrderByDescending(p => p.Weight.Amount).ThenBy(p => p.Prefix);
        return rest.Amount > 0 ? [.. ordered, new PrefixWeight(default, rest)] : [.. ordered];
    }

    /// <summary>
    /// Drops prefixes that are too light to be listed, given that all keys up to this one were added in order. From here on only the
    /// total grows, not those prefixes.
    /// </summary>
    public void ForgetLight(EtcdKey last)
    {
        Node node = _root;
        for (int start = 0, end; start < last.Length; start = end)
        {
            end = EndOfPart(last, start);
            EtcdKey part = last.Memory[start..end];
            node.ForgetLight(Share, part);
            node = node.Child(part.Memory);
        }
    }

    private long Share => Math.Max(1, _root.Weight.Amount / lines);

    private int EndOfPart(EtcdKey key, int start) =>
        key.Span[start..].IndexOf(separator) is >= 0 and int length ? start + length + 1 : key.Length;

    private static Weight Collect(Node node, EtcdKey prefix, long share, List<PrefixWeight> found)
    {
        Weight rest = node.Weight;
        foreach (Node child in node.Children)
        {
            // What is below a light prefix is light.
            if (child.Weight.Amount < share)
                continue;

            EtcdKey key = prefix.Append(child.Part);
            Weight own = Collect(child, key, share, found);
            rest -= child.Weight;
            if (own.Amount >= share)
                found.Add(new PrefixWeight(key, own));
            else
                rest += own;
        }

        return rest;
    }

    private sealed class Node(EtcdKey part)
    {
        private Dictionary<EtcdKey, Node>? _children;

        public EtcdKey Part => part;

        public Weight Weight { get; set; }

        public IEnumerable<Node> Children => _children?.Values ?? Enumerable.Empty<Node>();

        public Node Child(ReadOnlyMemory<byte> part)
        {
            _children ??= [];
            if (_children.TryGetValue(part, out Node? child))
                return child;

            // Copy it, so that it does not keep the whole response in memory.
            EtcdKey copy = part.ToArray();
            return _children[copy] = new Node(copy);
        }

        public void ForgetLight(long share, EtcdKey except)
        {
            foreach ((EtcdKey name, Node child) in _children ?? [])
            {
                if (child.Weight.Amount < share && name != except)
                    _children!.Remove(name);
            }
        }
    }
}

/// <summary>The weight of a set of keys or writes.</summary>
/// <param name="Count">The number of keys or writes.</param>
/// <param name="Bytes">The size of their keys and values.</param>
/// <param name="Amount">The measure that weights are compared by: the count or the bytes.</param>
internal readonly record struct Weight(long Count, long Bytes, long Amount)
{
    public static Weight ByBytes(long bytes) => new(1, bytes, bytes);

    public static Weight ByCount(long bytes) => new(1, bytes, 1);

    public static Weight operator +(Weight a, Weight b) => new(a.Count + b.Count, a.Bytes + b.Bytes, a.Amount + b.Amount);

    public static Weight operator -(Weight a, Weight b) => new(a.Count - b.Count, a.Bytes - b.Bytes, a.Amount - b.Amount);
}

/// <summary>A prefix and its weight, excluding the listed prefixes below it.</summary>
internal readonly record struct PrefixWeight(EtcdKey Prefix, Weight Weight);
