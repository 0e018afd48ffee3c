using Etcd.Server.Apply;
using Etcd.Server.Hosting;
using Etcd.Server.Lease;
using Etcd.Server.Membership;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.Utl.DataDirectories;

namespace Etcd.Utl.Defragmentation;

/// <summary>Defragments this server's data directory: it does in the stopped member what <c>etcdctl defrag</c> does in a running one.</summary>
internal static class StoreDefragmentation
{
    /// <summary>Finishes a compaction that was under way, and copies the files that have dead data.</summary>
    /// <returns>The size of the store before and after.</returns>
    /// <exception cref="IOException">The store is corrupt, or the disk is full. The store is as it was.</exception>
    public static (long Before, long After) Run(StoppedDataDirectory folder)
    {
        using var store = StoreFolder.Open(folder.Files, folder.Folders.Store);
        if (store.Owner is not { } owner)
            return (0, 0);

        store.Begin(owner.ClusterId, owner.Member);
        var history = new MvccStore(store, budget: ProcessHeap.Budget);
        var state = new StateMachine(history, new LeaseManager(TimeProvider.System), new ClusterState(owner.ClusterId), learnersMax: int.MaxValue);
        state.Load(store);
        long before = store.FileBytes;
        Task done = state.DefragmentAsync();
        while (!done.IsCompleted || state.NeedsMaintenance)
        {
            state.Maintain();
            history.RunDiskOnce();
        }

        done.GetAwaiter().GetResult();
        return (before, store.FileBytes);
    }
}
