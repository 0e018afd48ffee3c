using System.Collections.Concurrent;

namespace Etcd.Server.Node.Requests;

/// <summary>
/// Requests waiting for their command to be applied, by request id. Ids are sequential, so a ring indexed by the id's low bits
/// holds nearly all of them without locks or allocations; a request whose slot is still taken by one from an earlier
/// round goes into a dictionary. Thread-safe: any thread adds, the apply thread takes, the sweep
/// takes timed-out requests; the thread that takes a request completes it.
/// </summary>
/// <param name="slots">Size of the ring, a power of two.</param>
internal sealed class PendingRequests(int slots = 1 << 16)
{
    private const int PageSlots = 512;

    private readonly Proposal?[] _ring = new Proposal?[slots];
    private readonly ConcurrentDictionary<ulong, Proposal> _overflow = new();

    // For each page of the ring, whether a request may be there. With few requests, a sweep reads a page or two.
    private readonly bool[] _isUsed = new bool[(slots + PageSlots - 1) / PageSlots];

    private long _bytes;

    /// <summary>The total size of the waiting requests, or of the memory that they add to the index.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Approximate number of waiting requests. Scans every slot.</summary>
    public int Count
    {
        get
        {
            int count = _overflow.Count;
            for (int i = 0; i < _ring.Length; i++)
                count += Volatile.Read(ref _ring[i]) is null ? 0 : 1;

            return count;
        }
    }

    public void Add(Proposal proposal)
    {
        Interlocked.Add(ref _bytes, proposal.Weight);
        int slot = Slot(proposal.Id);
        if (Interlocked.CompareExchange(ref _ring[slot], proposal, null) is not null)
        {
            _overflow[proposal.Id] = proposal;
            return;
        }

        // The exchange was a fence: the sweep finds the request, or this finds the flag reset.
        ref bool isUsed = ref _isUsed[slot / PageSlots];
        if (!Volatile.Read(ref isUsed))
            Volatile.Write(ref isUsed, true);
    }

    public bool Contains(ulong id) => Find(id) is not null;

    /// <summary>Finds a waiting request without removing it; null if no request has this ID.</summary>
    public Proposal? Find(ulong id) =>
        Volatile.Read(ref _ring[Slot(id)]) is { } there && there.Id == id ? there : _overflow.GetValueOrDefault(id);

    /// <summary>
    /// Finds the waiting requests that match, oldest first, without removing them. Do not call it concurrently with
    /// <see cref="TakeExpired"/>.
    /// </summary>
    public List<Proposal> FindAll(Func<Proposal, bool> matches)
    {
        List<Proposal> found = [.. _overflow.Values.Where(matches)];
        for (int page = 0; page < _isUsed.Length; page++)
        {
            int end = Volatile.Read(ref _isUsed[page]) ? Math.Min((page + 1) * PageSlots, _ring.Length) : 0;
            for (int i = page * PageSlots; i < end; i++)
            {
                if (Volatile.Read(ref _ring[i]) is { } there && matches(there))
                    found.Add(there);
            }
        }

        found.Sort(static (a, b) => a.Id.CompareTo(b.Id));
        return found;
    }

    public bool TryTake(ulong id, out Proposal proposal)
    {
        ref Proposal? slot = ref _ring[Slot(id)];
        Proposal? there = Volatile.Read(ref slot);
        if (there is not null && there.Id == id
            && ReferenceEquals(Interlocked.CompareExchange(ref slot, null, there), there))
        {
            proposal = Taken(there);
            return true;
        }

        if (!_overflow.TryRemove(id, out proposal!))
            return false;

        Taken(proposal);
        return true;
    }

    /// <summary>Takes all requests whose deadline is before a timestamp. One thread at a time.</summary>
    public void TakeExpired(long before, List<Proposal> into)
    {
        for (int page = 0; page < _isUsed.Length; page++)
        {
            ref bool isUsed = ref _isUsed[page];
            if (Volatile.Read(ref isUsed) && Interlocked.Exchange(ref isUsed, false) && TakeFromPage(page, before, into))
                Volatile.Write(ref isUsed, true);
        }

        TakeFromOverflow(before, into);
    }

    /// <summary>Takes all requests.</summary>
    public void TakeAll(List<Proposal> into)
    {
        // Without the flags: a sweep may just have reset one.
        for (int page = 0; page < _isUsed.Length; page++)
            TakeFromPage(page, long.MaxValue, into);

        TakeFromOverflow(long.MaxValue, into);
    }

    /// <returns>Whether some are left.</returns>
    private bool TakeFromPage(int page, long before, List<Proposal> into)
    {
        bool isLeft = false;
        for (int i = page * PageSlots; i < Math.Min((page + 1) * PageSlots, _ring.Length); i++)
        {
            Proposal? there = Volatile.Read(ref _ring[i]);
            if (there is null)
                continue;

            if (there.Deadline < before && ReferenceEquals(Interlocked.CompareExchange(ref _ring[i], null, there), there))
                into.Add(Taken(there));
            else
                isLeft = true;
        }

        return isLeft;
    }

    private void TakeFromOverflow(long before, List<Proposal> into)
    {
        foreach ((ulong id, Proposal there) in _overflow)
        {
            if (there.Deadline < before && _overflow.TryRemove(id, out _))
                into.Add(Taken(there));
        }
    }

    private Proposal Taken(Proposal proposal)
    {
        Interlocked.Add(ref _bytes, -proposal.Weight);
        return proposal;
    }

    private int Slot(ulong id) => (int)(id & (ulong)(_ring.Length - 1));
}
