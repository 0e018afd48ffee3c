using Etcd.Client.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.LockWorker;

/// <summary>An instance for PartitionProofTests. It joins after its first line of input, and shuts down when its input ends.</summary>
internal sealed class PartitionWorker : IPartitionService
{
    public static async Task RunAsync(string name, string url, int count)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddEtcdClient(url);
        builder.Services.AddEtcdPartitions("work", count, options => options.Instance = name).AddPartitionService<PartitionWorker>();
        using IHost host = builder.Build();
        Console.WriteLine("ready");
        Console.ReadLine();
        await host.StartAsync();
        Console.In.ReadToEnd();
        await host.StopAsync();
    }

    public async Task RunAsync(EtcdPartition partition, CancellationToken stoppingToken)
    {
        Console.WriteLine($"start {partition.Name} {DateTime.UtcNow.Ticks}");
        await Task.Delay(Timeout.Infinite, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Console.WriteLine($"stop {partition.Name} {DateTime.UtcNow.Ticks}");
    }
}
