using Etcd.Client;
using Etcd.DistributedLock;
using Medallion.Threading;

namespace Etcd.LockWorker;

/// <summary>The scenarios of StarvationTests. They exhaust the thread pool, so each needs its own process.</summary>
internal static class Starvation
{
    /// <summary>Holds two locks and blocks the pool for good. Returns once both have run their callbacks, which block too.</summary>
    public static void LoseLocks(string url)
    {
        var locks = new EtcdLocks(new EtcdClient(url), new EtcdLocksOptions { TimeToLive = TimeSpan.FromSeconds(2) });
        var signalled = new CountdownEvent(2);
        var never = new ManualResetEventSlim();
        foreach (string name in new[] { "a", "b" })
        {
            locks.AcquireAsync(name).AsTask().Result.LostToken.Register(() =>
            {
                signalled.Signal();
                never.Wait();
            });
        }

        for (int i = 0; i < 5000; i++)
            _ = Task.Run(never.Wait);
        signalled.Wait();
        Console.WriteLine("lost");
    }

    /// <summary>Acquires and releases locks synchronously, all at once, on pool threads.</summary>
    public static void AcquireSynchronously(string url, int count)
    {
        var provider = new EtcdDistributedSynchronizationProvider(new EtcdLocks(new EtcdClient(url)));
        ThreadPool.GetMinThreads(out int before, out _);
        Task.WaitAll(Enumerable.Range(0, count).Select(i => Task.Run(() => provider.AcquireLock($"job{i}").Dispose())));
        ThreadPool.GetMinThreads(out int after, out _);
        Console.WriteLine($"minimum changed by {after - before}");
    }
}
