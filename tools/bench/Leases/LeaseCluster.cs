using System.CommandLine;
using System.Diagnostics;
using Etcd.Bench.Compare;
using Etcd.Bench.Options;
using Etcd.Client;

namespace Etcd.Bench.Leases;

/// <summary>One row of a table: a distance between the members, and the measurement that returns its cells.</summary>
internal sealed record LeasePoint(int RoundTripMilliseconds, Func<LeaseCluster, Task<FormattableString>> MeasureAsync);

/// <summary>Three members with authentication, and a user who may write only <see cref="Prefix"/>.</summary>
internal sealed class LeaseCluster(RunningServer server)
{
    public const string Prefix = "app/";

    private const string User = "app";

    private readonly string _password = Guid.NewGuid().ToString("N");

    public RunningServer Server => server;

    /// <summary>Measures each point on a new cluster of each side.</summary>
    public static async Task<int> PrintTableAsync(ParseResult typed, string[] columns, IEnumerable<LeasePoint> points, CancellationToken stop)
    {
        List<Side> sides = Side.Choose(
            !typed.GetValue(ServerOptions.OursOnly), !typed.GetValue(ServerOptions.EtcdOnly), typed.GetValue(ServerOptions.Server)?.FullName, stop);
        string folder = WorkFolder.Create(ServerOptions.WorkFolderOf(typed));
        Console.WriteLine($"| Server | Round trip, ms | {string.Join(" | ", columns)} |\n|---|---:|{string.Concat(columns.Select(_ => "---:|"))}");
        foreach ((LeasePoint point, Side side) in points.SelectMany(point => sides.Select(side => (point, side))))
        {
            // Signing in a thousand clients would otherwise take over a minute.
            using var server = RunningServer.StartHealthy(
                side, 3, folder, side.Name, stop, TimeSpan.FromMilliseconds(point.RoundTripMilliseconds), ["--bcrypt-cost=4"]);
            var cluster = new LeaseCluster(server);
            await cluster.EnableAuthAsync(stop);
            Console.WriteLine($"| {side.Name} | {point.RoundTripMilliseconds} | {FormattableString.Invariant(await point.MeasureAsync(cluster))} |");
        }

        Directory.Delete(folder, recursive: true);
        return 0;
    }

    /// <summary>A client for one member or all, with default options unless its probes are off.</summary>
    public EtcdClient Connect(BenchMember? member = null, bool sendsProbes = true)
    {
        var options = new EtcdClientOptions { Endpoints = UrlsOf(member is null ? server.Members : [member]), Username = User, Password = _password };
        if (!sendsProbes)
            options.HangTimeout = Timeout.InfiniteTimeSpan;
        return new(options);
    }

    /// <summary>Reads the members' metrics, because their status needs a user.</summary>
    public async Task<BenchMember> FindLeaderAsync(CancellationToken stop)
    {
        using var http = new HttpClient();
        for (var waited = Stopwatch.StartNew(); waited.Elapsed < TimeSpan.FromSeconds(30); await Task.Delay(100, stop))
        {
            foreach ((BenchMember member, string url) in server.Members.Zip(UrlsOf(server.Members)))
            {
                if ((await http.GetStringAsync(new Uri($"{url}/metrics"), stop)).Contains("\netcd_server_is_leader 1", StringComparison.Ordinal))
                    return member;
            }
        }

        throw server.Explain("no member leads");
    }

    private static string[] UrlsOf(IEnumerable<BenchMember> members) => [.. members.Select(static member => $"http://127.0.0.1:{member.Port}")];

    private async Task EnableAuthAsync(CancellationToken stop)
    {
        await using var admin = new EtcdClient(new EtcdClientOptions { Endpoints = UrlsOf([server.WaitForLeader(stop)]) });
        foreach (string name in new[] { "root", User })
        {
            await admin.Auth.AddRoleAsync(name, cancellationToken: stop);
            await admin.Auth.AddUserAsync(name, _password, cancellationToken: stop);
            await admin.Auth.GrantRoleAsync(name, name, cancellationToken: stop);
        }

        await admin.Auth.GrantPermissionAsync(User, EtcdPermissionType.ReadWrite, EtcdRange.Prefix(Prefix), cancellationToken: stop);
        await admin.Auth.EnableAsync(cancellationToken: stop);
    }
}
