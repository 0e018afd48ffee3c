using System.Runtime.CompilerServices;
using Etcd.Server.Primitives;

[assembly: Xunit.v3.Parallelization(Mode = Xunit.Sdk.ParallelMode.None)]

namespace Etcd.VirtualTime.Tests.Engine;

/// <summary>
/// Lets this process's thread pool run one item at a time. The SDK, Polly and .NET's channels all continue on the pool, so no synchronization
/// context could order them. With one thread, the pool's own queues do, and empty queues mean that everything waits for time.
/// </summary>
internal static class SerialPool
{
    // The second thread is parked here. It takes over while the first one blocks.
    private static readonly SemaphoreSlim Spare = new(0);

    public static bool IsBlocked { get; private set; }

    [ModuleInitializer]
    internal static void Limit()
    {
        if (!ThreadPool.SetMinThreads(2, 1) || !ThreadPool.SetMaxThreads(2, 1))
            throw new InvalidOperationException("The thread pool cannot be limited. Is its size set in the environment?");
        ThreadPool.UnsafeQueueUserWorkItem(static _ => Spare.Wait(), null);
        LongRunningWork.Options = TaskCreationOptions.DenyChildAttach;
    }

    /// <summary>Blocks this thread until the task has completed. Any other way of blocking stops the world.</summary>
    public static void Block(Task task)
    {
        Assert.True(Thread.CurrentThread.IsThreadPoolThread && !IsBlocked, "Only one pool thread may block at a time.");
        var resumed = new SemaphoreSlim(0);
        IsBlocked = true;
        _ = task.ContinueWith(
            _ =>
            {
                IsBlocked = false;
                resumed.Release();
                Spare.Wait();
            },
            TaskScheduler.Default);
        Spare.Release();
        resumed.Wait();
    }
}
