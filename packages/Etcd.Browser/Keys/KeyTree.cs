using Etcd.Browser.Stores;
using Etcd.Client;

namespace Etcd.Browser.Keys;

/// <summary>
/// The tree of the keys and folders that the user has expanded. It loads folders page by page on demand, and applies the changes that
/// it is given. Not thread-safe.
/// </summary>
public sealed class KeyTree(IEtcdKv kv, KeyRanges readable)
{
    // A reload reads at most this many entries of a folder. The rest are loaded on demand.
    private const int ReloadMax = 5 * FolderReader.PageSize;

    // etcd's --max-txn-ops allows 128.
    private const int CountsPerCall = 100;

    // Changes that arrived during a read, whose response may be older than they are.
    private readonly List<Change> _meanwhile = [];
    private int _openReads;
    private int _reloads;
    private long _readRevision;
    private EtcdKey _revealed;

    /// <summary>The keys that the user may read. Reload the tree after setting it.</summary>
    public KeyRanges Readable { get; set; } = readable;

    /// <summary>The root, which is not shown as a row.</summary>
    public TreeNode Root { get; private set; } = new(null, default, null) { IsExpanded = true };

    /// <summary>The common prefix of all keys in the tree.</summary>
    public EtcdKey Prefix { get; private set; }

    /// <summary>The revision that the tree shows; 0 to follow the newest.</summary>
    public long Revision { get; private set; }

    /// <summary>The newest revision that the tree has read or was told of.</summary>
    public long SeenRevision { get; private set; }

    /// <summary>The rows from top to bottom. A row without a node stands for the unloaded rest of its folder.</summary>
    public List<TreeRow> Rows { get; private set; } = [];

    /// <summary>Shows other keys, or the keys at another revision. What was open stays open.</summary>
    public async Task ShowAsync(EtcdKey prefix, long revision, CancellationToken cancellationToken)
    {
        if (prefix != Prefix)
        {
            Prefix = prefix;
            // The names of the first rows are below the last folder that the prefix names.
            Root = new TreeNode(null, prefix.Memory[..(prefix.Span.LastIndexOf((byte)'/') + 1)], null) { IsExpanded = true };
        }

        Revision = revision;
        await ReloadAsync(cancellationToken);
    }

    /// <summary>Reads everything that is open again.</summary>
    public Task ReloadAsync(CancellationToken cancellationToken) => ReadAsync(async () =>
    {
        int reload = ++_reloads;
        var root = new TreeNode(null, Root.Path, null) { IsExpanded = true };
        long revision = await ReloadAsync(root, Root, Revision, cancellationToken);
        // A newer reload, perhaps of other keys, supersedes this one.
        if (reload != _reloads)
            return;

        (Root, SeenRevision, _readRevision) = (root, revision, revision);
        List();
        foreach (Change change in _meanwhile)
            Take(change);

        await CountAsync(cancellationToken);
    });

    /// <summary>Opens a folder. If the only thing in it is another folder, opens that too.</summary>
    public Task ExpandAsync(TreeNode folder, CancellationToken cancellationToken) => ReadAsync(async () =>
    {
        TreeNode? next = folder;
        while (next is not null)
        {
            next.IsExpanded = true;
            if (next.Children.Count == 0)
                await ReadMoreAsync(next, cancellationToken);

            next = next is { Next: null, Children: [{ IsFolder: true, IsExpanded: false } only] } ? only : null;
        }

        List();
        await CountAsync(cancellationToken);
    });

    public void Collapse(TreeNode folder)
    {
        folder.IsExpanded = false;
        List();
    }

    /// <summary>Reads the next page of a folder.</summary>
    public Task LoadMoreAsync(TreeNode folder, CancellationToken cancellationToken) => ReadAsync(async () =>
    {
        await ReadMoreAsync(folder, cancellationToken);
        List();
        await CountAsync(cancellationToken);
    });

    /// <summary>Opens a folder, or those above a key. It gets a row however far down it is, without the pages before it being read.</summary>
    public Task RevealAsync(EtcdKey path, CancellationToken cancellationToken) => ReadAsync(async () =>
    {
        _revealed = path;
        for (TreeNode at = Root; at.IsFolder && path.StartsWith(at.Path);)
        {
            await ReadRevealedAsync(at, Revision, cancellationToken);
            if (at.IndexOf(FolderReader.EntryOf(at.Path, path)) is not (>= 0 and var index))
                break;

            at = at.Children[index];
            if (at is { IsFolder: true, IsExpanded: false })
                await ExpandAsync(at, cancellationToken);
        }

        List();
    });

    /// <summary>
    /// Applies a revision's changes. If the user may read several ranges, each reports its own part, and one may lag behind another.
    /// </summary>
    public void Apply(long revision, IReadOnlyList<EtcdWatchEvent> events)
    {
        var change = new Change(revision, events);
        if (_openReads > 0)
            _meanwhile.Add(change);

        Take(change);
    }

    /// <summary>Removes the rows of keys that were deleted before a revision.</summary>
    /// <returns>Whether there were any.</returns>
    public bool RemoveDeleted(long before)
    {
        int removed = Remove(Root);
        if (removed > 0)
            List();

        return removed > 0;

        int Remove(TreeNode folder) => folder.Children.RemoveAll(c => c.IsDeleted && c.ChangedAt <= before) + folder.Children.Sum(Remove);
    }

    private static long DeltaOf(EtcdWatchEvent change) =>
        change.Type == EtcdEventType.Delete ? -1 : change.KeyValue.Version == 1 ? 1 : 0;

    private static void Count(long revision, EtcdWatchEvent change, TreeNode folder)
    {
        folder.ChangedAt = revision;
        if (folder.Count is { } count && folder.CountRevision < revision)
            folder.Count = count + DeltaOf(change);
    }

    /// <summary>Changes the row of a folder that a change belongs to.</summary>
    /// <returns>The row if it is a folder that was there before; null if there is nothing further down to change.</returns>
    private static TreeNode? Place(long revision, EtcdWatchEvent change, TreeNode folder)
    {
        EtcdKey path = FolderReader.EntryOf(folder.Path, change.Key);
        int index = folder.IndexOf(path);
        bool isKey = path == change.Key && (path.Length == folder.Path.Length || path.Span[^1] != (byte)'/');
        if (index < 0)
        {
            if (change.Type == EtcdEventType.Put && (folder.Next is not { } next || path < next))
            {
                folder.Children.Insert(~index, new TreeNode(folder, path, isKey ? change.KeyValue : null)
                {
                    ChangedAt = revision,
                    Count = isKey ? null : 1,
                    CountRevision = revision,
                });
            }

            return null;
        }

        TreeNode child = folder.Children[index];
        if (!isKey)
            return child;

        child.ChangedAt = revision;
        child.IsDeleted = change.Type == EtcdEventType.Delete;
        child.Item = child.IsDeleted ? child.Item : change.KeyValue;
        return null;
    }

    private void Take(Change change)
    {
        if (Revision != 0 || change.Revision <= _readRevision)
            return;

        SeenRevision = Math.Max(SeenRevision, change.Revision);
        foreach (EtcdWatchEvent one in change.Events.Where(e => e.Key.StartsWith(Prefix)))
            Take(change.Revision, one);

        List();
    }

    private void Take(long revision, EtcdWatchEvent change)
    {
        TreeNode? folder = Root;
        Count(revision, change, folder);
        // A folder that was never opened has no children to change.
        while (folder is not null && (folder.IsExpanded || folder.Children.Count > 0))
        {
            folder = Place(revision, change, folder);
            if (folder is null)
                return;

            Count(revision, change, folder);
            folder.IsDeleted = folder.Count == 0;
        }
    }

    /// <summary>Keeps the changes that arrive during a read until it has ended.</summary>
    private async Task ReadAsync(Func<Task> read)
    {
        _openReads++;
        try
        {
            await read();
        }
        finally
        {
            if (--_openReads == 0)
                _meanwhile.Clear();
        }
    }

    /// <summary>The changes under a prefix that are newer than a response that has just arrived.</summary>
    private IEnumerable<(long Revision, EtcdWatchEvent Event)> Since(long revision, EtcdKey prefix) =>
        from change in _meanwhile
        where Revision == 0 && change.Revision > revision
        from one in change.Events
        where one.Key.StartsWith(prefix)
        select (change.Revision, one);

    private async Task<long> ReloadAsync(TreeNode folder, TreeNode old, long revision, CancellationToken cancellationToken)
    {
        int size = Math.Clamp(old.PagedCount, FolderReader.PageSize, ReloadMax);
        long at = await ReadAsync(folder, revision, size, cancellationToken);
        await ReadRevealedAsync(folder, at, cancellationToken);
        foreach (TreeNode child in folder.Children.Where(static c => c.IsFolder))
        {
            int index = old.IndexOf(child.Path);
            if (index >= 0 && old.Children[index].IsExpanded)
            {
                child.IsExpanded = true;
                await ReloadAsync(child, old.Children[index], at, cancellationToken);
            }
        }

        return at;
    }

    /// <summary>Adds the entry that leads to the revealed path, if it lies beyond the folder's loaded pages.</summary>
    private async Task ReadRevealedAsync(TreeNode folder, long revision, CancellationToken cancellationToken)
    {
        if (folder.Next is not { } next || !_revealed.StartsWith(folder.Path) || !_revealed.StartsWith(Prefix))
            return;

        EtcdKey path = FolderReader.EntryOf(folder.Path, _revealed);
        if (path < next || folder.IndexOf(path) >= 0)
            return;

        FolderPage page = await new FolderReader(kv, Readable).ReadAsync(folder.Path, EtcdRange.Prefix(path), revision, 1, cancellationToken);
        if (page.Entries is not [var entry] || entry.Path != path || folder.IndexOf(path) >= 0)
            return;

        folder.Children.Insert(~folder.IndexOf(path), new TreeNode(folder, path, entry.Item));
        foreach ((long changed, EtcdWatchEvent change) in Since(page.Revision, path))
            Place(changed, change, folder);
    }

    private async Task ReadMoreAsync(TreeNode folder, CancellationToken cancellationToken)
    {
        if (folder.IsLoading)
            return;

        folder.IsLoading = true;
        try
        {
            long revision = await ReadAsync(folder, Revision, FolderReader.PageSize, cancellationToken);
            foreach ((long changed, EtcdWatchEvent change) in Since(revision, folder.Path))
                Place(changed, change, folder);
        }
        finally
        {
            folder.IsLoading = false;
        }
    }

    private async Task<long> ReadAsync(TreeNode folder, long revision, int size, CancellationToken cancellationToken)
    {
        var range = EtcdRange.Prefix(folder.Parent is null ? Prefix : folder.Path);
        if (folder.Next is { } next)
            range = EtcdRange.Between(next, range.End);

        FolderPage page = await new FolderReader(kv, Readable).ReadAsync(folder.Path, range, revision, size, cancellationToken);
        // A change that arrived meanwhile may have added some of these.
        foreach (FolderEntry entry in page.Entries)
        {
            int index = folder.IndexOf(entry.Path);
            if (index < 0)
                folder.Children.Insert(~index, new TreeNode(folder, entry.Path, entry.Item));
            else if (folder.Children[index].IsFolder)
                folder.Children[index].Count = null;
        }

        folder.Next = page.Next;
        return page.Revision;
    }

    /// <summary>Counts the keys of folders that were not counted, with as few requests as possible.</summary>
    private async Task CountAsync(CancellationToken cancellationToken)
    {
        TreeNode[] uncounted = [.. Rows.Select(static r => r.Node).OfType<TreeNode>().Where(static n => n is { IsFolder: true, Count: null })];
        if (Root.Count is null)
            uncounted = [Root, .. uncounted];

        (TreeNode Node, EtcdOp<EtcdRangeResult> Count)[] counts = uncounted.SelectMany(
            n => Readable.Within(EtcdRange.Prefix(n.Parent is null ? Prefix : n.Path)),
            (n, range) => (Node: n, Count: EtcdOp.Get(range, new() { CountOnly = true, Revision = Revision }))).ToArray();
        var found = new List<(TreeNode Node, long Count, long Revision)>();
        foreach ((TreeNode Node, EtcdOp<EtcdRangeResult> Count)[] call in counts.Chunk(CountsPerCall))
        {
            EtcdTxnResult result = await kv.CommitAsync(new EtcdTxn().Then([.. call.Select(static c => c.Count)]), null, cancellationToken);
            found.AddRange(call.Select(c => (c.Node, result.ResultOf(c.Count).Count, result.Revision)));
        }

        // A folder has several counts if the person may read several parts of it.
        foreach (IGrouping<TreeNode, (TreeNode Node, long Count, long Revision)> folder in found.GroupBy(static f => f.Node))
        {
            TreeNode node = folder.Key;
            node.CountRevision = folder.Max(static f => f.Revision);
            node.Count = folder.Sum(static f => f.Count)
                + Since(node.CountRevision, node.Parent is null ? Prefix : node.Path).Sum(static c => DeltaOf(c.Event));
        }
    }

    private void List()
    {
        var rows = new List<TreeRow>();
        Add(Root);
        Rows = rows;

        void Add(TreeNode folder)
        {
            int paged = folder.PagedCount;
            folder.Children[..paged].ForEach(AddChild);
            if (folder.Next is not null)
                rows.Add(new(null, folder));

            folder.Children[paged..].ForEach(AddChild);
        }

        void AddChild(TreeNode child)
        {
            rows.Add(new(child, child.Parent!));
            if (child.IsExpanded)
                Add(child);
        }
    }
}

/// <summary>A row of the tree as it is shown.</summary>
/// <param name="Node">The key or folder; null for the row that reads more of the folder above.</param>
/// <param name="Folder">The folder that it is in.</param>
public readonly record struct TreeRow(TreeNode? Node, TreeNode Folder);
