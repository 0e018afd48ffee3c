using System.CommandLine;
using Etcd.Bench.Leases;
using Etcd.Bench.Options;

namespace Etcd.Bench;

/// <summary>The command <c>expiry</c>: how late a lease expires after many others, and what their expiry costs other writers.</summary>
internal static class ExpiryCommand
{
    private static readonly Option<int> Keys = Values.Whole("--keys", "keys with a lease each", 30_000);
    private static readonly Option<int[]> RoundTrips = Values.RoundTrips(0, 2, 50);

    public static Command Create()
    {
        var command = new Command("expiry", "Lets many leases expire, and measures the delay of the last one and the latency of puts.") { Keys, RoundTrips };
        command.AddSides();
        command.SetAction((typed, stop) => LeaseCluster.PrintTableAsync(
            typed,
            ExpiryRun.Columns,
            from roundTrip in typed.GetValue(RoundTrips)!
            select new LeasePoint(roundTrip, cluster => new ExpiryRun(cluster, typed.GetValue(Keys)).MeasureAsync(stop)),
            stop));
        return command;
    }
}
