using Etcd.Server.Primitives;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// Limits the open calls of one gRPC method to what fits into memory. Each method has its own limit, so that watches or waiting locks
/// cannot keep out the calls that would end them. Thread-safe.
/// </summary>
/// <param name="path">The method's path.</param>
internal sealed class OpenCalls(string path)
{
    private const int MaxWhileExhausted = 16;

    // A refused keep-alive may cost a lease.
    private readonly bool _yields = path != "/etcdserverpb.Lease/LeaseKeepAlive";
    private int _count;

    /// <summary>Whether the call that has just entered must be refused.</summary>
    public bool AreTooMany => Volatile.Read(ref _count) > (_yields && MemoryLoad.IsExhausted ? MaxWhileExhausted : MemoryBudget.CallsPerMethod);

    public void Enter() => Interlocked.Increment(ref _count);

    public void Leave() => Interlocked.Decrement(ref _count);
}
