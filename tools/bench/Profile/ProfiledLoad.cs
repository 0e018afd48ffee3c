using Etcd.Bench.Compare;
using Etcd.Bench.Load;

namespace Etcd.Bench.Profile;

/// <summary>A load and how the server's processor time for it is divided.</summary>
/// <param name="Title">The heading of its column.</param>
/// <param name="Members">The members of the cluster.</param>
/// <param name="Workload">The calls.</param>
/// <param name="Clients">The number of clients; 0 for an idle cluster.</param>
/// <param name="Rate">The calls per second; 0 for as many as possible.</param>
internal sealed record ProfiledLoad(string Title, int Members, WorkloadKind Workload, int Clients, double Rate = 0)
{
    public static readonly IReadOnlyList<ProfiledLoad> All =
    [
        new("put, 100 clients", 1, WorkloadKind.Put, 100),
        new("range, 100 clients", 1, WorkloadKind.Range, 100),
        // About half of etcd's maximum on two processors.
        new("put, 14,000 a second", 1, WorkloadKind.Put, 100, 14_000),
        new("range, 17,000 a second", 1, WorkloadKind.Range, 100, 17_000),
        new("put, 1 client", 1, WorkloadKind.Put, 1),
        new("500 puts a second, three members", 3, WorkloadKind.Put, 10, 500),
        new("50 puts a second, three members", 3, WorkloadKind.Put, 10, 50),
        new("a second of three idle members", 3, WorkloadKind.Put, Clients: 0),
    ];

    private const int Turns = 5;

    // With more clients, several puts share a sync.
    private const int FewClients = 10;

    // By then, the compiler has done most of its work.
    private static readonly TimeSpan s_warmUp = TimeSpan.FromSeconds(15);

    private bool IsIdle => Clients == 0;

    /// <summary>
    /// Both servers get the same keys, and ours time to compile. Measures it, the echo and etcd in turns.
    /// Only then are stacks sampled, because that changes how many calls share a wake-up.
    /// </summary>
    public LoadProfile Run(Side ours, Side? etcd, EchoServer echo, TimeSpan duration, string folder, CancellationToken stop)
    {
        using var server = RunningServer.StartHealthy(ours, Members, folder, ours.Name, stop);
        using RunningServer? original = etcd is null ? null : RunningServer.StartHealthy(etcd, Members, folder, etcd.Name, stop);
        var load = new LoadOptions
        {
            Host = "127.0.0.1",
            Ports = server.Ports(LoadTarget.All),
            Workload = Workload,
            Clients = Clients,
            Rate = Rate,
            Duration = duration / Turns,
        };
        LoadOptions? ofEtcd = original is null ? null : load with { Ports = original.Ports(LoadTarget.All) };
        if (ofEtcd is not null)
            _ = LoadGenerator.Run(ofEtcd.ForPreload(), [], stop);
        _ = LoadGenerator.Run(load.ForPreload(), [], stop);
        LoadResult warm = LoadGenerator.Run((Members > 1 ? load with { Clients = FewClients, Rate = 500 } : load) with { Duration = s_warmUp }, [], stop);
        // A lone client would call the echo so often that its threads never sleep.
        LoadOptions ofEcho = load with { Ports = [echo.Port], Rate = Clients == 1 ? warm.CallsPerSecond : Rate };

        List<double> all = [], echoed = [], originals = [];
        for (int turn = 0; turn < Turns; turn++)
        {
            all.Add(Microseconds(load, server.ProcessIds, stop));
            if (!IsIdle)
                echoed.Add(Microseconds(ofEcho, [echo.ProcessId], stop));
            if (ofEtcd is not null)
                originals.Add(Microseconds(ofEtcd, original!.ProcessIds, stop));
        }

        double? syncs = IsIdle || Clients > FewClients ? null : Members * BareSync.Microseconds(folder, TimeSpan.FromSeconds(Rate > 0 ? 1 / Rate : 0));
        using var sampler = new StackSampler(server.ProcessIds, folder);
        _ = Microseconds(load with { Duration = duration }, server.ProcessIds, stop);
        Dictionary<ServerStep, int> samples = sampler.Stop(stop);
        double perSample = Median(all)!.Value / samples.Values.Sum();
        return new LoadProfile(samples.ToDictionary(step => step.Key, step => perSample * step.Value), Median(echoed), syncs, Median(originals));
    }

    /// <summary>Lets .NET compile what the echo runs.</summary>
    public static void WarmUp(EchoServer echo, CancellationToken stop) =>
        LoadGenerator.Run(new LoadOptions { Host = "127.0.0.1", Ports = [echo.Port], Duration = s_warmUp }, [], stop);

    private static double? Median(List<double> values) => values.Count == 0 ? null : Medians.Of(values, value => value);

    private double Microseconds(LoadOptions load, IReadOnlyList<int> processIds, CancellationToken stop)
    {
        if (IsIdle)
            return 1e6 * IdleLoad.Cores(processIds, load.Duration, stop);

        LoadResult result = LoadGenerator.Run(load, processIds, stop);
        return result.Errors.Total == 0
            ? result.ServerMicrosecondsPerCall.GetValueOrDefault()
            : throw new LoadFailedException($"{Title}: {result.Errors.MostFrequent.First().Key}");
    }
}
