using System.CommandLine;
using Etcd.Bench.Leases;
using Etcd.Bench.Options;

namespace Etcd.Bench;

/// <summary>The command <c>sessions</c>: how many sessions of the SDK a healthy cluster keeps, also when its leader is killed.</summary>
internal static class SessionsCommand
{
    private static readonly Option<int> Sessions = Values.Whole("--sessions", "sessions of all clients, each with a key", 100_000);
    private static readonly Option<int[]> Clients = Values.Counts("--clients", "numbers of clients", 1, 1000);
    private static readonly Option<int[]> RoundTrips = Values.RoundTrips(0, 2, 50);

    public static Command Create()
    {
        var command = new Command("sessions", "Holds many sessions, kills the leader, and counts the lost ones.") { Sessions, Clients, RoundTrips };
        command.AddSides();
        command.SetAction((typed, stop) => LeaseCluster.PrintTableAsync(
            typed,
            SessionsRun.Columns,
            from roundTrip in typed.GetValue(RoundTrips)!
            from clients in typed.GetValue(Clients)!
            select new LeasePoint(roundTrip, cluster => new SessionsRun(cluster, typed.GetValue(Sessions), clients).MeasureAsync(stop)),
            stop));
        return command;
    }
}
