using System.Text;
using Etcd.Server.Io;

namespace Etcd.Server.Archive.Writing;

/// <summary>
/// What a member remembers of its archive, in the file <c>member/archive</c>: its lineage, and the place whose root it has seen. The first
/// links timelines across a gap, which the log cannot prove. The second tells a root that has vanished from one that never existed.
/// </summary>
internal sealed class ArchiveBookmark
{
    private const string FileName = "archive";

    private readonly FolderTarget _folder;
    private readonly string _place;
    private volatile string _lineage = "";
    private string _saved = "";

    /// <summary>Reads the bookmark, if there is one.</summary>
    /// <param name="files">The member's disk.</param>
    /// <param name="folder">The member's folder.</param>
    /// <param name="place">The value of --archive.</param>
    /// <param name="isNewLog">Whether the member's log has just been created, so that a lineage in the file is not its own.</param>
    public ArchiveBookmark(IFileSystem files, string folder, string place, bool isNewLog)
    {
        _folder = new FolderTarget(files, folder, "new");
        _place = Path.TrimEndingDirectorySeparator(place);
        if (_folder.Read(FileName) is not { } content || Encoding.UTF8.GetString(content).Split('\n', 2) is not [var lineage, var seen])
            return;

        _lineage = isNewLog ? "" : lineage;
        HasSeenRoot = seen == _place;
    }

    /// <summary>The lineage of this member's log; null until it has seen a state of it in the archive. Any thread.</summary>
    public TimelineName? Lineage => TimelineName.TryParse(_lineage, out TimelineName id) ? id : null;

    public bool HasSeenRoot { get; private set; }

    /// <summary>Notes that the root exists, and the lineage.</summary>
    public void Save(TimelineName? lineage)
    {
        HasSeenRoot = true;
        _lineage = lineage?.ToString() ?? "";
        string content = _lineage + "\n" + _place;
        if (content == _saved)
            return;

        try
        {
            _folder.Write(FileName, Encoding.UTF8.GetBytes(content));
            _saved = content;
        }
        catch (FileSystemException e) when (e.Error == FileSystemError.NoSpace)
        {
            // A member with a full disk must still be backed up. The next call tries again.
        }
    }
}
