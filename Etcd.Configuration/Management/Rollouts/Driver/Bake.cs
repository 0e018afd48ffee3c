namespace Etcd.Configuration.Management;

/// <summary>One bake time, which begins when this is created.</summary>
internal sealed class Bake(TimeSpan length, TimeProvider clock)
{
    private readonly long _start = clock.GetTimestamp();
    private Dictionary<string, long>? _samplesAtEnd;

    /// <summary>Whether the operator has been told that a doubt extends it.</summary>
    public bool HasReportedDoubt { get; set; }

    /// <summary>Whether the time is over, and an instance was there at its end.</summary>
    public bool HasEndedWith(FleetInstance instance) => _samplesAtEnd is { } cohort && instance.Providers.Any(cohort.ContainsKey);

    /// <summary>
    /// Whether the time is over, and all canaries have outlived it. One that has just crashed still has a report, and one more sample
    /// may be in flight. A second sample proves that it is alive.
    /// </summary>
    /// <param name="isPromoted">Whether the operator has ended the time.</param>
    /// <param name="samples">The latest sample of each canary's providers.</param>
    public bool IsOver(bool isPromoted, Dictionary<string, long> samples)
    {
        if (isPromoted || clock.GetElapsedTime(_start) >= length)
            _samplesAtEnd ??= samples;
        return _samplesAtEnd?.All(last => !samples.TryGetValue(last.Key, out long sample) || sample >= last.Value + 2) == true;
    }
}
