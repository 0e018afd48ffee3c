using System.Globalization;
using System.Text.Json;
using Etcd.Client;
using Microsoft.Extensions.Options;
using Samples;

namespace Orders;

/// <summary>Places orders. Each customer's orders are numbered without a gap, however many instances of this service run.</summary>
internal sealed class OrderBook(
    IEtcdLocks locks, IEtcdClient etcd, PaymentProvider provider, IOptionsMonitor<ShopSettings> settings, IOptionsMonitor<PaymentSettings> payment)
{
    /// <summary>Places an order, or finds it if it was placed before. Returns null if the lock was lost meanwhile.</summary>
    /// <exception cref="PaymentRefusedException">The order cannot be paid.</exception>
    public async Task<Receipt?> PlaceAsync(string customer, string id, CancellationToken cancellationToken)
    {
        string currency = payment.CurrentValue.Currency;
        string paidAt = provider.Authorize(currency);

        // The lock allows one order per customer at a time, across all instances.
        await using EtcdLock held = await locks.AcquireAsync($"customers/{customer}", cancellationToken);

        // A transaction reads both keys in one round trip.
        var readOrder = EtcdOp.Get($"orders/{customer}/{id}");
        var readLast = EtcdOp.Get($"customers/{customer}");
        EtcdTxnResult read = await etcd.Kv.CommitAsync(new EtcdTxn().Then(readOrder, readLast), cancellationToken: cancellationToken);
        if (read.ResultOf(readOrder).Items is [var placed])
            return ReceiptOf(JsonSerializer.Deserialize<Order>(placed.Value.Span)!, placed.ModRevision);

        int number = read.ResultOf(readLast).Items is [var last] ? int.Parse(last.Value.ToString(), CultureInfo.InvariantCulture) + 1 : 1;
        var order = new Order(number, settings.CurrentValue.Price, currency, paidAt, held.FencingRevision);

        // A process that was suspended may have lost the lock without knowing it. The condition makes etcd refuse its order.
        EtcdTxnResult saved = await etcd.Kv.CommitAsync(
            new EtcdTxn().If(held.StillHeld).Then(
                EtcdOp.Put($"orders/{customer}/{id}", JsonSerializer.SerializeToUtf8Bytes(order)),
                EtcdOp.Put($"customers/{customer}", $"{number}"),
                EtcdOp.Put($"outbox/{customer}/{id}", "")),
            cancellationToken: cancellationToken);
        return saved.Succeeded ? ReceiptOf(order, saved.Revision) : null;
    }

    private static Receipt ReceiptOf(Order order, long revision) => new(order.Number, order.Price, order.Currency, order.PaidAt, revision);
}
