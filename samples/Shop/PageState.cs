using Samples;

namespace Shop;

/// <summary>All that the page shows.</summary>
internal sealed record PageState(
    IReadOnlyList<Member> Members,
    IReadOnlyList<Shipper> Shippers,
    long Shipped,
    ShopSettings Settings,
    OrderMetrics Orders,
    IReadOnlyList<Moment> Moments,
    IReadOnlyList<Note> Notes,
    bool IsHurried,
    bool CanKill);

/// <param name="Name">An instance of the scheduler; null for the partitions without an owner.</param>
/// <param name="Partitions">The partitions that it ships.</param>
internal sealed record Shipper(string? Name, IReadOnlyList<string> Partitions);

/// <summary>A member of the cluster.</summary>
internal sealed record Member(string Name, string Role, long Revision, string Problem)
{
    public const string Leads = "leads";
    public const string Follows = "follows";
    public const string HasNoLeader = "votes";
    public const string IsGone = "gone";
    public const string IsFrozen = "frozen";
}

/// <param name="Placed">The number of orders since the start.</param>
/// <param name="Lost">How many of them are not in etcd.</param>
/// <param name="Doubled">How many of them are there twice.</param>
/// <param name="Errors">How many times an order failed, and was sent again.</param>
/// <param name="Price">The price of the last one.</param>
/// <param name="PerSecond">Orders a second, now.</param>
/// <param name="Median">The median latency in milliseconds, now.</param>
/// <param name="Slowest">The 99th percentile of the last minute.</param>
internal sealed record OrderMetrics(long Placed, int Lost, int Doubled, long Errors, decimal Price, double PerSecond, double Median, double Slowest);
