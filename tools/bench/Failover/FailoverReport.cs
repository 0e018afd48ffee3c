using System.Globalization;
using System.Text;
using Etcd.Bench.Compare;
using Etcd.Bench.Load;

namespace Etcd.Bench.Failover;

/// <summary>The puts and the outages after the kills, as text.</summary>
internal static class FailoverReport
{
    public static string Render(FailoverOptions options, MachineFacts machine, IReadOnlyList<FailoverFigures> sides)
    {
        bool distant = options.RoundTrip > TimeSpan.Zero;
        var text = new StringBuilder();
        text.AppendLine(CultureInfo.InvariantCulture, $"""
            ## {(distant ? $"{options.Members} members with {options.RoundTrip.TotalMilliseconds:0.#} ms between them" : $"Failover of {options.Members} members")}

            Written by `{options.Command}` on {machine.Time}: time from the SIGKILL of the leader to the next acknowledged put through the survivors, {options.Kills} kills a side. The killed member is started again and all are level before the next kill. Heartbeats and election timeout as etcd has them by default: 100 ms, 1000 ms.

            - Machine: {machine.Processor}, {machine.Processors} processors, {machine.Memory}; {machine.System}; {machine.Runtime}; load average before the run {machine.LoadBefore}.
            - Disk: {machine.Disk}.
            - Servers: {string.Join(", ", sides.Select(side => $"{side.Side.Name} `{Path.GetFileName(side.Side.Executable)}` {side.Side.Version}"))}.
            - Puts: values of 256 bytes, after a warm-up of {RunningServer.WarmUpSeconds * options.Members} s and before the first kill. The sides take {PutsBeforeKills.TurnCount} turns of {PutsBeforeKills.TurnLength.TotalSeconds} s each. Clients are near all members; connections go to the members by turns, the first to the leader.
            """);
        if (distant)
            text.AppendLine(CultureInfo.InvariantCulture, $"- All that members send each other passes a proxy that delays it by {options.RoundTrip.TotalMilliseconds / 2:0.#} ms.");
        text.AppendLine().AppendLine(Table(sides));
        return text.ToString();
    }

    public static string Table(IReadOnlyList<FailoverFigures> sides)
    {
        var text = new StringBuilder();
        text.AppendLine("| puts before the kills | server | puts/s | p50 ms | p99 ms | server CPU µs/put |");
        text.AppendLine("| --- | --- | ---: | ---: | ---: | ---: |");
        foreach (((int clients, LoadResult puts), string side) in sides.SelectMany(side => side.Puts.Select(puts => (puts, side.Side.Name))).OrderBy(row => row.puts.Clients))
            text.AppendLine(CultureInfo.InvariantCulture, $"| {clients} client{(clients == 1 ? "" : "s")} | {side} | {puts.CallsPerSecond:0} | {puts.Latency.Percentile(50) / 1e6:0.0} | {puts.Latency.Percentile(99) / 1e6:0.0} | {puts.ServerMicrosecondsPerCall:0} |");
        text.AppendLine();
        text.AppendLine("| no put after a kill | kills | median ms | 95 % ms | least ms | most ms | kills with several elections | most ms with one |");
        text.AppendLine("| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: |");
        foreach ((Side side, _, IReadOnlyList<Outage> outages) in sides)
        {
            double[] times = [.. outages.Select(outage => outage.Milliseconds)];
            int repeated = outages.Count(outage => outage.Elections > 1);
            double? mostWithOne = outages.Where(outage => outage.Elections == 1).Max(outage => (double?)outage.Milliseconds);
            text.AppendLine(CultureInfo.InvariantCulture, $"| {side.Name} | {times.Length} | {Percentile(times, 50):0} | {Percentile(times, 95):0} | {times.Min():0} | {times.Max():0} | {repeated} | {mostWithOne:0} |");
        }

        return text.ToString();
    }

    /// <summary>The smallest value that is at least as large as this percentage of all values.</summary>
    public static double Percentile(IReadOnlyList<double> values, double percent)
    {
        double[] sorted = [.. values.Order()];
        return sorted[Math.Max(0, (int)Math.Ceiling(percent / 100 * sorted.Length) - 1)];
    }
}
