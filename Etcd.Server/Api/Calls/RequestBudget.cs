using Etcd.Server.Primitives;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// Limits the memory of long requests. Many clients may send them slowly at the same time, or never finish. While memory is scarce
/// (<see cref="MemoryLoad"/>) the limit is low, and requests already in progress are refused as they grow. Short requests are not counted.
/// Thread-safe.
/// </summary>
/// <param name="bytesMax">The limit while memory is scarce; otherwise it is higher. A single request may exceed it if there is no other.</param>
internal sealed class RequestBudget(long bytesMax)
{
    // With plenty of memory, the limit is a quarter of it, and a request exists twice while it is read. It also holds between memory checks.
    private const int Share = 4;

    private long _taken;

    /// <summary>Requests up to this size are always allowed.</summary>
    public static int ShortBytes => MemoryBudget.UncountedMessageBytes;

    /// <summary>Bytes reserved now.</summary>
    public long Taken => Volatile.Read(ref _taken);

    /// <summary>Reserves more memory for a growing request, if available.</summary>
    /// <param name="held">Bytes already reserved for it.</param>
    /// <param name="bytes">Bytes it needs in total.</param>
    public bool TryGrow(long held, long bytes)
    {
        HeapHeadroom.Keep();
        long others = Interlocked.Add(ref _taken, bytes - held) - bytes;
        if (others > 0 && others + bytes > (MemoryLoad.IsScarce ? bytesMax : Share * bytesMax))
        {
            GiveBack(bytes - held);
            return false;
        }

        return true;
    }

    /// <summary>Releases the memory of a request that has ended.</summary>
    public void GiveBack(long held) => Interlocked.Add(ref _taken, -held);
}
