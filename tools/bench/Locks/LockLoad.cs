using System.Diagnostics;
using Etcd.Bench.Load;
using Medallion.Threading;

namespace Etcd.Bench.Locks;

/// <summary>Callers that acquire and release locks without a pause, through the DistributedLock interface.</summary>
/// <param name="Title">The row's title.</param>
/// <param name="Callers">The number of callers, which are spread over the clients.</param>
/// <param name="IsShared">Whether they all want the same lock.</param>
/// <param name="HasOwnSessions">Whether each has a key in the line. Callers that share a session wait in their process, behind one key.</param>
internal sealed record LockLoad(string Title, int Callers, bool IsShared, bool HasOwnSessions = false)
{
    /// <returns>Acquisitions per second, and the longest wait.</returns>
    /// <exception cref="LoadFailedException">Two callers held one lock.</exception>
    public async Task<(double Rate, TimeSpan LongestWait)> MeasureAsync(IReadOnlyList<IDistributedLockProvider> clients, TimeSpan duration, CancellationToken stop)
    {
        string name = $"bench-{Guid.NewGuid():n}";
        int holders = 0;
        long count = 0;
        long started = Stopwatch.GetTimestamp();
        TimeSpan[] waits = await Task.WhenAll(Enumerable.Range(0, Callers).Select(caller => Task.Run(() => RunAsync(caller), stop))).ConfigureAwait(false);
        return (count / duration.TotalSeconds, waits.Max());

        // A wait that outlasts the run still ends, so that starvation shows.
        async Task<TimeSpan> RunAsync(int caller)
        {
            IDistributedLock gate = clients[caller % clients.Count].CreateLock(IsShared ? name : $"{name}-{caller}");
            TimeSpan longest = default;
            while (Stopwatch.GetElapsedTime(started) < duration)
            {
                long asked = Stopwatch.GetTimestamp();
                await using IDistributedSynchronizationHandle held = await gate.AcquireAsync(null, stop).ConfigureAwait(false);
                if (IsShared && Interlocked.Increment(ref holders) != 1)
                    throw new LoadFailedException("two callers held one lock");
                longest = TimeSpan.FromTicks(Math.Max(longest.Ticks, Stopwatch.GetElapsedTime(asked).Ticks));
                if (Stopwatch.GetElapsedTime(started) < duration)
                    Interlocked.Increment(ref count);
                if (IsShared)
                    Interlocked.Decrement(ref holders);
            }

            return longest;
        }
    }
}
