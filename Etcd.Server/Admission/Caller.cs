namespace Etcd.Server.Admission;

/// <summary>
/// A user, or an address whose calls name no user: the unit of fair shares. It counts only what goes through this member. The counters are
/// thread-safe; the rest is guarded by the lock of <see cref="AdmissionControl"/>.
/// </summary>
internal sealed class Caller(string name, bool isUser, UserLimits? limits)
{
    private int[] _slots = [];
    private long _writtenBytes;
    private long _refusals;
    private long _reports;
    private long _listBytes;

    public string Name { get; } = name;

    public bool IsUser { get; } = isUser;

    public UserLimits? Limits { get; } = limits;

    public GrantedLeases Leases { get; } = new();

    /// <summary>Whether this idle caller was removed from the table. If so, look it up again.</summary>
    public bool IsForgotten { get; set; }

    public long WrittenBytes => Volatile.Read(ref _writtenBytes);

    public long Refusals => Volatile.Read(ref _refusals);

    /// <summary>The number of calls that exceeded a report-only limit.</summary>
    public long Reports => Volatile.Read(ref _reports);

    /// <summary>The expected size of this caller's next range read. The real size is known only after the read.</summary>
    public long ListBytes => Volatile.Read(ref _listBytes);

    public TokenBucket? RequestBucket { get; } = limits?.Requests is { } rate ? new(rate) : null;

    public TokenBucket? WriteBucket { get; } = limits?.WriteBytes is { } rate ? new(rate) : null;

    public long Calls { get; set; }

    public int Connections { get; set; }

    public int Watchers { get; set; }

    /// <summary>The memory of its reservations.</summary>
    public long Bytes { get; set; }

    public long LastingBytes { get; set; }

    /// <summary>When it last held anything.</summary>
    public long SeenAt { get; set; }

    public CallerQueue Queue { get; } = new();

    public RecentRate CallRate;
    public RecentRate WriteRate;
    public RecentRate RefusalRate;
    public RecentRate ReportRate;
    public RecentRate WaitRate;

    /// <summary>The number of slots that this caller holds in a pool.</summary>
    public int CountIn(SlotPool slotPool) => slotPool.Index < _slots.Length ? _slots[slotPool.Index] : 0;

    public void Count(SlotPool slotPool, int change)
    {
        if (slotPool.Index >= _slots.Length)
            Array.Resize(ref _slots, slotPool.Index + 1);

        _slots[slotPool.Index] += change;
        Connections += slotPool.Refusal == Refusal.Connections ? change : 0;
    }

    public void CountWritten(long bytes) => Interlocked.Add(ref _writtenBytes, bytes);

    public void CountRefusal() => Interlocked.Increment(ref _refusals);

    public void CountReport() => Interlocked.Increment(ref _reports);

    public void NoteList(long bytes) => Volatile.Write(ref _listBytes, Math.Max(bytes, ListBytes / 2));

    public void UpdateRates(double seconds)
    {
        CallRate.Update(Calls, seconds);
        WriteRate.Update(WrittenBytes, seconds);
        RefusalRate.Update(Refusals, seconds);
        ReportRate.Update(Reports, seconds);
        WaitRate.Update(Queue.Waits, seconds);
    }

    public CallerUsage Usage() => new(Name, IsUser)
    {
        Calls = (Calls, CallRate.PerSecond),
        WrittenBytes = (WrittenBytes, WriteRate.PerSecond),
        Refusals = (Refusals, RefusalRate.PerSecond),
        Reports = (Reports, ReportRate.PerSecond),
        Waits = (Queue.Waits, WaitRate.PerSecond),
        Watches = Watchers,
        Leases = Leases.Count,
        Connections = Connections,
    };
}

/// <summary>The growth of a counter per second, averaged over about the last ten seconds.</summary>
internal struct RecentRate
{
    private const double WindowSeconds = 10;

    // Decay alone never reaches zero.
    private const double PerSecondMin = 0.005;

    private long _total;

    public double PerSecond { get; private set; }

    public void Update(long total, double seconds)
    {
        double rate = PerSecond + ((((total - _total) / seconds) - PerSecond) * Math.Min(1, seconds / WindowSeconds));
        (_total, PerSecond) = (total, rate < PerSecondMin ? 0 : rate);
    }
}

/// <summary>A snapshot of a caller's totals, recent rates and open resources on this member.</summary>
internal sealed record CallerUsage(string Name, bool IsUser)
{
    public (long Total, double PerSecond) Calls { get; init; }

    public (long Total, double PerSecond) WrittenBytes { get; init; }

    public (long Total, double PerSecond) Refusals { get; init; }

    public (long Total, double PerSecond) Reports { get; init; }

    public (long Total, double PerSecond) Waits { get; init; }

    public int Watches { get; init; }

    public int Leases { get; init; }

    public int Connections { get; init; }
}
