using Etcd.Bench.Compare;
using static Etcd.Bench.Faults.FaultReport;

namespace Etcd.Bench.Faults.Application;

/// <summary>The application's results as Markdown: a column per server.</summary>
internal static class ApplicationReport
{
    private static readonly (string Name, Func<ApplicationFigures, string?> Cell)[] Metrics =
    [
        ("time without a write, ms: median (min to max)", Forwarded(Gaps)),
        ("plain puts through followers: failed", Forwarded(all => $"{all.Sum(puts => puts.Failed)} of {all.Sum(puts => puts.Count)}")),
        ("plain puts through followers: slowest, s", Forwarded(all => Seconds(all.Max(puts => puts.Slowest)))),
        ("SDK: failed puts / reads / locks", run => $"{PerKind(run, calls => $"{calls.Failed}")} of {run.Sdk.Puts.Count} each"),
        ("SDK: slowest put / read / lock, s", run => PerKind(run, calls => Seconds(calls.Slowest))),
        ("SDK: slowest call in the second half, s", run => run.SlowestLateCall is { } late ? Seconds(late) : null),
        ("SDK: longest gap of a watch / of settings, s", run => $"{Seconds(run.Sdk.WatchGap)} / {Seconds(run.Sdk.SettingsGap)}"),
        ("SDK: locks lost", run => $"{run.Sdk.LostLocks} of {SdkLoad.Holders}"),
    ];

    public static string Render(
        FaultOptions options, MachineFacts machine, IEnumerable<Side> sides, IReadOnlyList<ApplicationFigures> runs) => $"""
        # Losing the leader, beside the real etcd

        {Conditions(options, machine, sides)}
        - {ApplicationRun.Members} members with `{string.Join(' ', options.ElectionFlags())}`.
        - Both servers are used through the current SDK, with a `HangTimeout` of {options.HangTimeout.TotalMilliseconds:0} ms.
        - SDK: {SdkLoad.CallsPerSecond} calls/s of each kind; {SdkLoad.Observers} watches and configuration providers.
        - Held locks have TTL {SdkLoad.HolderTtl}. Plain gRPC puts: {ApplicationRun.ForwardedPutsPerSecond}/s.

        {Table(runs)}

        """;

    public static string Table(IReadOnlyList<ApplicationFigures> runs)
    {
        string[] sides = [.. runs.Select(run => run.Side.Name).Distinct()];
        IEnumerable<string> rows = runs.GroupBy(run => run.Fault).SelectMany(fault => Metrics
            .Where(metric => metric.Cell(fault.First()) is not null)
            .Select((metric, i) => Row([i == 0 ? fault.Key : "", metric.Name, .. fault.Select(run => metric.Cell(run)!)])));
        return string.Join('\n', [Row(["fault", "metric", .. sides]), Row(["---", "---", .. sides.Select(_ => "---:")]), .. rows]);
    }

    private static Func<ApplicationFigures, string?> Forwarded(Func<IReadOnlyList<RequestFigures>, string> cell) =>
        run => run.Forwarded.Count > 0 ? cell(run.Forwarded) : null;

    private static string PerKind(ApplicationFigures run, Func<RequestFigures, string> cell) => string.Join(" / ", run.Sdk.Calls.Select(cell));

    private static string Gaps(IReadOnlyList<RequestFigures> repetitions)
    {
        double[] gaps = [.. repetitions.Select(puts => puts.LongestGap.TotalMilliseconds)];
        return gaps is [double only] ? $"{only:0}" : $"{Medians.Of(gaps, gap => gap):0} ({gaps.Min():0} to {gaps.Max():0})";
    }
}
