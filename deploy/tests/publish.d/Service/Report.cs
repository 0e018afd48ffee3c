using Etcd.Client;
using Etcd.Client.Hosting;

namespace Service;

/// <summary>Leaves a key that shows that the schedule has run.</summary>
internal sealed class Report(IEtcdClient etcd, IConfiguration settings) : IScheduledJob
{
    public async Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken) =>
        await etcd.Kv.PutAsync($"data/{settings["Aspire:Etcd:Configuration:ServiceName"]}/report", "done", cancellationToken: stoppingToken);
}
