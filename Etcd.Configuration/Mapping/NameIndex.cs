namespace Etcd.Configuration.Mapping;

/// <summary>The names of settings in order, so that listing a section costs only what it contains. Immutable.</summary>
internal sealed class NameIndex(IEnumerable<string> names)
{
    private static readonly StringComparer Order = StringComparer.OrdinalIgnoreCase;

    private List<string> Sorted
    {
        get
        {
            if (field is null)
            {
                List<string> sorted = [.. names];
                sorted.Sort(Order);
                field = sorted;
            }

            return field;
        }
        init;
    }

    /// <summary>The index of settings in which only some names were added or removed.</summary>
    public NameIndex With(IEnumerable<string> changed, IDictionary<string, string?> settings)
    {
        List<string> sorted = [.. Sorted];
        foreach (string name in changed)
        {
            if (sorted.BinarySearch(name, Order) is var at && at >= 0)
                sorted.RemoveAt(at);
            if (settings.ContainsKey(name))
                sorted.Insert(at < 0 ? ~at : at, name);
        }

        return new([]) { Sorted = sorted };
    }

    /// <summary>The keys of a section's children, or of the root's for null. A key may occur twice.</summary>
    public List<string> ChildrenOf(string? section)
    {
        string prefix = section is null ? "" : section + ":";
        List<string> sorted = Sorted, children = [];
        int first = sorted.BinarySearch(prefix, Order);
        for (int i = first < 0 ? ~first : first; i < sorted.Count && sorted[i].StartsWith(prefix, StringComparison.OrdinalIgnoreCase); i++)
        {
            ReadOnlySpan<char> rest = sorted[i].AsSpan(prefix.Length);
            ReadOnlySpan<char> child = rest.IndexOf(':') is >= 0 and int end ? rest[..end] : rest;
            if (children.Count == 0 || !child.Equals(children[^1], StringComparison.OrdinalIgnoreCase))
                children.Add(child.ToString());
        }

        return children;
    }
}
