using Etcd.Server.Commands;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.Restore;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Archive.Reading;

/// <summary>A state of a timeline to which the log after it is applied, beside a snapshot's file. Disposing deletes it.</summary>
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
    /// <param name="target">The archive.</param>
    /// <param name="timeline">The timeline.</param>
    /// <param name="state">The state.</param>
    /// <param name="files">The file system for the snapshot.</param>
    /// <param name="path">The full path of the snapshot, which need not exist.</param>
    /// <param name="clock">The clock.</param>
    /// <param name="run">Runs work in the background.</param>
    /// <param name="cancellation">Takes effect between two objects of the archive.</param>
    /// <exception cref="IOException">The archive cannot be read, or the disk is full.</exception>
    /// <exception cref="InvalidDataException">The archive is damaged.</exception>
    public TimelineReplay(
        IArchiveTarget target, Timeline timeline, StateName state, IFileSystem files, string path, TimeProvider clock, Action<Action> run,
        CancellationToken cancellation)
    {
        _files = files;
        _path = path;
        _scratch = new ScratchState(files, path, replaces: true, clock);
        _entries = new TimelineLog(target, timeline, run, cancellation).After(state.Index).GetEnumerator();
        _mark = new CheckpointMark(state.Index, default);
        try
        {
            Load(target, timeline.Name, state, cancellation);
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

    /// <summary>The entry that is applied next; null at the end of the log.</summary>
    public Entry? Next => _next ??= Read();

    /// <summary>
    /// When a restore into the running cluster followed what is applied; null if none is known to. It ends the timeline, because the restored state is not
    /// in the log.
    /// </summary>
    public long? RestoredAt { get; private set; }

    /// <summary>Applies the next entry.</summary>
    /// <returns>Whether there was one.</returns>
    public bool Step()
    {
        if (Next is not { } entry)
            return false;

        _next = null;
        _scratch.Apply(entry);
        _mark = new CheckpointMark(entry.Index, entry.Term);
        if (entry.Index.Value % EntriesAtOnce == 0)
            _scratch.Publish(entry.Index);

        return true;
    }

    /// <summary>Applies the log until something is reached, or to its end.</summary>
    /// <param name="isReached">Tells whether it is, before each entry.</param>
    public void RunUntil(Func<bool> isReached)
    {
        while (!isReached() && Step())
        {
        }

        _scratch.Publish(_mark.Index);
    }

    /// <summary>Keeps the state as it is now, to save it later.</summary>
    public StateExport Keep()
    {
        _scratch.Publish(_mark.Index);
        return _scratch.Keep(_mark);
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
        if (RestoredAt is not null || !_entries.MoveNext())
            return null;

        Entry entry = _entries.Current;
        if (entry.Type != EntryType.Normal || !CommandFields.IsSwitch(CommandReader.PeekField(entry.Data.Span)))
            return entry;

        RestoredAt = CommandReader.Read(entry.Data).Second;
        return null;
    }

    private void Load(IArchiveTarget target, TimelineName timeline, StateName name, CancellationToken cancellation)
    {
        Timeline.RequireKnown(target, timeline);
        var state = StateDescription.Read(target, timeline, name);
        string database = _path + DatabaseExtension;
        try
        {
            using var file = new DataFileStream(_files.Open(database, FileOpenMode.CreateOrTruncate));
            for (int part = 0; part < state.Parts; part++)
            {
                cancellation.ThrowIfCancellationRequested();
                string partName = StateDescription.PartName(timeline, name, part);
                Gzip.Decompress(partName, target.Read(partName) ?? throw new InvalidDataException($"{partName} is missing in the archive"), file);
            }

            if (file.Length != state.Bytes)
                throw new InvalidDataException($"{timeline.States}{name} is damaged: it has {file.Length} bytes instead of {state.Bytes}");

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
