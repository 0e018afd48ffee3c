using System.Threading.Channels;
using Etcd.Client.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.Bench.Features;

/// <summary>Schedules and partitions, shared by three instances of an application. Each has a host and a client of its own.</summary>
internal static class WorkFeatures
{
    private const int Instances = 3;

    public static Feature[] All { get; } =
    [
        new("schedule", 10, "schedules", TriggerAsync),
        new("partition", 100, "partitions", MoveAsync),
    ];

    /// <summary>Starts instances that share <see cref="FeatureScene.Size"/> schedules, which run only when triggered.</summary>
    /// <returns>The schedules, and a reader that gets an item for each run.</returns>
    public static async Task<(IEtcdSchedule[] Schedules, ChannelReader<EtcdOccurrence> Runs)> StartSchedulesAsync(FeatureScene scene, int instances)
    {
        scene.DeleteLater("schedules/" + scene.Prefix);
        var runs = Channel.CreateUnbounded<EtcdOccurrence>();
        string[] names = [.. Enumerable.Range(0, scene.Size).Select(i => $"{scene.Prefix}{i}")];
        IHost[] hosts = await StartAsync(scene, instances, services =>
        {
            services.AddSingleton(runs.Writer);
            foreach (string name in names)
                services.AddEtcdSchedule<Job>(name, "@yearly", null, static options => options.Overlap = EtcdOverlapPolicy.Wait);
        });
        IEtcdSchedule[] schedules = [.. names.Select(hosts[0].Services.GetRequiredKeyedService<IEtcdSchedule>)];
        await scene.RepeatAsync(scene.Size, async i =>
        {
            while ((await schedules[i].GetStatusAsync(scene.Stop))?.Instances.Count != instances)
                await Task.Delay(10, scene.Stop);
        });
        return (schedules, runs.Reader);
    }

    // An operation triggers a schedule, and waits until its job runs.
    private static async Task<FeatureLoad> TriggerAsync(FeatureScene scene)
    {
        (IEtcdSchedule[] schedules, ChannelReader<EtcdOccurrence> runs) = await StartSchedulesAsync(scene, Instances);
        int next = 0;
        return new([async () =>
        {
            await schedules[next++ % schedules.Length].TriggerAsync(scene.Stop);
            await runs.ReadAsync(scene.Stop);
        }]);
    }

    // An operation moves one partition: the third instance starts, takes its share, and stops.
    private static async Task<FeatureLoad> MoveAsync(FeatureScene scene)
    {
        int share = scene.Size / Instances;
        Workers[] staying = [.. Enumerable.Range(0, Instances - 1).Select(static _ => new Workers())];
        foreach (Workers workers in staying)
            await StartAsync(scene, 1, services => Add(services, workers));
        await scene.UntilAsync(IsBalanced);
        return new([JoinAndLeaveAsync]) { OperationsPerCall = 2 * share };

        async Task JoinAndLeaveAsync()
        {
            var joining = new Workers();
            using IHost host = Build(scene, services => Add(services, joining));
            await host.StartAsync(scene.Stop);
            await scene.UntilAsync(() => joining.Count >= share);
            await host.StopAsync(scene.Stop);
            await scene.UntilAsync(IsBalanced);
        }

        bool IsBalanced() => staying.All(workers => workers.Count == scene.Size / staying.Length);

        void Add(IServiceCollection services, Workers workers) =>
            services.AddSingleton(workers).AddEtcdPartitions(scene.Prefix + "outbox", scene.Size).AddPartitionService<Workers>();
    }

    private static Task<IHost[]> StartAsync(FeatureScene scene, int instances, Action<IServiceCollection> add) =>
        Task.WhenAll(Enumerable.Range(0, instances).Select(async _ =>
        {
            IHost host = Build(scene, add);
            scene.Defer(host.Dispose);
            scene.Defer(() => host.StopAsync(CancellationToken.None));
            await host.StartAsync(scene.Stop);
            return host;
        }));

    private static IHost Build(FeatureScene scene, Action<IServiceCollection> add)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddLogging().AddEtcdClient(string.Join(',', scene.Urls));
        add(builder.Services);
        return builder.Build();
    }

    private sealed class Job(ChannelWriter<EtcdOccurrence> runs) : IScheduledJob
    {
        public async Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken) => await runs.WriteAsync(occurrence, stoppingToken);
    }

    /// <summary>Counts the partitions that it works on.</summary>
    private sealed class Workers : IPartitionService
    {
        private int _count;

        public int Count => Volatile.Read(ref _count);

        public async Task RunAsync(EtcdPartition partition, CancellationToken stoppingToken)
        {
            Interlocked.Increment(ref _count);
            await Task.Delay(Timeout.Infinite, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Interlocked.Decrement(ref _count);
        }
    }
}
