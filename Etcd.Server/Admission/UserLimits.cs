namespace Etcd.Server.Admission;

/// <summary>An amount per period.</summary>
internal readonly record struct Rate(long Amount, TimeSpan Period);

/// <summary>The limits of one user on one member (--user-limits). A null property means no limit.</summary>
internal sealed record UserLimits
{
    /// <summary>Stands for every caller except root.</summary>
    public const string Everyone = "*";

    public Rate? WriteBytes { get; init; }

    public Rate? Requests { get; init; }

    public int? Watches { get; init; }

    public int? Leases { get; init; }

    /// <summary>Whether calls beyond a limit are counted and logged, but served.</summary>
    public bool ReportsOnly { get; init; }
}

/// <summary>
/// A token bucket that holds one period's amount. System.Threading.RateLimiting counts in 32 bits and cannot use the member's clock.
/// Not thread-safe.
/// </summary>
internal sealed class TokenBucket(Rate rate)
{
    private double _used;
    private long _usedAt;

    public bool IsUnused(TimeProvider clock) => Refill(clock) == 0;

    /// <summary>Takes an amount. An amount larger than the bucket is taken when the bucket is full, and leaves a debt.</summary>
    /// <returns>Null if the amount was taken; otherwise the time until it can be.</returns>
    public TimeSpan? Take(long amount, TimeProvider clock)
    {
        double missing = Refill(clock) + Math.Min(amount, rate.Amount) - rate.Amount;
        if (missing > 0)
            return rate.Period * Math.Min(missing / rate.Amount, 1000);

        _used += amount;
        return null;
    }

    public void Refund(long amount) => _used = Math.Max(0, _used - amount);

    private double Refill(TimeProvider clock)
    {
        long now = clock.GetTimestamp();
        (_used, _usedAt) = (Math.Max(0, _used - (rate.Amount * (clock.GetElapsedTime(_usedAt, now) / rate.Period))), now);
        return _used;
    }
}
