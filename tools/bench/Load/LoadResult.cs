namespace Etcd.Bench.Load;

/// <summary>The results of a run, measured between its ramp and its end.</summary>
internal sealed record LoadResult
{
    public required TimeSpan Elapsed { get; init; }

    public required LatencyHistogram Latency { get; init; }

    public required ErrorTally Errors { get; init; }

    /// <summary>The CPU time of this process, user and system.</summary>
    public required TimeSpan GeneratorCpu { get; init; }

    /// <summary>The CPU time of all servers; null if their process ids were not given.</summary>
    public required TimeSpan? ServerCpu { get; init; }

    /// <summary>The share of the machine's CPU time used by other processes. Above a few percent, the results are not reliable.</summary>
    public required double OtherCpuShare { get; init; }

    public long Calls => Latency.Count;

    public double CallsPerSecond => Calls / Elapsed.TotalSeconds;

    public double GeneratorMicrosecondsPerCall => GeneratorCpu.TotalMicroseconds / Calls;

    public double? ServerMicrosecondsPerCall => ServerCpu?.TotalMicroseconds / Calls;

    /// <summary>Several runs as if they were one.</summary>
    public static LoadResult Sum(IReadOnlyList<LoadResult> runs) => runs.Aggregate((a, b) =>
    {
        var sum = new LoadResult
        {
            Elapsed = a.Elapsed + b.Elapsed,
            Latency = new LatencyHistogram(),
            Errors = new ErrorTally(),
            GeneratorCpu = a.GeneratorCpu + b.GeneratorCpu,
            ServerCpu = a.ServerCpu + b.ServerCpu,
            OtherCpuShare = ((a.OtherCpuShare * a.Elapsed) + (b.OtherCpuShare * b.Elapsed)) / (a.Elapsed + b.Elapsed),
        };
        foreach (LoadResult part in (LoadResult[])[a, b])
        {
            sum.Latency.Add(part.Latency);
            sum.Errors.Add(part.Errors);
        }

        return sum;
    });
}
