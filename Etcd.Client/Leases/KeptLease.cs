namespace Etcd.Client;

/// <summary>One lease that is kept alive for one or more keepers. Guarded by the hub's lock. Times are timestamps of the hub's clock.</summary>
internal sealed class KeptLease(EtcdLeaseId id)
{
    private const int RenewalsPerTimeToLive = 3;
    private const int MarginPart = 10;
    private const int EarlyPart = 30;

    // The hedge interval is the TTL divided by this number, so five rounds fit between half of the TTL and the safety margin.
    private const int HedgeIntervalPart = 12;

    private static readonly TimeSpan MarginMax = TimeSpan.FromSeconds(1);

    public EtcdLeaseId Id { get; } = id;

    public List<EtcdLeaseKeeper> Keepers { get; } = [];

    /// <summary>The number of keepers that want renewals. The others only want to know when the lease is lost.</summary>
    public int Renewers { get; set; }

    public TimeSpan TimeToLive { get; private set; }

    /// <summary>When the lease counts as lost. It is earlier if the wall clock says so; see <see cref="Remaining"/>.</summary>
    public long LostAt { get; private set; }

    /// <summary>When to renew it.</summary>
    public long RenewAt { get; set; }

    /// <summary>When the pending renewal was sent; null if none is pending.</summary>
    public DualTimestamp? SentAt { get; set; }

    /// <summary>The position of its latest renewal among all that the hub has sent.</summary>
    public long SendNumber { get; set; }

    /// <summary>The <see cref="SendNumber"/> of its latest denied renewal; 0 if none was denied since the last success.</summary>
    public long DeniedNumber { get; set; }

    /// <summary>When to send its renewal to all endpoints, unless one has succeeded by then.</summary>
    public long HedgeAt { get; private set; }

    /// <summary>When this lease next needs attention.</summary>
    public long DueAt => Renewers == 0 ? LostAt : Math.Min(DueWithoutStreamAt, SentAt is { } sent ? sent.Timestamp + Third(TimeToLive) : RenewAt);

    /// <summary>When it next needs attention while no stream is open.</summary>
    public long DueWithoutStreamAt => Math.Min(LostAt, HedgeAt);

    private DateTimeOffset LostAtUtc { get; set; }

    private long Frequency { get; set; }

    /// <summary>Records the success of a renewal or grant.</summary>
    public void Renewed(DualTimestamp sentAt, TimeSpan timeToLive, TimeProvider time)
    {
        Frequency = time.TimestampFrequency;
        TimeToLive = timeToLive;
        DeniedNumber = 0;
        TimeSpan margin = timeToLive / MarginPart;
        if (margin > MarginMax)
            margin = MarginMax;
        // Responses may arrive out of order; never shorten the lease because of that.
        long lostAt = sentAt.Timestamp + Ticks(timeToLive - margin);
        if (lostAt > LostAt)
            (LostAt, LostAtUtc, HedgeAt) = (lostAt, sentAt.Utc + (timeToLive - margin), sentAt.Timestamp + Ticks(timeToLive / 2));
        RenewAt = sentAt.Timestamp + Third(timeToLive);
    }

    /// <summary>Whether this time is shortly before its next renewal.</summary>
    public bool MayRenewEarly(long at) => at <= RenewAt && RenewAt - at <= Ticks(TimeToLive / EarlyPart);

    /// <summary>Records that its renewal was sent to all endpoints.</summary>
    public void Hedged(long now) => HedgeAt = Math.Max(HedgeAt, now + Ticks(TimeToLive / HedgeIntervalPart));

    /// <summary>
    /// How long the lease is guaranteed to last. The smaller of the two clocks' values counts, so that a machine which slept past the lease's end
    /// notices. Setting the wall clock forward may thus cost a healthy session; the alternative is two holders of one lock.
    /// </summary>
    public TimeSpan Remaining(DualTimestamp now)
    {
        var left = TimeSpan.FromSeconds((LostAt - now.Timestamp) / (double)Frequency);
        TimeSpan leftByWall = LostAtUtc - now.Utc;
        TimeSpan less = left < leftByWall ? left : leftByWall;
        return less > TimeSpan.Zero ? less : TimeSpan.Zero;
    }

    /// <summary>Whether the pending renewal should have had a response by now.</summary>
    public bool IsOverdue(long now) => SentAt is { } sent && now >= sent.Timestamp + Third(TimeToLive);

    private long Third(TimeSpan timeToLive) => Ticks(timeToLive / RenewalsPerTimeToLive);

    private long Ticks(TimeSpan span) => (long)(span.TotalSeconds * Frequency);
}
