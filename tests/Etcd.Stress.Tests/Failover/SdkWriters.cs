using System.Collections.Concurrent;
using Etcd.Client;
using Etcd.Protocol.Mvccpb;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Stress.Tests.Failover;

/// <summary>Puts distinct values to one key, through an SDK client with default options. No call is repeated.</summary>
internal sealed class SdkWriters : IAsyncDisposable
{
    private const string Key = "key";
    private const int Writers = 6;

    // Leaves the CPU to a member that restarts.
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(100);

    private readonly ServerCluster _cluster;
    private readonly EtcdClient _client;
    private readonly Task _writing;
    private readonly ConcurrentDictionary<string, long> _revisions = [];
    private readonly ConcurrentDictionary<string, EtcdException> _failures = [];
    private volatile bool _isAtFullSpeed;
    private volatile bool _isStopped;
    private int _calls;

    /// <summary>Starts to write: to all members, or to the proxy if there is one.</summary>
    public SdkWriters(ServerCluster cluster, string? proxy = null)
    {
        _cluster = cluster;
        _client = new EtcdClient(proxy ?? string.Join(',', cluster.Members.Select(member => member.Addresses.ClientUrl)));
        _writing = Task.WhenAll(Enumerable.Range(0, Writers).Select(_ => WriteAsync()));
    }

    public int Calls => Volatile.Read(ref _calls);

    public ICollection<EtcdException> Failures => _failures.Values;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Injects a fault while puts are in flight, and waits until they succeed again.</summary>
    public async Task WriteThroughAsync(Func<Task> fault)
    {
        _isAtFullSpeed = true;
        await WaitForPutsAsync();
        await fault();
        await WaitForPutsAsync();
        _isAtFullSpeed = false;
    }

    /// <summary>Stops writing. Checks that the members are equal, no put was applied twice, and each caller was told the truth.</summary>
    /// <returns>The key's version.</returns>
    public async Task<long> VerifyAsync()
    {
        await StopAsync();
        long revision = await MemberContents.RequireEqualAsync(_cluster, Token);
        IReadOnlyList<Event> events = await MemberContents.EventsAsync(_cluster.Members[0], revision, Token);
        ILookup<string, long> applied = events.ToLookup(e => e.Kv.Value.ToStringUtf8(), e => e.Kv.ModRevision);
        TestContext.Current.SendDiagnosticMessage($"{Calls} calls, {_failures.Count} failed, version {events[^1].Kv.Version}");

        Assert.All(_revisions, put => Assert.Equal([put.Value], applied[put.Key]));
        Assert.All(_failures, put => Assert.True(applied[put.Key].Count() <= (put.Value.OutcomeUnknown ? 1 : 0), $"{put}"));
        return events[^1].Kv.Version;
    }

    public void AssertNoneFailed()
    {
        if (Failures.FirstOrDefault() is { } failure)
            Assert.Fail($"{_failures.Count} of {Calls} puts failed: {failure}\n{_cluster.Logs()}");
    }

    public async ValueTask DisposeAsync()
    {
        await using (_client)
            await StopAsync();
    }

    private Task StopAsync()
    {
        _isStopped = true;
        return _writing;
    }

    private Task WaitForPutsAsync()
    {
        int wanted = _revisions.Count + (10 * Writers);
        return _cluster.WaitUntilAsync("puts to succeed", () => Task.FromResult(_revisions.Count >= wanted), Token);
    }

    private async Task WriteAsync()
    {
        while (!_isStopped)
        {
            string value = $"{Guid.NewGuid():n}";
            Interlocked.Increment(ref _calls);
            try
            {
                _revisions[value] = (await _client.Kv.PutAsync(Key, value, null, Token)).Revision;
            }
            catch (EtcdException e)
            {
                _failures[value] = e;
            }

            if (!_isAtFullSpeed)
                await Task.Delay(Pace, Token);
        }
    }
}
