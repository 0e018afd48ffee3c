using System.Globalization;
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
        new("put at half", 1, WorkloadKind.Put, 1000, 17_000) { RunsAtHalfOfEtcdsMaximum = true },
        new("range at half", 1, WorkloadKind.Range, 1000, 22_000) { RunsAtHalfOfEtcdsMaximum = true },
        new("put, 1 client", 1, WorkloadKind.Put, 1),
        new("500 puts a second, three members", 3, WorkloadKind.Put, 10, 500),
        new("50 puts a second, three members", 3, WorkloadKind.Put, 10, 50),
        new("a second of three idle members", 3, WorkloadKind.Put, Clients: 0),
    ];

    /// <summary>The measured time of a turn. It holds a whole number of heartbeats, and begins and ends between two calls at 50 a second.</summary>
    public static readonly TimeSpan TurnLength = TimeSpan.FromMilliseconds(300);

    private const int WarmUpClients = 10;

    // By then, the compiler has done most of its work.
    private static readonly TimeSpan s_warmUp = TimeSpan.FromSeconds(15);

    /// <summary>Whether the rate is half of etcd's maximum, where etcd is measured.</summary>
    public bool RunsAtHalfOfEtcdsMaximum { get; init; }

    private bool IsIdle => Clients == 0;

    /// <summary>
    /// All servers get the same keys, and those on .NET time to compile. Measures them in turns.
    /// Only then are stacks sampled, because that changes how many calls share a wake-up.
    /// </summary>
    public LoadProfile Run(Side ours, Side? etcd, TimeSpan duration, string folder, CancellationToken stop)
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
        };
        if (original is not null)
        {
            LoadOptions ofEtcd = load with { Ports = original.Ports(LoadTarget.All) };
            _ = Drive(ofEtcd.ForPreload(), [], stop);
            if (RunsAtHalfOfEtcdsMaximum)
                load = load with { Rate = Math.Round(Drive(ofEtcd with { Rate = 0, Duration = duration }, [], stop).CallsPerSecond / 2) };
        }

        Prepare(load, stop);
        MeasuredTurns all = new(), originals = new();
        List<Action<int>> measured = [turn => all.Add(Measure(load, turn, server.ProcessIds, stop))];
        if (original is not null)
            measured.Add(turn => originals.Add(Measure(load with { Ports = original.Ports(LoadTarget.All) }, turn, original.ProcessIds, stop)));
        Turns.Take((int)Math.Ceiling(duration / TurnLength), measured);

        using var stacks = new StackSampler(server.ProcessIds, folder);
        for (int turn = 0; turn < all.Count; turn++)
            _ = Measure(load with { OnMeasuring = stacks.Switch }, all.Count + turn, server.ProcessIds, stop);

        return new LoadProfile(
            RunsAtHalfOfEtcdsMaximum ? string.Create(CultureInfo.InvariantCulture, $"{Title}, {load.Rate:N0} a second") : Title,
            Divide(all, stacks.Stop(stop)),
            original is null ? null : originals.PerCall);
    }

    /// <summary>Divides what was measured among the steps, by their samples.</summary>
    private static Dictionary<ServerStep, double> Divide(MeasuredTurns measured, Dictionary<ServerStep, int> samples)
    {
        double perSample = measured.PerCall / samples.Values.Sum();
        return samples.ToDictionary(step => step.Key, step => perSample * step.Value);
    }

    /// <summary>Puts the keys and warms the server up.</summary>
    private void Prepare(LoadOptions load, CancellationToken stop)
    {
        _ = Drive(load.ForPreload(), [], stop);
        _ = Drive((Members > 1 ? load with { Clients = WarmUpClients, Rate = 500 } : load) with { Duration = s_warmUp }, [], stop);
    }

    /// <summary>Measures a turn. For an idle cluster, seconds stand for calls.</summary>
    private (double Microseconds, double Calls) Measure(LoadOptions load, int turn, IReadOnlyList<int> processIds, CancellationToken stop)
    {
        load = load.ForTurn(turn) with { Duration = TurnLength, Ramp = Turns.ShortRamp, MayStall = true };
        if (!IsIdle)
        {
            LoadResult result = Drive(load, processIds, stop);
            return (result.ServerCpu.GetValueOrDefault().TotalMicroseconds, result.Calls);
        }

        load.OnMeasuring?.Invoke(true);
        double cores = IdleLoad.Cores(processIds, load.Duration, stop);
        load.OnMeasuring?.Invoke(false);
        return (cores * load.Duration.TotalMicroseconds, load.Duration.TotalSeconds);
    }

    private LoadResult Drive(LoadOptions load, IReadOnlyList<int> processIds, CancellationToken stop)
    {
        LoadResult result = LoadGenerator.Run(load, processIds, stop);
        return result.Errors.Total == 0 ? result : throw new LoadFailedException($"{Title}: {result.Errors.MostFrequent.First().Key}");
    }
}
