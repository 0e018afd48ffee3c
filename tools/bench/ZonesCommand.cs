using System.CommandLine;
using System.Globalization;
using Etcd.Bench.Compare;
using Etcd.Bench.Options;
using Etcd.Bench.Zones;
using Etcd.Client;

namespace Etcd.Bench;

/// <summary>The command <c>zones</c>: how many round trips between zones a call of the SDK takes. Each member is in a zone of its own.</summary>
internal static class ZonesCommand
{
    private static readonly Option<int> Members = ServerOptions.Members(3, 3, 5);
    private static readonly Option<double> RoundTrip = Values.Number("--round-trip", "round-trip time between zones, in milliseconds", 50, 1);
    private static readonly Option<int> Rounds = Values.Whole("--rounds", "calls per member, for each row without silence", 6);

    private static readonly Option<bool> RoundRobin = new("--round-robin") { Description = "balance the calls over all members, as etcd's Go client does" };

    public static Command Create()
    {
        var command = new Command("zones", "Counts the round trips between zones that the SDK's calls take.") { Members, RoundTrip, Rounds, RoundRobin };
        command.AddSides();
        command.SetAction(RunAsync);
        return command;
    }

    private static async Task<int> RunAsync(ParseResult typed, CancellationToken stop)
    {
        var roundTrip = TimeSpan.FromMilliseconds(typed.GetValue(RoundTrip));
        List<Side> sides = Side.Choose(
            !typed.GetValue(ServerOptions.OursOnly), !typed.GetValue(ServerOptions.EtcdOnly), typed.GetValue(ServerOptions.Server)?.FullName, stop);
        var calls = new ZoneCalls(roundTrip, typed.GetValue(Rounds), typed.GetValue(RoundRobin) ? EtcdLoadBalancing.RoundRobin : EtcdLoadBalancing.Nearest);
        string folder = WorkFolder.Create(ServerOptions.WorkFolderOf(typed));
        List<(string Title, double[] RoundTrips)> columns = [];
        foreach (Side side in sides)
        {
            using var server = RunningServer.StartHealthy(side, typed.GetValue(Members), folder, side.Name, stop, roundTrip);
            BenchMember leader = server.WaitForLeader(stop);
            foreach ((string zone, BenchMember near) in new[] { ("leader's zone", leader), ("another zone", server.Members.First(member => member != leader)) })
            {
                Console.WriteLine($"{side.Name}, {zone} ...");
                columns.Add(($"{side.Name}, {zone}", await calls.MeasureAsync(server, near, stop).ConfigureAwait(false)));
            }

            if (server.WaitForLeader(stop) != leader)
                throw server.Explain("the leader changed during the measurement");
        }

        Directory.Delete(folder, recursive: true);
        Console.WriteLine($"\n| Mean round trips | {string.Join(" | ", columns.Select(column => column.Title))} |\n| --- |{string.Concat(columns.Select(_ => " ---: |"))}");
        foreach ((int row, string title) in ZoneCalls.Titles.Index())
            Console.WriteLine($"| {title} | {string.Join(" | ", columns.Select(column => column.RoundTrips[row].ToString("0.0", CultureInfo.InvariantCulture)))} |");
        return 0;
    }
}
