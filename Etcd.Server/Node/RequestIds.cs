using Etcd.Server.Primitives;

namespace Etcd.Server.Node;

/// <summary>
/// Generates ids for requests and leases that no other member, and no earlier run of this one, uses: two bytes of the member's
/// id, five of the start time in milliseconds, and a counter that carries into them (etcd's idutil). Thread-safe.
/// </summary>
/// <param name="member">This member.</param>
/// <param name="startedAt">This start's time: keeps the ids distinct from those of the last run.</param>
internal sealed class RequestIds(MemberId member, DateTimeOffset startedAt)
{
    private const int SuffixBits = 48;
    private const ulong SuffixMask = (1UL << SuffixBits) - 1;
    private readonly ulong _prefix = (member.Value & 0xFFFF) << SuffixBits;
    private ulong _suffix = ((ulong)startedAt.ToUnixTimeMilliseconds() & 0xFF_FFFF_FFFF) << 8;

    /// <summary>The next id; never zero.</summary>
    public ulong Next() => _prefix | (Interlocked.Increment(ref _suffix) & SuffixMask);

    /// <summary>The next id for a lease: positive, because clients read it as a signed number.</summary>
    public LeaseId NextLease() => new((long)(Next() & long.MaxValue));
}
