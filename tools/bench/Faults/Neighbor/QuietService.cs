using System.Collections.Concurrent;
using Etcd.Bench.Faults.Clients;
using Etcd.Client;

namespace Etcd.Bench.Faults.Neighbor;

/// <summary>The well-behaved user: it takes locks, reads its settings, starts watches and holds a leadership, with the SDK's default options.</summary>
internal sealed class QuietService(EtcdClient client, CancellationToken cancellationToken)
{
    public const string Prefix = "quiet/";
    public const int CallsPerSecond = 30;
    public const int SessionSeconds = 5;

    private const int Settings = 20;

    // LockAsync and StartAsync have no timeout of their own.
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<string, int> _errors = [];

    /// <summary>The messages of the failed calls, with their counts.</summary>
    public IReadOnlyDictionary<string, int> Errors => _errors;

    public async Task WriteSettingsAsync()
    {
        for (int i = 0; i < Settings; i++)
            await client.Kv.PutAsync($"{Prefix}settings/{i}", new string('s', 100), null, cancellationToken);
    }

    /// <summary>Works until a disturbance has ended.</summary>
    /// <param name="disturb">Runs it, and returns when it began and ended.</param>
    public async Task<QuietFigures> MeasureAsync(Func<Task<(long From, long To)>> disturb)
    {
        _errors.Clear();
        await using EtcdSession session = await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(SessionSeconds), cancellationToken);
        EtcdLeadership leadership = await new EtcdElection(session, $"{Prefix}leader/{Guid.NewGuid():n}").CampaignAsync("quiet", cancellationToken);
        using var stop = new CancellationTokenSource();
        (RequestHistory locks, RequestHistory reads, RequestHistory watches) = (new(), new(), new());
        var loops = Task.WhenAll(
            Repeat(locks, async limit => await (await new EtcdMutex(session, $"{Prefix}locks/{Guid.NewGuid():n}").LockAsync(limit)).DisposeAsync()),
            Repeat(reads, async limit => await client.Kv.GetRangeAsync(EtcdRange.Prefix(Prefix + "settings/"), null, limit)),
            Repeat(watches, async limit => await (await client.Watch.StartAsync(EtcdRange.Prefix(Prefix + "settings/"), null, limit)).DisposeAsync()));
        (long from, long to) period;
        try
        {
            period = await disturb();
        }
        finally
        {
            await stop.CancelAsync();
            await loops;
        }

        RequestHistory[] all = [locks, reads, watches];
        RequestFigures[] whole = [.. all.Select(history => history.Summarize(period.from, long.MaxValue / 2))];
        return new QuietFigures(
            [.. all.Select(history => history.P99(period.from, period.to))], whole.Sum(calls => calls.Count), whole.Sum(calls => calls.Failed), leadership.IsLost);

        Task Repeat(RequestHistory history, Func<CancellationToken, Task> call) => OpenLoop.RunAsync(CallsPerSecond, () => CallAsync(call), history, stop.Token);
    }

    private async Task CallAsync(Func<CancellationToken, Task> call)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(CallTimeout);
        try
        {
            await call(limit.Token);
        }
        catch (Exception e)
        {
            _errors.AddOrUpdate(e is EtcdSessionLostException ? "the session is lost" : e.Message, 1, (_, count) => count + 1);
            throw;
        }
    }
}

/// <summary>What the quiet user saw during one flood.</summary>
/// <param name="P99">Of a lock with its release, of a read, and of starting a watch.</param>
/// <param name="Calls">All three kinds.</param>
/// <param name="Failed">Those that failed.</param>
/// <param name="LostLease">Whether it lost its session, and with it the leadership.</param>
internal sealed record QuietFigures(IReadOnlyList<TimeSpan> P99, int Calls, int Failed, bool LostLease);
