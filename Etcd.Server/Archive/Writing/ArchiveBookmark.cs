using System.Text;
using Etcd.Server.Io;

namespace Etcd.Server.Archive.Writing;

/// <summary>
/// The file <c>member/archive</c>, in which a member records its lineage and the archive location whose root it has seen. The
/// lineage links timelines across a gap, where the log cannot prove the link. The location distinguishes a root that has
/// vanished from one that never existed. Any thread.
/// </summary>
internal sealed class ArchiveBookmark
{
    private const string FileName = "archive";
    private const char OverruledMark = '!';

    private readonly Func<DirectoryArchiveTarget> _openFolder;
    private readonly string _location;
    private readonly CancellationToken _closed;
    private readonly Lock _gate = new();
    private volatile string _lineage = "";
    private string _saved = "";

    /// <summary>Reads the bookmark, if there is one.</summary>
    /// <param name="files">The member's disk.</param>
    /// <param name="folder">The member's folder.</param>
    /// <param name="place">The value of --archive.</param>
    /// <param name="isNewLog">Whether the member's log has just been created, so that a lineage in the file is not its own.</param>
    /// <param name="closed">Cancelled before the member releases its directory.</param>
    /// <exception cref="IOException">The file is corrupt.</exception>
    public ArchiveBookmark(IFileSystem files, string folder, string place, bool isNewLog, CancellationToken closed)
    {
        _closed = closed;
        _openFolder = () => new DirectoryArchiveTarget(files, folder, "new");
        _location = Path.TrimEndingDirectorySeparator(place);
        using DirectoryArchiveTarget member = _openFolder();
        if (member.Read(FileName) is not { Length: > 0 } bytes)
            return;

        string content = Encoding.UTF8.GetString(bytes);
        if (content.Split('\n', 3) is not [var lineage, var root, var seen]
            || !(IsWithoutChecksum(root) || content == Format(lineage, root.TrimEnd(), seen)))
        {
            throw new IOException(
                $"{Path.Combine(folder, FileName)} is corrupt: its checksum does not match. It holds no keys. Delete the file and start the member "
                + "again: it then finds its lineage in the archive, or begins a new one");
        }

        (_lineage, IsOverruled) = ParseMarked(isNewLog ? "" : lineage);
        PreviousLocation = seen.Length > 0 && seen != _location ? seen : null;
        Root = seen == _location && Enum.TryParse(root, out ArchiveRoot kind) ? kind : ArchiveRoot.Missing;
    }

    /// <summary>The lineage of this member's log; null until it has seen a state of it in the archive, or has inherited it.</summary>
    public TimelineName? Lineage => TimelineName.TryParse(_lineage.Split(' ')[0], out TimelineName id) ? id : null;

    /// <summary>The tags (<see cref="Branches"/>) of a restore whose lineage has no full state yet.</summary>
    public IEnumerable<string> Records => _lineage.Split(' ').Skip(1);

    /// <summary>The value of --archive at the last start, if it was another.</summary>
    public string? PreviousLocation { get; }

    /// <summary>The state of the archive's root when the member last saw it.</summary>
    public ArchiveRoot Root { get; private set; }

    /// <summary>See <see cref="Overrule"/>.</summary>
    public bool IsOverruled { get; private set; }

    /// <summary>The lineage, with a prefix if it is overruled. This is the file's first line, and the input of <see cref="Inherit"/>.</summary>
    public string MarkedLineage => $"{(IsOverruled ? OverruledMark : null)}{_lineage}";

    public void Save(ArchiveRoot root)
    {
        lock (_gate)
        {
            Root = root;
            Save();
        }
    }

    public void Save(TimelineName lineage)
    {
        lock (_gate)
        {
            (_lineage, IsOverruled) = (lineage.ToString(), false);
            Save();
        }
    }

    /// <summary>
    /// Inherits the lineage of a snapshot's sender, unless this member knows its own. A log that begins at the snapshot has nothing
    /// to compare with the archive yet, so this member would begin a second lineage if it became the leader.
    /// </summary>
    public void Inherit(string markedLineage)
    {
        (string lineage, bool isOverruled) = ParseMarked(markedLineage);
        lock (_gate)
        {
            if (_lineage.Length > 0 || lineage.Length == 0)
                return;

            (IsOverruled, _lineage) = (isOverruled, lineage);
            try
            {
                Save();
            }
            catch (IOException)
            {
                // This must not fail the snapshot. The archive's thread saves the file again, and reports the error.
            }
        }
    }

    /// <summary>
    /// Records that an operator has chosen this member's data, which begins a new lineage. Until that has a full state, the archive
    /// does not count as evidence against the data.
    /// </summary>
    /// <param name="lineage">The new lineage; null to let its first leader name it.</param>
    /// <param name="records">Its tags.</param>
    public void Overrule(TimelineName? lineage, IEnumerable<string> records)
    {
        lock (_gate)
        {
            (_lineage, IsOverruled) = (string.Join(' ', records.Prepend($"{lineage}")), true);
            Save();
        }
    }

    private static (string Lineage, bool IsOverruled) ParseMarked(string text) => (text.TrimStart(OverruledMark), text.StartsWith(OverruledMark));

    /// <summary>Whether the root's line has the format of releases up to 0.3.0, which wrote no checksum.</summary>
    private static bool IsWithoutChecksum(string rootLine) => Enum.GetNames<ArchiveRoot>().Contains(rootLine);

    private static string Format(string lineage, string root, string place) =>
        $"{lineage}\n{root}{WhitespaceChecksum.Of($"{lineage}\n{root}\n{place}")}\n{place}";

    private void Save()
    {
        _closed.ThrowIfCancellationRequested();
        string content = Format(MarkedLineage, $"{Root}", _location);
        if (content == _saved)
            return;

        try
        {
            using DirectoryArchiveTarget member = _openFolder();
            member.Write(FileName, Encoding.UTF8.GetBytes(content));
            _saved = content;
        }
        catch (FileSystemException e) when (e.Error == FileSystemError.NoSpace)
        {
            // A member with a full disk must still be backed up. The next call tries again.
        }
    }
}
