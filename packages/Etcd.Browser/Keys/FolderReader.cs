using Etcd.Browser.Stores;
using Etcd.Client;

namespace Etcd.Browser.Keys;

/// <summary>A key, or a folder: the keys that share a prefix ending in '/'.</summary>
/// <param name="Path">The key, or the folder's prefix.</param>
/// <param name="Item">The key without its value; null for a folder.</param>
internal readonly record struct FolderEntry(EtcdKey Path, EtcdKeyValue? Item);

/// <summary>One page of a folder's entries.</summary>
/// <param name="Entries">The entries, in order.</param>
/// <param name="Next">Where the next page begins; null after the last page.</param>
/// <param name="Revision">The store revision at which the page was read.</param>
internal sealed record FolderPage(IReadOnlyList<FolderEntry> Entries, EtcdKey? Next, long Revision);

/// <summary>
/// Lists folders page by page. etcd has only keys, so a folder is found by its first key, and the next request begins after its last
/// key. However many keys there are, a request never asks for more than a page, and never for values.
/// </summary>
internal sealed class FolderReader(IEtcdKv kv, KeyRanges readable)
{
    public const int PageSize = 100;

    // The smallest request: a folder that fills a whole response is probably followed by others like it.
    private const int LimitMin = 4;

    private const byte Separator = (byte)'/';

    /// <summary>Reads a page.</summary>
    /// <param name="folder">The prefix that the entries' names omit: text up to a '/', or empty.</param>
    /// <param name="range">The keys to list, all below the folder.</param>
    /// <param name="revision">The revision to read at; 0 for the newest.</param>
    /// <param name="size">The maximum number of entries.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    public async Task<FolderPage> ReadAsync(EtcdKey folder, EtcdRange range, long revision, int size, CancellationToken cancellationToken)
    {
        var entries = new List<FolderEntry>();
        int limit = size + 1;
        foreach (EtcdRange part in readable.Within(range))
        {
            EtcdRange? rest = part;
            while (rest is { } keys)
            {
                var options = new EtcdRangeOptions { KeysOnly = true, Limit = limit, Revision = revision };
                EtcdRangeResult found = await kv.GetRangeAsync(keys, options, cancellationToken);
                revision = revision == 0 ? found.Header.Revision : revision;
                int before = entries.Count;
                foreach (EtcdKeyValue item in found.Items)
                    Add(entries, folder, item);

                // One more than asked for tells where the next page begins.
                if (entries.Count > size)
                    return new(entries[..size], entries[size].Path, revision);

                rest = found.More ? After(entries[^1], keys) : null;
                limit = Math.Min(Math.Max(2 * (entries.Count - before), LimitMin), size + 1);
            }
        }

        return new(entries, null, revision);
    }

    /// <summary>The entry of a folder that a key belongs to.</summary>
    public static EtcdKey EntryOf(EtcdKey folder, EtcdKey key)
    {
        int end = key.Span[folder.Length..].IndexOf(Separator);
        return end < 0 ? key : key.Memory[..(folder.Length + end + 1)];
    }

    private static void Add(List<FolderEntry> entries, EtcdKey folder, EtcdKeyValue item)
    {
        EtcdKey path = EntryOf(folder, item.Key);
        bool isFolder = path.Length > folder.Length && path.Span[^1] == Separator;
        if (!isFolder)
            entries.Add(new(path, item));
        else if (entries is not [.., { Item: null } last] || last.Path != path)
            entries.Add(new(path, null));
    }

    /// <summary>The part of a range after an entry; null if nothing is left.</summary>
    private static EtcdRange? After(FolderEntry entry, EtcdRange range)
    {
        if (entry.Item is not null)
            return EtcdRange.Between(entry.Path.Append("\0"), range.End);

        var folder = EtcdRange.Prefix(entry.Path);
        return folder.IsOpen || (!range.IsOpen && folder.End >= range.End) ? null : EtcdRange.Between(folder.End, range.End);
    }
}
