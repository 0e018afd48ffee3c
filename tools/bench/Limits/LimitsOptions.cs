namespace Etcd.Bench.Limits;

internal sealed record LimitsOptions
{
    public int Passes { get; init; } = 1;

    /// <summary>The names of the limits to measure.</summary>
    public required IReadOnlyList<string> Measures { get; init; }

    /// <summary>Divides all numbers of items, for a short try.</summary>
    public required int Divisor { get; init; }

    /// <summary>Whether the real etcd is measured beside ours, where that is quick.</summary>
    public required bool WithEtcd { get; init; }

    /// <summary>The executable to measure; null to build Etcd.Server.</summary>
    public required string? ServerPath { get; init; }

    public required string WorkFolder { get; init; }

    public required string? MarkdownPath { get; init; }

    public required string Command { get; init; }
}
