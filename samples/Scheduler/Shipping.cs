using System.Globalization;
using Etcd.Client;
using Etcd.Client.Hosting;
using Microsoft.Extensions.Options;
using Samples;

namespace Scheduler;

/// <summary>The leader's work: it ships the orders in the outbox every few seconds, and counts them. None is shipped twice.</summary>
internal sealed partial class Shipping(IEtcdClient etcd, IOptionsMonitor<ShopSettings> settings, ILogger<Shipping> log) : ILeaderService
{
    // etcd takes 128 operations in one transaction.
    private const int ParcelMax = 100;

    public async Task RunAsync(EtcdLeadership leadership, CancellationToken stoppingToken)
    {
        while (true)
        {
            await Task.Delay(TimeSpan.FromSeconds(settings.CurrentValue.ShipEvery), stoppingToken);
            try
            {
                while (await ShipAsync(leadership, stoppingToken) == ParcelMax)
                {
                }
            }
            catch (EtcdException e) when (e.IsTransient || e.OutcomeUnknown)
            {
                // A short outage does not end the leadership. The next attempt reads the outbox again, so it does not matter whether this one
                // succeeded.
                Postponed(log, e.Message);
            }
        }
    }

    /// <summary>Ships some orders and returns how many.</summary>
    private async Task<int> ShipAsync(EtcdLeadership leadership, CancellationToken cancellationToken)
    {
        EtcdRangeResult outbox = await etcd.Kv.GetRangeAsync(EtcdRange.Prefix("outbox/"), new() { Limit = ParcelMax }, cancellationToken);
        if (outbox.Items.Count == 0)
            return 0;

        EtcdKeyValue? last = await etcd.Kv.GetAsync("shipped", cancellationToken: cancellationToken);
        long shipped = last is null ? 0 : long.Parse(last.Value.ToString(), CultureInfo.InvariantCulture);

        // A process that was suspended may still believe that it leads. The condition makes etcd refuse its write.
        EtcdTxnResult saved = await etcd.Kv.CommitAsync(
            new EtcdTxn().If(leadership.StillHeld).Then(
                [.. outbox.Items.Select(order => EtcdOp.Delete(order.Key)), EtcdOp.Put("shipped", $"{shipped + outbox.Items.Count}")]),
            cancellationToken: cancellationToken);
        return saved.Succeeded ? outbox.Items.Count : 0;
    }

    [LoggerMessage(LogLevel.Warning, "Shipping has to wait: {Reason}")]
    private static partial void Postponed(ILogger log, string reason);
}
