using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting;

/// <summary>
/// Keeps <see cref="MemoryLoad"/> current. Only for a member that has the process to itself: in a test process, it would refuse calls because
/// of other code's garbage.
/// </summary>
internal sealed class HeapMonitor(TimeProvider clock, ILogger log)
{
    private static readonly TimeSpan CollectInterval = TimeSpan.FromSeconds(5);

    private long _collectedAt;

    /// <summary>Call at each tick of the member.</summary>
    public void Tick()
    {
        HeapHeadroom.Keep();
        MemoryLoad.Sample();
        // A member that refuses calls allocates little, so it might never learn that the memory is free again.
        if (MemoryLoad.IsExhausted && clock.GetElapsedTime(_collectedAt) > CollectInterval)
        {
            _collectedAt = clock.GetTimestamp();
            HostingLog.MemoryExhausted(log, MemoryBudget.HeapBytes);
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
        }
    }
}
