using System.Text.Json.Serialization;

namespace Shop;

/// <summary>The measurements of one half-second interval.</summary>
/// <param name="Latencies">How many milliseconds each order took, in ascending order.</param>
/// <param name="Roles">The role of each member.</param>
/// <param name="Shipping">The instances that shipped; null if a partition had no owner.</param>
internal sealed record Moment([property: JsonIgnore] double[] Latencies, IReadOnlyDictionary<string, string> Roles, string? Shipping)
{
    public int Orders => Latencies.Length;

    public double Longest => Latencies is [.., var last] ? Math.Round(last) : 0;
}

/// <summary>The orders of the last minute, and the cluster's state meanwhile.</summary>
internal sealed class OrderStatistics
{
    private const int Length = 120;

    private readonly Lock _lock = new();
    private readonly Queue<Moment> _moments = new(Length);
    private List<double> _now = [];

    /// <summary>The number of orders since the start.</summary>
    public long Orders { get; private set; }

    /// <summary>How many times an order failed, and was sent again.</summary>
    public long Errors { get; private set; }

    /// <summary>The price of the last order.</summary>
    public decimal Price { get; private set; }

    public void AddOrder(TimeSpan latency, decimal price)
    {
        lock (_lock)
        {
            Orders++;
            Price = price;
            _now.Add(latency.TotalMilliseconds);
        }
    }

    public void AddError()
    {
        lock (_lock)
            Errors++;
    }

    /// <summary>Ends the current half-second interval, and returns all intervals of the last minute.</summary>
    public Moment[] EndMoment(IReadOnlyDictionary<string, string> roles, string? shipping)
    {
        lock (_lock)
        {
            if (_moments.Count == Length)
                _moments.Dequeue();

            _now.Sort();
            _moments.Enqueue(new Moment([.. _now], roles, shipping));
            _now = [];
            return _moments.ToArray();
        }
    }
}
