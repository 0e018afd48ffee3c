using System.Text.Json;
using Etcd.Client;
using Etcd.Client.Hosting;

namespace Scheduler;

/// <summary>A scheduled job: it counts the orders, and stores the result in reports/sales. A repeat does no harm.</summary>
internal sealed class SalesReport(IEtcdClient etcd) : IScheduledJob
{
    public async Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken)
    {
        EtcdRangeResult orders = await etcd.Kv.GetRangeAsync(EtcdRange.Prefix("orders/"), new() { CountOnly = true }, stoppingToken);

        // Stands for real work, and leaves time to cancel the run in the key browser.
        await Task.Delay(TimeSpan.FromSeconds(8), stoppingToken);

        // A process that was suspended must not overwrite a later report.
        byte[] report = JsonSerializer.SerializeToUtf8Bytes(new { occurrence.Time, Orders = orders.Count });
        EtcdTxnResult saved = await etcd.Kv.CommitAsync(
            new EtcdTxn().If(occurrence.StillHeld).Then(EtcdOp.Put("reports/sales", report)), cancellationToken: stoppingToken);
        if (!saved.Succeeded)
            throw new InvalidOperationException("The report was not saved, because this instance has lost the run.");
    }
}
