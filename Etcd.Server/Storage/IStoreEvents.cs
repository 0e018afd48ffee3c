using Etcd.Server.Storage.Corruption;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Storage;

/// <summary>Callbacks from a store to its member. Each must return soon.</summary>
internal interface IStoreEvents
{
    static IStoreEvents None { get; } = new Silence();

    /// <summary><see cref="MvccStore.RunDiskOnce"/> has work to do. Called on the writer thread.</summary>
    void OnDiskWork()
    {
    }

    /// <summary>A checkpoint is about to become durable. Called on the thread of <see cref="MvccStore.RunDiskOnce"/>, which may block here.</summary>
    void BeforeCheckpoint()
    {
    }

    /// <summary>A checkpoint is durable. Called on the thread of <see cref="MvccStore.RunDiskOnce"/>, which may block here.</summary>
    /// <param name="mark">The checkpoint's position in the raft log.</param>
    void OnCheckpoint(CheckpointMark mark)
    {
    }

    /// <summary>
    /// A pinned history was released. Deleted files that it held take up space until <see cref="MvccStore.RunOnce"/> closes them; without
    /// this call that might take days. Any thread.
    /// </summary>
    void OnHistoryReleased()
    {
    }

    /// <summary>Reports corruption on disk, once per location. Any thread; a reader is waiting.</summary>
    /// <param name="damage">What and where.</param>
    void OnCorruption(StoreCorruption damage)
    {
    }

    private sealed class Silence : IStoreEvents;
}
