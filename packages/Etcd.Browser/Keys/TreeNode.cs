using Etcd.Client;

namespace Etcd.Browser.Keys;

/// <summary>A row of the tree: a key, or a folder of them.</summary>
public sealed class TreeNode(TreeNode? parent, EtcdKey path, EtcdKeyValue? item)
{
    private static readonly Comparer<TreeNode> ByPath = Comparer<TreeNode>.Create(static (a, b) => a.Path.CompareTo(b.Path));

    /// <summary>The key, or the folder's prefix.</summary>
    public EtcdKey Path => path;

    public TreeNode? Parent => parent;

    /// <summary>The key without its value; null for a folder.</summary>
    public EtcdKeyValue? Item { get; set; } = item;

    public bool IsFolder => Item is null;

    public int Depth { get; } = parent is null ? 0 : parent.Depth + 1;

    public bool IsExpanded { get; set; }

    public bool IsLoading { get; set; }

    /// <summary>The folder's entries loaded so far, in order.</summary>
    public List<TreeNode> Children { get; set; } = [];

    /// <summary>Where the next page of the folder begins; null if all is read.</summary>
    public EtcdKey? Next { get; set; }

    /// <summary>How many of the children come before <see cref="Next"/>. The others were revealed by links.</summary>
    public int PagedCount => Next is { } next ? Children.FindLastIndex(child => child.Path < next) + 1 : Children.Count;

    /// <summary>How many keys the folder has; null while that is not known.</summary>
    public long? Count { get; set; }

    /// <summary>The revision that <see cref="Count"/> belongs to.</summary>
    public long CountRevision { get; set; }

    /// <summary>The revision that last changed the key, or a key in the folder, while the page was open; 0 if there was no change.</summary>
    public long ChangedAt { get; set; }

    /// <summary>Whether the key was just deleted. Its row stays for a moment, so that the user notices.</summary>
    public bool IsDeleted { get; set; }

    /// <summary>The name within the parent.</summary>
    public EtcdKey Name => path.Memory[(parent is null ? 0 : Math.Min(parent.Path.Length, path.Length))..];

    /// <summary>
    /// Finds a child by its path. If it is missing, the result is negative and encodes the insertion point, as in a binary search.
    /// </summary>
    public int IndexOf(EtcdKey childPath) => Children.BinarySearch(new(null, childPath, null), ByPath);
}
