using System.Globalization;

namespace Etcd.Bench.Store.Large;

/// <summary>The result of one step of a <see cref="LargeRun"/>.</summary>
internal sealed record StepFigures(string Side, string Step)
{
    public const string Header = """
        | step | server | time, s | put p99, ms | slowest put, ms | failed puts | elections | peak private memory, MiB | store, GB | load average |
        | --- | --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: |
        """;

    public TimeSpan Elapsed { get; init; }

    /// <summary>Why the step did not complete; null if it did.</summary>
    public string? Failure { get; init; }

    /// <summary>Null if the step ran without concurrent puts.</summary>
    public PutFigures? Puts { get; init; }

    public long PrivateBytes { get; init; }

    public long StoreBytes { get; init; }

    public string LoadAverage { get; init; } = "";

    public string Row() => string.Create(
        CultureInfo.InvariantCulture,
        $"| {Step} | {Side} | {Elapsed.TotalSeconds:0.0}{(Failure is null ? "" : $", failed: {Failure}")} | {Puts?.P99Ms:0.0} | {Puts?.MaxMs:0} "
        + $"| {Puts?.Failed} | {Puts?.Elections} | {PrivateBytes >> 20} | {StoreBytes / 1e9:0.0} | {LoadAverage} |");
}

/// <summary>What the concurrent puts of a step observed.</summary>
internal sealed record PutFigures(double P99Ms, double MaxMs, int Failed, ulong Elections);
