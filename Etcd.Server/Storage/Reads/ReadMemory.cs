using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;

namespace Etcd.Server.Storage.Reads;

/// <summary>
/// The memory of one read while it executes. Many threads read at once, and a response is counted only when it is complete. A read that runs alone
/// is never refused.
/// </summary>
internal struct ReadMemory
{
    private static long s_total;

    private long _held;

    /// <summary>Reserves memory before it is allocated.</summary>
    /// <param name="bytes">What the read needs in all.</param>
    /// <param name="workingBytesMax">See <see cref="RangeResult.WorkingBytesMax"/>. Concurrent reads share half of it.</param>
    /// <exception cref="EtcdErrorException">Too many requests.</exception>
    public void Reserve(long bytes, long workingBytesMax)
    {
        if (workingBytesMax == long.MaxValue || bytes <= _held + MemoryBudget.ThreadBytes)
            return;

        HeapHeadroom.Keep();
        long total = Interlocked.Add(ref s_total, bytes - _held);
        _held = bytes;
        if (total > bytes && total > workingBytesMax / 2)
        {
            // Throwing is slow, and the other reads must not fail meanwhile.
            Release();
            throw EtcdErrors.TooManyRequests.ToException();
        }
    }

    public void Release()
    {
        if (_held > 0)
            Interlocked.Add(ref s_total, -_held);

        _held = 0;
    }
}
