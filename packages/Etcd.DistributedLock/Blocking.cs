namespace Etcd.DistributedLock;

/// <summary>
/// Blocks on asynchronous work for the library's synchronous methods. gRPC needs the thread pool to complete a call, and the pool replaces
/// blocked threads at only about four per second. So each blocked pool thread raises the pool's minimum by one while it waits.
/// </summary>
internal static class Blocking
{
    // Bounds the memory for stacks. Beyond it, the pool grows at its own pace.
    private const int ExtraThreadsMax = 1024;

    private static readonly Lock Gate = new();
    private static int _blocked;
    private static int _applicationMinimum;
    private static int _lastMinimum;

    public static T Wait<T>(Task<T> task)
    {
        Wait((Task)task);
        return task.Result;
    }

    public static void Wait(Task task)
    {
        bool blocksPool = !task.IsCompleted && Thread.CurrentThread.IsThreadPoolThread;
        if (blocksPool)
            AddBlocked(1);
        try
        {
            task.GetAwaiter().GetResult();
        }
        finally
        {
            if (blocksPool)
                AddBlocked(-1);
        }
    }

    private static void AddBlocked(int change)
    {
        lock (Gate)
        {
            ThreadPool.GetMinThreads(out int minimum, out int completionPorts);
            // The application may set its own minimum at any time.
            if (minimum != _lastMinimum)
                _applicationMinimum = minimum;
            _blocked += change;
            int wanted = _applicationMinimum + Math.Min(_blocked, ExtraThreadsMax);
            _lastMinimum = ThreadPool.SetMinThreads(wanted, completionPorts) ? wanted : minimum;
        }
    }
}
