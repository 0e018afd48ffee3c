using System.Globalization;
using System.Text;
using Etcd.Server.Io;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Storage.Damage;

/// <summary>
/// A marker file that tells the next start about lost records. It is kept until the file that held those records is deleted.
/// Any thread, apart from <see cref="Read"/>.
/// </summary>
internal sealed class DamageNote(FolderFiles files)
{
    private const int BytesMax = 4096;

    private readonly Lock _gate = new();
    private ulong? _damagedFile;
    private bool _isDamagedFileGone;
    private bool _mayForget;

    /// <summary>Lost records that an earlier run of the member found and that are still lost; usually null.</summary>
    public StoreDamage? Known { get; private set; }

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
        if (!files.Exists(StoreFormat.DamageNote))
            return;

        byte[] bytes = new byte[BytesMax];
        using (IDataFile file = files.Open(StoreFormat.DamageNote, FileOpenMode.Read))
            bytes = bytes[..file.ReadAt(bytes, 0)];

        string[] words = Encoding.UTF8.GetString(bytes).Split(' ', 3);
        if (words.Length == 3 && StoreFormat.TryParseName(words[0], out ulong id)
            && long.TryParse(words[1], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long offset))
        {
            _damagedFile = id;
            // Nothing is copied while records are lost, so a file that is gone was deleted together with its state.
            WasRepaired = !named.Contains(id);
            _isDamagedFileGone = !existing.Contains(id);
            if (!WasRepaired)
                Known = new StoreDamage(files.PathOf(words[0]), offset < 0 ? null : offset, words[2], IsLost: true);
        }
        else
        {
            // The note was never finished.
            files.TryDelete(StoreFormat.DamageNote);
        }
    }

    /// <summary>Writes the note, if the disk allows it and there is none about an earlier loss.</summary>
    /// <param name="damage">What is lost.</param>
    public void Write(StoreDamage damage)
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
            if (_isDamagedFileGone || isWhole)
                Delete();
        }
    }

    /// <summary>A segment file was deleted.</summary>
    public void OnDeleted(ulong file)
    {
        lock (_gate)
        {
            if (_damagedFile != file)
                return;

            _isDamagedFileGone = true;
            if (_mayForget)
                Delete();
        }
    }

    private void Note(StoreDamage damage)
    {
        bool isNoted = _damagedFile is not null && !_isDamagedFileGone;
        if (isNoted || !StoreFormat.TryParseName(Path.GetFileName(damage.File), out ulong id))
            return;

        string text = string.Create(
            CultureInfo.InvariantCulture, $"{Path.GetFileName(damage.File)} {damage.Offset ?? -1} {damage.Reason}");
        try
        {
            using IDataFile file = files.Open(StoreFormat.DamageNote, FileOpenMode.CreateOrTruncate);
            file.WriteAt(Encoding.UTF8.GetBytes(text), 0);
            files.FullSync(file);
            files.SyncNames();
            _damagedFile = id;
            // If the file is missing, each start that needs it will notice.
            _isDamagedFileGone = !files.Exists(StoreFormat.FileName(id));
            _mayForget = false;
        }
        catch (FileSystemException)
        {
            // The corruption will be found again.
        }
    }

    private void Delete()
    {
        if (_damagedFile is not null && files.TryDelete(StoreFormat.DamageNote))
            _damagedFile = null;
    }
}
