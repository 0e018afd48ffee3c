namespace Etcd.Bench.Light;

internal sealed record LightOptions
{
    public required int Starts { get; init; }

    public required TimeSpan Duration { get; init; }

    public TimeSpan WarmUp => Duration / 2;

    /// <summary>One for each second. Two turns of the same cluster can differ by half, so the mean needs many.</summary>
    public int TurnCount => (int)Duration.TotalSeconds;

    public TimeSpan TurnLength => Duration / TurnCount;

    public required bool RunEtcd { get; init; }

    public required bool RunOurs { get; init; }

    public required string? ServerPath { get; init; }

    public required string WorkFolder { get; init; }

    public required string? MarkdownPath { get; init; }

    public required string Command { get; init; }
}
