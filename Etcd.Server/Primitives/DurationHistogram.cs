using System.Diagnostics.Metrics;

namespace Etcd.Server.Primitives;

/// <summary>
/// Counts values in buckets with upper bounds, like Prometheus' histograms; durations are in seconds. Any thread. Each observation takes two
/// atomic additions, on cache lines of the current core.
/// </summary>
internal sealed class DurationHistogram
{
    private readonly double[] _bounds;

    // For each core: the buckets' counts, then the sum as the bits of a double.
    private readonly long[] _cells;
    private readonly int _stride;
    private Copy? _copy;

    /// <summary>Creates buckets whose bounds double.</summary>
    /// <param name="firstBound">The first bucket's upper bound, in seconds.</param>
    /// <param name="buckets">Number of buckets with a bound; there is one more without.</param>
    public DurationHistogram(double firstBound, int buckets)
        : this([.. Enumerable.Range(0, buckets).Select(i => firstBound * Math.Pow(2, i))])
    {
    }

    /// <summary>Creates buckets with the given bounds.</summary>
    /// <param name="bounds">The upper bounds, ascending; there is one more bucket without a bound.</param>
    public DurationHistogram(double[] bounds)
    {
        _bounds = bounds;
        _stride = PerCoreCounters.Stride(bounds.Length + 2);
        _cells = PerCoreCounters.Create(_stride);
    }

    public IReadOnlyList<double> Bounds => _bounds;

    /// <summary>The sum of all values.</summary>
    public double Sum => PerCoreCounters.Starts(_stride).Sum(start => BitConverter.Int64BitsToDouble(Volatile.Read(ref _cells[start + _bounds.Length + 1])));

    /// <summary>The number of values.</summary>
    public long Count => Counts.Sum();

    /// <summary>The number of values in each bucket (not cumulative); the last has no bound.</summary>
    public IReadOnlyList<long> Counts =>
        [.. Enumerable.Range(0, _bounds.Length + 1).Select(i => PerCoreCounters.Starts(_stride).Sum(start => Volatile.Read(ref _cells[start + i])))];

    /// <summary>Also records each further value in an instrument, while it has a listener. Only the first call has an effect.</summary>
    /// <param name="instrument">The instrument.</param>
    /// <param name="tags">The tags of these values.</param>
    public void CopyTo(Histogram<double> instrument, KeyValuePair<string, object?>[] tags) =>
        Interlocked.CompareExchange(ref _copy, new Copy(instrument, tags), null);

    /// <summary>Records a duration.</summary>
    /// <param name="duration">The duration.</param>
    public void Observe(TimeSpan duration) => Observe(duration.TotalSeconds);

    /// <summary>Records a duration that occurred several times.</summary>
    /// <param name="duration">The duration.</param>
    /// <param name="times">The number of times.</param>
    public void Observe(TimeSpan duration, int times) => Observe(duration.TotalSeconds, times);

    /// <summary>Records a value.</summary>
    /// <param name="value">The value.</param>
    public void Observe(double value) => Observe(value, 1);

    private void Observe(double value, int times)
    {
        double[] bounds = _bounds;
        int bucket = 0;
        while (bucket < bounds.Length && value > bounds[bucket])
            bucket++;

        int start = PerCoreCounters.StartOfThisCore(_stride);
        Interlocked.Add(ref _cells[start + bucket], times);
        ref long sum = ref _cells[start + bounds.Length + 1];
        long before = Volatile.Read(ref sum);
        while (true)
        {
            long seen = Interlocked.CompareExchange(ref sum, BitConverter.DoubleToInt64Bits(BitConverter.Int64BitsToDouble(before) + (value * times)), before);
            if (seen == before)
                break;

            before = seen;
        }

        if (_copy is { Instrument.Enabled: true } copy)
            copy.Record(value, times);
    }

    private sealed class Copy(Histogram<double> instrument, KeyValuePair<string, object?>[] tags)
    {
        public Histogram<double> Instrument { get; } = instrument;

        public void Record(double value, int times)
        {
            for (int i = 0; i < times; i++)
                Instrument.Record(value, tags);
        }
    }
}
