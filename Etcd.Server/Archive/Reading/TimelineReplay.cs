using Etcd.Server.Commands;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Archive.Reading;

/// <summary>
/// Loads a full state of a timeline and applies the subsequent log to it. It works in temporary files next to the snapshot's
/// path, which disposing deletes.
/// </summary>
internal sealed class TimelineReplay : IDisposable
{
    private const int EntriesAtOnce = 1024;
    private const string DatabaseExtension = ".part.db";

    private readonly IFileSystem _files;
    private readonly string _path;
    private readonly ScratchState _scratch;
    private readonly IEnumerator<Entry> _entries;
    private CheckpointMark _mark;
    private Entry? _next;

    /// <summary>Loads a state.</summary>
    /// <param name="context">The archive and the disk.</param>
    /// <param name="timeline">The timeline.</param>
    /// <param name="state">The state.</param>
    /// <param name="path">The full path of the snapshot, which need not exist.</param>
    /// <exception cref="IOException">The archive cannot be read, or the disk is full.</exception>
    /// <exception cref="InvalidDataException">The archive is corrupt.</exception>
    public TimelineReplay(ArchiveReadContext context, Timeline timeline, FullStateName state, string path)
    {
        _files = context.Files;
        _path = path;
        _scratch = new ScratchState(_files, path, replaces: true, context.Clock);
        _entries = new TimelineLogReader(context, timeline).After(state.Index).GetEnumerator();
        _mark = new CheckpointMark(state.Index, default);
        try
        {
            Load(context, timeline, state);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public MvccStore Store => _scratch.Store;

    /// <summary>The last entry in the state.</summary>
    public LogIndex Index => _mark.Index;

    /// <summary>The entry that is applied next; null at the end of the log, and at <see cref="Corruption"/>.</summary>
    public Entry? Next => _next ??= Read();

    /// <summary>
    /// The time of the live restore that follows the applied entries; null if the replay has not reached one. A live restore ends
    /// the timeline, because the restored state is not in the log.
    /// </summary>
    public long? RestoredAt { get; private set; }

    /// <summary>Why the log cannot be read beyond <see cref="Index"/>; null unless <see cref="Next"/> has met corruption.</summary>
    public string? Corruption { get; private set; }

    /// <summary>Applies the next entry.</summary>
    /// <returns>False if there is no next entry.</returns>
    public bool Step()
    {
        if (Next is not { } entry)
            return false;

        _next = null;
        _scratch.State.Replay(entry);
        _mark = new CheckpointMark(entry.Index, entry.Term);
        if (entry.Index.Value % EntriesAtOnce == 0)
            _scratch.Publish(entry.Index);

        return true;
    }

    /// <summary>Applies the log until a condition holds or the log ends.</summary>
    /// <param name="isReached">The condition, which is evaluated before each entry.</param>
    public void RunUntil(Func<bool> isReached)
    {
        while (!isReached() && Step())
        {
        }

        _scratch.Publish(_mark.Index);
    }

    /// <summary>Captures the current state, so that it can be saved later.</summary>
    public StateExport Capture()
    {
        _scratch.Publish(_mark.Index);
        return _scratch.Capture(_mark);
    }

    /// <summary>Saves a state as the snapshot.</summary>
    public void Save(StateExport state) => _scratch.Save(state);

    /// <inheritdoc/>
    public void Dispose()
    {
        _entries.Dispose();
        _scratch.Dispose();
    }

    private Entry? Read()
    {
        try
        {
            if (RestoredAt is not null || !_entries.MoveNext())
                return null;

            if (!_entries.Current.IsSwitch())
                return _entries.Current;

            RestoredAt = _entries.Current.Second();
        }
        catch (InvalidDataException e)
        {
            Corruption = e.Message;
        }

        return null;
    }

    private void Load(ArchiveReadContext context, Timeline timeline, FullStateName name)
    {
        string database = _path + DatabaseExtension;
        try
        {
            using var file = new DataFileStream(_files.Open(database, FileOpenMode.CreateOrTruncate));
            FullStateReader.CopyTo(file, context, timeline, name);
            _scratch.State.Install(file, name.Index, default);
            _scratch.Maintain();
        }
        finally
        {
            if (_files.FileExists(database))
                _files.DeleteFile(database);
        }
    }
}
