using Etcd.Bench.Compare;

namespace Etcd.Bench.Faults;

/// <summary>Which faults to run, and where the results go.</summary>
internal sealed record FaultOptions(
    IReadOnlyList<Fault> Faults, IReadOnlyList<int> Sizes, int Jobs, bool KeepLogs, string? MarkdownPath, string Command)
{
    /// <summary>Whether to measure an application that loses the leader, instead of each member under <see cref="Faults"/>.</summary>
    public bool Application { get; init; }

    /// <summary>Whether to measure a user beside one that floods the cluster instead.</summary>
    public bool Neighbor { get; init; }

    public int FloodSeconds { get; init; }

    public int Kills { get; init; }

    public TimeSpan Pause { get; init; }

    public int ElectionMilliseconds { get; init; }

    public TimeSpan HangTimeout { get; init; }

    public string[] ElectionFlags() => [$"--election-timeout={ElectionMilliseconds}", $"--heartbeat-interval={ElectionMilliseconds / 10}"];

    public string ConnectionString(IEnumerable<int> ports) =>
        $"Endpoints={string.Join(',', ports.Select(port => $"http://127.0.0.1:{port}"))};HangTimeout={HangTimeout:c}";

    /// <summary>Groups the runs into batches that run concurrently. The sides are adjacent, so they meet similar conditions.</summary>
    public IEnumerable<FaultCase[]> Batches(IReadOnlyList<Side> sides) =>
        (from fault in Faults from size in Sizes from side in sides select new FaultCase(fault, size, side))
        .GroupBy(one => one.Fault.IsHeavy)
        .SelectMany(cases => cases.Chunk(cases.Key ? 1 : Jobs));
}
