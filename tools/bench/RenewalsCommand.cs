using System.CommandLine;
using Etcd.Bench.Leases;
using Etcd.Bench.Options;

namespace Etcd.Bench;

/// <summary>The command <c>renewals</c>: how many leases one client renews per second on one stream.</summary>
internal static class RenewalsCommand
{
    private static readonly Option<int[]> Leases = Values.Counts("--leases", "numbers of leases, each with one renewal in flight; keep them below 10,000", 1, 10, 1000);
    private static readonly Option<int[]> RoundTrips = Values.RoundTrips(0, 2);

    public static Command Create()
    {
        var command = new Command("renewals", "Renews leases on one stream as fast as the cluster responds.") { Leases, RoundTrips };
        command.AddSides();
        command.SetAction((typed, stop) => LeaseCluster.PrintTableAsync(
            typed,
            RenewalsRun.Columns,
            from roundTrip in typed.GetValue(RoundTrips)!
            from leases in typed.GetValue(Leases)!
            select new LeasePoint(roundTrip, cluster => new RenewalsRun(cluster, leases).MeasureAsync(stop)),
            stop));
        return command;
    }
}
