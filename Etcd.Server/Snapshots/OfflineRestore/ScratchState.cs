using Etcd.Server.Apply;
using Etcd.Server.Hosting;
using Etcd.Server.Io;
using Etcd.Server.Lease;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Snapshots.OfflineRestore;

/// <summary>
/// A temporary state that is built in order to be saved as a snapshot. It may be larger than memory, so it is kept in a store
/// next to the snapshot's file. Disposing deletes that store. One thread.
/// </summary>
internal sealed class ScratchState : IDisposable
{
    private const string Extension = ".part.d";
    private const long EntriesInMemoryMax = 10_000_000;

    private readonly IFileSystem _files;
    private readonly string _folder;
    private readonly DatabaseFile _file;
    private readonly StoreFolder _store;

    /// <summary>Creates an empty state.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="file">The full path of the snapshot.</param>
    /// <param name="replaces">Whether an existing snapshot may be replaced.</param>
    /// <param name="clock">The clock.</param>
    /// <exception cref="IOException">The snapshot exists and must not be replaced, or another process is writing it.</exception>
    public ScratchState(IFileSystem files, string file, bool replaces, TimeProvider clock)
    {
        _files = files;
        _folder = file + Extension;
        files.CreateDirectoryDurably(Path.GetDirectoryName(file)!);
        _file = DatabaseFile.Begin(files, file, replaces);
        try
        {
            files.DeleteTree(_folder);
            _store = StoreFolder.Open(files, _folder, syncs: false);
        }
        catch
        {
            _file.Dispose();
            throw;
        }

        _store.Begin(clusterId: 0, MemberId.None);
        Store = new MvccStore(_store, budget: ProcessHeap.Budget);
        State = new StateMachine(Store, new LeaseManager(clock), new ClusterState(clusterId: 0), learnersMax: int.MaxValue)
        {
            Awaiting = static _ => null,
            // The store is temporary, so checkpoints only serve to move data out of memory.
            Checkpoints = new CheckpointOptions { Entries = EntriesInMemoryMax, Bytes = Store.Budget.QueueBytes },
        };
    }

    public MvccStore Store { get; }

    public StateMachine State { get; }

    /// <summary>Makes all applied entries visible, and does the maintenance that is due.</summary>
    /// <param name="applied">The last entry.</param>
    public void Publish(LogIndex applied)
    {
        State.Publish(applied);
        Maintain();
    }

    /// <inheritdoc cref="StateMachine.MaintainInline"/>
    public void Maintain() => State.MaintainInline();

    /// <summary>Captures the current state, so that it can be saved later. Its lease TTLs are reset.</summary>
    /// <param name="end">The last entry in it.</param>
    public StateExport Capture(CheckpointMark end) => State.Export(end.Index, end.Term).WithLeaseTtlsReset();

    /// <summary>Saves a state as a snapshot.</summary>
    /// <param name="state">The state.</param>
    public void Save(StateExport state) => _file.Write(state.Chunks(), withHash: true);

    /// <summary>Saves the state as it is now as a snapshot.</summary>
    /// <param name="end">The last entry in it.</param>
    public void Save(CheckpointMark end)
    {
        using StateExport state = Capture(end);
        Save(state);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _store.Dispose();
        _files.DeleteTree(_folder);
        _file.Dispose();
    }
}
