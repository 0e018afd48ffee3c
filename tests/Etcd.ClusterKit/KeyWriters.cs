using System.Collections.Concurrent;
using Etcd.Client;

namespace Etcd.ClusterKit;

/// <summary>Puts each key once through the SDK, until it is disposed. Unlike the history of one key, that can be checked after a compaction.</summary>
internal sealed class KeyWriters : IAsyncDisposable
{
    public const string Prefix = "load/";

    // Leaves the CPU to a member that restarts.
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(20);

    private readonly ConcurrentDictionary<string, long> _acknowledged = [];
    private readonly ConcurrentQueue<EtcdException> _failures = [];
    private readonly Task _writing;
    private volatile bool _isStopped;

    public KeyWriters(IEtcdClient client, int writers = 4) =>
        _writing = Task.WhenAll(Enumerable.Range(0, writers).Select(_ => WriteAsync(client)));

    public int Acknowledged => _acknowledged.Count;

    public IReadOnlyCollection<EtcdException> Failures => _failures;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>Requires that a member has every acknowledged put at its revision, and that no put was applied twice.</summary>
    public async Task VerifyAsync(IEtcdClient member)
    {
        KeyValuePair<string, long>[] acknowledged = _acknowledged.ToArray();
        var stored = (await member.Kv.GetRangeAsync(EtcdRange.Prefix(Prefix), null, Cancel)).Items.ToDictionary(static kv => kv.Key.ToString());
        Assert.All(acknowledged, put => Assert.Equal(put.Value, Assert.Contains(put.Key, stored).ModRevision));
        Assert.All(stored.Values, static kv => Assert.Equal(1, kv.Version));
    }

    public async ValueTask DisposeAsync()
    {
        _isStopped = true;
        await _writing;
    }

    private async Task WriteAsync(IEtcdClient client)
    {
        while (!_isStopped)
        {
            string key = $"{Prefix}{Guid.NewGuid():n}";
            try
            {
                _acknowledged[key] = (await client.Kv.PutAsync(key, "value", null, Cancel)).Revision;
            }
            catch (EtcdException e)
            {
                _failures.Enqueue(e);
            }

            await Task.Delay(Pace, Cancel);
        }
    }
}
