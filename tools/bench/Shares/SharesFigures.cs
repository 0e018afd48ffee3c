using Etcd.Bench.Faults;
using static System.FormattableString;

namespace Etcd.Bench.Shares;

/// <summary>One point of the sweep.</summary>
internal sealed record SharesPoint(int SyncMilliseconds, int ValueBytes, int Writers);

/// <summary>What the clients saw during one period.</summary>
/// <param name="PutsPerSecond">Of the writers.</param>
/// <param name="Failed">The writers' puts that were refused or failed.</param>
/// <param name="Median">Of the light caller's latency.</param>
/// <param name="P99">Of the same.</param>
internal sealed record PeriodFigures(double PutsPerSecond, int Failed, TimeSpan Median, TimeSpan P99);

/// <summary>What fair shares cost the writers at one point, and what the light caller gained.</summary>
/// <param name="Point">The load.</param>
/// <param name="Without">While all clients were one caller, which is never held back.</param>
/// <param name="With">While the light caller had its own address.</param>
/// <param name="LoadAverage">Of the machine, at the end.</param>
internal sealed record SharesFigures(SharesPoint Point, PeriodFigures Without, PeriodFigures With, string LoadAverage)
{
    public const string Header = """
        | Sync, ms | Value, bytes | Writers | Puts/s | Kept | Failed puts | Light median, ms | Light p99, ms | Target | Load average |
        |---:|---:|---:|---:|---:|---:|---:|---:|---|---:|
        """;

    public double Kept => With.PutsPerSecond / Without.PutsPerSecond;

    /// <summary>Wherever the writers lose over a quarter, the light caller's latency must at least halve.</summary>
    public bool MeetsTarget => Kept >= 0.75 || With.Median <= Without.Median / 2;

    public string Row => FaultReport.Row(
        $"{Point.SyncMilliseconds}", $"{Point.ValueBytes}", $"{Point.Writers}", Invariant($"{Without.PutsPerSecond:0}"),
        Invariant($"{100 * Kept:0}%"), $"{Without.Failed} / {With.Failed}", Both(Without.Median, With.Median), Both(Without.P99, With.P99),
        MeetsTarget ? "met" : "missed", LoadAverage);

    private static string Both(TimeSpan without, TimeSpan with) => Invariant($"{without.TotalMilliseconds:0} / {with.TotalMilliseconds:0}");
}
