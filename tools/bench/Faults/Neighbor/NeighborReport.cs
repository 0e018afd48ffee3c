using System.Globalization;
using Etcd.Bench.Compare;
using static Etcd.Bench.Faults.FaultReport;

namespace Etcd.Bench.Faults.Neighbor;

/// <summary>The noisy neighbor's results as Markdown.</summary>
internal static class NeighborReport
{
    public static string Render(FaultOptions options, MachineFacts machine, IReadOnlyList<NeighborFigures> runs) => $"""
        # A noisy neighbor, beside the real etcd

        {Conditions(options, machine, runs.Select(run => run.Side))}
        - {NeighborRun.Members} members. Flags: {string.Join("; ", runs.Select(run => $"{run.Side.Name} `{string.Join(' ', NeighborRun.FlagsOf(run.Side))}`"))}.
        - The quiet user makes {QuietService.CallsPerSecond} calls/s of each kind, and holds a leadership with TTL {QuietService.SessionSeconds}.
        - Each flood lasts {options.FloodSeconds} s; the last is repeated until the store is full, and then once more.

        {Table(runs)}

        """;

    public static string Table(IReadOnlyList<NeighborFigures> runs) => string.Join(
        '\n',
        [
            Row("flood", "server", "p99 of lock / read / watch, ms", "failed calls", "lease", "flood: served / refused"),
            Row("---", "---", "---:", "---:", "---", "---:"),
            .. from flood in Enumerable.Range(0, runs[0].Floods.Count) from run in runs select RowOf(run.Side, run.Floods[flood]),
            "",
            .. runs.Select(run => $"- {run.Side.Name}: {(run.Recovery is { } time ? $"accepts all writes {Seconds(time)} s" : "still refuses writes a minute")} "
                + $"after the compaction; the hashes {(run.HaveEqualHashes ? "are equal" : "differ")}."),
        ]);

    private static string RowOf(Side side, FloodFigures flood) => Row(
        flood.Name,
        side.Name,
        string.Join(" / ", flood.Quiet.P99.Select(time => time.TotalMilliseconds.ToString("0", CultureInfo.InvariantCulture))),
        $"{flood.Quiet.Failed} of {flood.Quiet.Calls}",
        flood.Quiet.LostLease ? "lost" : "kept",
        $"{flood.Succeeded} / {flood.Failed}");
}
