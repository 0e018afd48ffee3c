using System.Text.Json;
using Etcd.Client;

namespace Shop;

/// <summary>Compares the acknowledged orders with those that an etcd watch reports, and counts lost and duplicated orders.</summary>
internal sealed class OrderAudit
{
    private const long Asked = 0;
    private const long Seen = -1;

    private readonly Lock _lock = new();

    // The number of each customer's newest order.
    private readonly Dictionary<string, int> _numbers = [];

    // By the id of an order: Asked, Seen, or the revision at which it was acknowledged. Once it is both seen and acknowledged, it is forgotten.
    private readonly Dictionary<string, long> _open = [];

    private long _revision;

    /// <summary>Orders that were acknowledged, and are not in etcd.</summary>
    public int Lost { get; private set; }

    /// <summary>Orders that etcd has twice, or that took another one's number.</summary>
    public int Doubled { get; private set; }

    public void Ask(string id)
    {
        lock (_lock)
            _open[id] = Asked;
    }

    public void Acknowledge(string id, long revision)
    {
        lock (_lock)
        {
            if (!_open.Remove(id, out long state) || state == Seen)
                return;

            if (revision <= _revision)
                Lost++;
            else
                _open[id] = revision;
        }
    }

    /// <summary>Processes one revision's changes below orders/, or a part of a snapshot.</summary>
    public void Read(EtcdWatchBatch batch)
    {
        lock (_lock)
        {
            if (batch.StartsSnapshot)
                _numbers.Clear();

            foreach (EtcdWatchEvent change in batch.Events)
                Read(change.KeyValue, isNew: batch.Kind != EtcdWatchBatchKind.Snapshot);

            if (batch.Kind == EtcdWatchBatchKind.Snapshot && !batch.EndsSnapshot)
                return;

            // A watch reports a whole revision at once, so an order that it has not reported by now is lost.
            _revision = batch.Revision;
            foreach ((string id, long revision) in _open.Where(order => order.Value > 0 && order.Value <= _revision).ToArray())
            {
                _open.Remove(id);
                Lost++;
            }
        }
    }

    private void Read(EtcdKeyValue order, bool isNew)
    {
        string[] path = order.Key.ToString().Split('/');
        (string customer, string id) = (path[1], path[2]);
        int number = JsonSerializer.Deserialize<JsonElement>(order.Value.Span).GetProperty("Number").GetInt32();
        bool isKnown = _numbers.TryGetValue(customer, out int last);
        _numbers[customer] = Math.Max(number, last);
        if (isNew && (order.Version > 1 || (isKnown && number <= last)))
            Doubled++;
        else if (isNew && isKnown)
            Lost += number - last - 1;

        if (_open.Remove(id, out long state) && state == Asked)
            _open[id] = Seen;
    }
}
