using System.Globalization;
using System.Text;
using Etcd.Server.Io;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Storage.Corruption;

/// <summary>
/// A marker file that tells the next start about lost records. It is kept until the file that held those records is deleted.
/// Any thread, apart from <see cref="Read"/>.
/// </summary>
internal sealed class CorruptionMarker(DirectoryFiles files)
{
    private const int BytesMax = 4096;

    private readonly Lock _gate = new();
    private ulong? _corruptFile;
    private bool _isCorruptFileGone;
    private bool _mayForget;

    /// <summary>Lost records that an earlier run of the member found and that are still lost; usually null.</summary>
    public StoreCorruption? Known { get; private set; }

    /// <summary>
    /// Whether an earlier run of the member replaced the whole state because records were lost, but did not finish the follow-up work
    /// (<see cref="Forget"/>).
    /// </summary>
    public bool WasRepaired { get; private set; }

    /// <summary>Reads the note at the start. Nothing else may use this object yet.</summary>
    /// <param name="named">The files that the manifest names.</param>
    /// <param name="existing">Those of them that exist.</param>
    public void Read(HashSet<ulong> named, HashSet<ulong> existing)
    {
        if (!files.Exists(StoreFormat.CorruptionMarker))
            return;

        byte[] bytes = new byte[BytesMax];
        using (IDataFile file = files.Open(StoreFormat.CorruptionMarker, FileOpenMode.Read))
            bytes = bytes[..file.ReadAt(bytes, 0)];

        string[] words = Encoding.UTF8.GetString(bytes).Split(' ', 3);
        if (words.Length == 3 && StoreFormat.TryParseName(words[0], out ulong id)
            && long.TryParse(words[1], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long offset))
        {
            _corruptFile = id;
            // Nothing is copied while records are lost, so a file that is gone was deleted together with its state.
            WasRepaired = !named.Contains(id);
            _isCorruptFileGone = !existing.Contains(id);
            if (!WasRepaired)
                Known = new StoreCorruption(files.PathOf(words[0]), offset < 0 ? null : offset, words[2], IsLost: true);
        }
        else
        {
            // The note was never finished.
            files.TryDelete(StoreFormat.CorruptionMarker);
        }
    }

    /// <summary>Writes the note, if the disk allows it and there is none about an earlier loss.</summary>
    /// <param name="damage">What is lost.</param>
    public void Write(StoreCorruption damage)
    {
        ArgumentNullException.ThrowIfNull(damage);
        lock (_gate)
            Note(damage);
    }

    /// <summary>
    /// Call when lost records need no more work. The note itself stays until their file is deleted, because a crash before that brings the
    /// corrupt state back.
    /// </summary>
    /// <param name="isWhole">Whether the file was verified to be intact, so that the note can be deleted immediately.</param>
    public void Forget(bool isWhole)
    {
        lock (_gate)
        {
            _mayForget = true;
            if (_isCorruptFileGone || isWhole)
                Delete();
        }
    }

    /// <summary>A segment file was deleted.</summary>
    public void OnDeleted(ulong file)
    {
        lock (_gate)
        {
            if (_corruptFile != file)
                return;

            _isCorruptFileGone = true;
            if (_mayForget)
                Delete();
        }
    }

    private void Note(StoreCorruption damage)
    {
        bool isNoted = _corruptFile is not null && !_isCorruptFileGone;
        if (isNoted || !StoreFormat.TryParseName(Path.GetFileName(damage.File), out ulong id))
            return;

        string text = string.Create(
            CultureInfo.InvariantCulture, $"{Path.GetFileName(damage.File)} {damage.Offset ?? -1} {damage.Reason}");
        try
        {
            using IDataFile file = files.Open(StoreFormat.CorruptionMarker, FileOpenMode.CreateOrTruncate);
            file.WriteAt(Encoding.UTF8.GetBytes(text), 0);
            files.FullSync(file);
            files.SyncNames();
            _corruptFile = id;
            // If the file is missing, each start that needs it will notice.
            _isCorruptFileGone = !files.Exists(StoreFormat.FileName(id));
            _mayForget = false;
        }
        catch (FileSystemException)
        {
            // The corruption will be found again.
        }
    }

    private void Delete()
    {
        if (_corruptFile is not null && files.TryDelete(StoreFormat.CorruptionMarker))
            _corruptFile = null;
    }
}
