using System.Collections.Concurrent;
using System.Diagnostics;

namespace Etcd.Ctl.Utility.Checks;

/// <summary>The latencies of writes, and their errors by message. Safe for concurrent use until <see cref="Finish"/>.</summary>
internal sealed class WriteStatistics
{
    private readonly ConcurrentBag<double> _seconds = [];
    private readonly ConcurrentDictionary<string, int> _errors = new(StringComparer.Ordinal);
    private readonly long _started = Stopwatch.GetTimestamp();

    /// <summary>How many writes failed with each message.</summary>
    public IReadOnlyDictionary<string, int> Errors => _errors;

    /// <summary>Successful writes per second.</summary>
    public double Rate { get; private set; }

    /// <summary>The slowest write, in seconds.</summary>
    public double Slowest { get; private set; }

    /// <summary>The standard deviation, in seconds.</summary>
    public double Deviation { get; private set; }

    public void Succeeded(TimeSpan time) => _seconds.Add(time.TotalSeconds);

    public void Failed(string error) => _errors.AddOrUpdate(error, 1, (_, count) => count + 1);

    /// <summary>Ends the measurement and computes the statistics.</summary>
    public void Finish()
    {
        double total = Stopwatch.GetElapsedTime(_started).TotalSeconds;
        double[] all = [.. _seconds];
        Rate = all.Length / total;
        if (all.Length == 0)
            return;

        double average = all.Average();
        Slowest = all.Max();
        Deviation = Math.Sqrt(all.Sum(s => (s - average) * (s - average)) / all.Length);
    }
}
