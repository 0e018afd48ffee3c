namespace Etcd.Server.Admission;

/// <summary>The geometric mean of latencies. Unlike the arithmetic mean it resists outliers, and unlike the median it needs no list.</summary>
internal readonly record struct LatencyMean(double LogSum, int Count)
{
    /// <summary>The mean; zero if there are no samples.</summary>
    public TimeSpan Value => Count == 0 ? TimeSpan.Zero : TimeSpan.FromTicks((long)Math.Exp(LogSum / Count));

    /// <param name="latency">Must be positive.</param>
    public static LatencyMean Of(TimeSpan latency) => new(Math.Log(latency.Ticks), 1);

    public static LatencyMean operator +(LatencyMean left, LatencyMean right) => new(left.LogSum + right.LogSum, left.Count + right.Count);
}
