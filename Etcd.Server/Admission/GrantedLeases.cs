using Etcd.Server.Primitives;

namespace Etcd.Server.Admission;

/// <summary>
/// The leases that one caller was granted through this member since it started. The replicated state records no owner, so expired and
/// revoked leases are found by checking a few at a time. Thread-safe.
/// </summary>
internal sealed class GrantedLeases
{
    private readonly Lock _gate = new();
    private readonly Queue<LeaseId> _unchecked = new();
    private readonly HashSet<LeaseId> _leases = [];
    private int _count;

    /// <summary>Includes grants in progress.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>Counts a grant in progress, until <see cref="End"/>.</summary>
    /// <returns>The count, including this grant.</returns>
    public int Begin() => Interlocked.Increment(ref _count);

    /// <param name="granted">The lease; none if the grant has failed.</param>
    public void End(LeaseId granted)
    {
        lock (_gate)
        {
            if (!granted.IsNone && _leases.Add(granted))
                _unchecked.Enqueue(granted);
            else
                Interlocked.Decrement(ref _count);
        }
    }

    /// <summary>Checks the next leases, and drops those that no longer exist.</summary>
    public void Sweep(int checksMax, Predicate<LeaseId> exists)
    {
        lock (_gate)
        {
            for (int left = Math.Min(checksMax, _unchecked.Count); left > 0; left--)
            {
                LeaseId lease = _unchecked.Dequeue();
                if (exists(lease))
                    _unchecked.Enqueue(lease);
                else if (_leases.Remove(lease))
                    Interlocked.Decrement(ref _count);
            }

            if (_unchecked.Capacity > 64 + (4 * _unchecked.Count))
            {
                _unchecked.TrimExcess();
                _leases.TrimExcess();
            }
        }
    }
}
