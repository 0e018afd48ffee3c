using System.Globalization;
using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.Protocol.Errors;
using Microsoft.Extensions.Options;
using Samples;

namespace Scheduler;

/// <summary>
/// The work of one partition: every few seconds it ships and counts the orders of its customers. No order is shipped twice.
/// </summary>
internal sealed partial class Shipping(IEtcdClient etcd, IOptionsMonitor<ShopSettings> settings, ILogger<Shipping> log) : IPartitionService
{
    // etcd takes 128 operations in one transaction.
    private const int ParcelMax = 100;

    public async Task RunAsync(EtcdPartition partition, CancellationToken stoppingToken)
    {
        while (true)
        {
            await Task.Delay(TimeSpan.FromSeconds(settings.CurrentValue.ShipEvery), stoppingToken);
            try
            {
                while (await ShipAsync(partition, stoppingToken) == ParcelMax)
                {
                }
            }
            catch (EtcdException e) when ((e.IsTransient || e.OutcomeUnknown) && e.ErrorId != EtcdErrorId.NoSpace)
            {
                // A short outage does not end the ownership. The next attempt reads the outbox again, so it does not matter whether this one
                // succeeded.
                Postponed(log, e.Message);
            }
        }
    }

    /// <summary>Ships some orders and returns how many.</summary>
    private async Task<int> ShipAsync(EtcdPartition partition, CancellationToken cancellationToken)
    {
        // The keys are outbox/CUSTOMER/ID. For a large outbox, put EtcdPartition.IndexOf(customer) into the key, and read only that prefix.
        EtcdKeyValue[] parcel = await etcd.Kv.ListAsync(EtcdRange.Prefix("outbox/"), cancellationToken: cancellationToken)
            .Where(order => partition.Contains(order.Key.ToString().Split('/')[1])).Take(ParcelMax).ToArrayAsync(cancellationToken);
        if (parcel.Length == 0)
            return 0;

        string counter = $"shipped/{partition.Name}";
        EtcdKeyValue? last = await etcd.Kv.GetAsync(counter, cancellationToken: cancellationToken);
        long shipped = last is null ? 0 : long.Parse(last.Value.ToString(), CultureInfo.InvariantCulture);

        // A process that was suspended may still believe that it owns the partition. The first condition makes etcd refuse its write. The second
        // refuses it if an earlier attempt, whose outcome was unknown, has arrived late.
        EtcdTxnResult saved = await etcd.Kv.CommitAsync(
            new EtcdTxn().If(partition.StillHeld, EtcdCompare.Exists(parcel[0].Key)).Then(
                [.. parcel.Select(order => EtcdOp.Delete(order.Key)), EtcdOp.Put(counter, $"{shipped + parcel.Length}")]),
            cancellationToken: cancellationToken);
        return saved.Succeeded ? parcel.Length : 0;
    }

    [LoggerMessage(LogLevel.Warning, "Shipping has to wait: {Reason}")]
    private static partial void Postponed(ILogger log, string reason);
}
