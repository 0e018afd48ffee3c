using System.Collections.Immutable;
using System.Globalization;
using Etcd.Server.Io;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Lifecycle.History;

/// <summary>
/// Records when this member last served together with the member at each peer URL, including its own
/// (docs/internals/storage-format.md, CONTACTS). The times distinguish a cluster that was abandoned from one that kept running
/// next to a copy. A missing or corrupt file is rewritten. One thread writes; any thread may read.
/// </summary>
internal sealed class ContactsFile
{
    private const string FileName = "CONTACTS";

    private readonly DirectoryFiles _files;
    private volatile ImmutableSortedDictionary<string, long> _times;

    public ContactsFile(IFileSystem files, string folder, bool syncs)
    {
        _files = new(files, folder, syncs);
        _times = ChecksummedLine.Parse(_files.Read(FileName)).Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(static pair => pair.Split('='))
            .ToImmutableSortedDictionary(
                static pair => Uri.UnescapeDataString(pair[0]), static pair => long.Parse(pair[1], CultureInfo.InvariantCulture), StringComparer.Ordinal);
    }

    /// <summary>Unix time in milliseconds, by peer URL.</summary>
    public IReadOnlyDictionary<string, long> Times => _times;

    /// <summary>Overwrites the file in place, which costs a write to the page cache and survives the end of the process.</summary>
    /// <param name="connected">The URLs of the members that serve together now.</param>
    /// <param name="known">The URLs to keep.</param>
    /// <param name="now">The time.</param>
    /// <param name="syncs">Whether to make the file durable.</param>
    public void Note(IEnumerable<string> connected, IEnumerable<string> known, DateTimeOffset now, bool syncs)
    {
        _times = _times.RemoveRange(_times.Keys.Except(known)).SetItems(connected.Select(url => KeyValuePair.Create(url, now.ToUnixTimeMilliseconds())));
        try
        {
            using IDataFile file = _files.Open(FileName, _files.Exists(FileName) ? FileOpenMode.ReadWrite : FileOpenMode.CreateNew);
            file.WriteAt(ChecksummedLine.Format(string.Join(' ', _times.Select(static t => $"{Uri.EscapeDataString(t.Key)}={t.Value}"))), 0);
            if (syncs)
            {
                _files.FullSync(file);
                _files.SyncNames();
            }
        }
        catch (FileSystemException)
        {
            // The next call tries again, and the log's own writes report a bad disk.
        }
    }
}
