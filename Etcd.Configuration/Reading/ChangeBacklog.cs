using System.Threading.Channels;
using Etcd.Client;
using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Reading;

/// <summary>What the watches have delivered, and the provider has not taken yet.</summary>
/// <param name="Events">For each range, the latest change of each key; null for none.</param>
internal sealed record PendingChanges(Dictionary<EtcdKey, PendingChange>?[] Events)
{
    /// <summary>The revision of the newest event; 0 if there is none.</summary>
    public long Revision { get; set; }

    /// <summary>The revision of the oldest event that may have changed a setting; 0 if there is none.</summary>
    public long FirstRevision { get; set; }

    /// <summary>The revision up to which a single watch has reported everything; 0 if it has not said so.</summary>
    public long Progress { get; set; }
}

/// <param name="Item">Null for a deletion.</param>
/// <param name="Revision">The revision of the change.</param>
internal sealed record PendingChange(EtcdKeyValue? Item, long Revision);

/// <summary>
/// Collects changes while the application is busy with an earlier one, so that it skips to the newest revision. It keeps one
/// change for each key, which bounds its size. Thread-safe.
/// </summary>
internal sealed class ChangeBacklog(int roots, Func<long> revisionInUse, TimeProvider clock)
{
    private readonly Channel<bool> _bell = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
    private readonly Lock _gate = new();
    private PendingChanges? _pending;
    private long _newest;
    private long _currentAt;

    /// <summary>The newest revision that is known to change settings.</summary>
    public long Newest => Volatile.Read(ref _newest);

    /// <summary>When the settings in use were last the newest known; null if they are.</summary>
    public long? BehindSince
    {
        get
        {
            lock (_gate)
                return _newest > revisionInUse() ? _currentAt : null;
        }
    }

    public void Add(int root, EtcdWatchBatch batch)
    {
        lock (_gate)
        {
            PendingChanges pending = _pending ??= new(new Dictionary<EtcdKey, PendingChange>[roots]);
            if (batch.Kind == EtcdWatchBatchKind.Progress)
                pending.Progress = batch.Revision;
            foreach (EtcdWatchEvent change in batch.Events)
            {
                (pending.Events[root] ??= [])[change.Key] = new(change.Type == EtcdEventType.Put ? change.KeyValue : null, batch.Revision);
                pending.Revision = Math.Max(pending.Revision, batch.Revision);

                // Otherwise a provider that selects all keys would respond to its own report with another one.
                if (roots == 1 && BookkeepingKeys.Contains(change.Key))
                    continue;
                pending.FirstRevision = pending.FirstRevision == 0 ? batch.Revision : Math.Min(pending.FirstRevision, batch.Revision);
                _currentAt = _newest > revisionInUse() ? _currentAt : clock.GetTimestamp();
                _newest = Math.Max(_newest, batch.Revision);
            }
        }

        _bell.Writer.TryWrite(true);
    }

    /// <summary>Waits until something was added.</summary>
    public ValueTask<bool> WaitAsync(CancellationToken cancellation) => _bell.Reader.ReadAsync(cancellation);

    public PendingChanges? Take()
    {
        lock (_gate)
            return Interlocked.Exchange(ref _pending, null);
    }

    /// <summary>Forgets everything. The next watch delivers it again, possibly from another store.</summary>
    public void Clear()
    {
        lock (_gate)
            (_pending, _newest) = (null, 0);
    }
}
