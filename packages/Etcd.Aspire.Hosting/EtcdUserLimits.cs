using System.Globalization;

namespace Aspire.Hosting;

/// <summary>
/// The limits of a service's user on each member. All instances of the service may use the same member, so a limit must cover them
/// together. Null means no limit. Calls beyond a limit fail with "too many requests".
/// </summary>
public sealed record EtcdUserLimits
{
    private static readonly TimeSpan PeriodMax = TimeSpan.FromDays(30);

    /// <summary>The bytes that it may write per <see cref="WritePeriod"/>: keys and values, and 256 for each put. Overwriting a key counts too.</summary>
    public long? WriteBytes { get; init; }

    /// <summary>The period of <see cref="WriteBytes"/>, from a second to 30 days. The default is one hour, the history that a deployment keeps.</summary>
    public TimeSpan WritePeriod { get; init; } = TimeSpan.FromHours(1);

    /// <summary>
    /// The maximum number of key and lease calls per second. Keep-alives are exempt, as are up to 16 concurrent revokes and small
    /// deletes.
    /// </summary>
    public int? RequestsPerSecond { get; init; }

    /// <summary>The maximum number of open watches.</summary>
    public int? Watches { get; init; }

    /// <summary>The maximum number of leases.</summary>
    public int? Leases { get; init; }

    /// <summary>Whether calls beyond a limit are only counted and logged. Use it to try limits out.</summary>
    public bool ReportOnly { get; init; }

    internal bool IsValid => WriteBytes is not <= 0 && RequestsPerSecond is not <= 0 && Watches is not <= 0 && Leases is not <= 0
        && WritePeriod >= TimeSpan.FromSeconds(1) && WritePeriod <= PeriodMax;

    /// <summary>A user's entries in the server's --user-limits.</summary>
    internal IEnumerable<string> EntriesOf(string user)
    {
        (string Name, object? Value, string Period)[] limits =
        [
            ("write-bytes", WriteBytes, string.Create(CultureInfo.InvariantCulture, $"/{WritePeriod.TotalSeconds:0.###}s")),
            ("requests", RequestsPerSecond, "/1s"), ("watches", Watches, ""), ("leases", Leases, ""), ("mode", ReportOnly ? "report" : null, ""),
        ];
        return limits.Where(static limit => limit.Value is not null)
            .Select(limit => string.Create(CultureInfo.InvariantCulture, $"{user}:{limit.Name}={limit.Value}{limit.Period}"));
    }
}
