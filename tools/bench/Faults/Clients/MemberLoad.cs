using System.Collections.Concurrent;

namespace Etcd.Bench.Faults.Clients;

/// <summary>One member's own writers, readers and lease holders. Disposal stops them and waits for the outstanding responses.</summary>
internal sealed class MemberLoad : IAsyncDisposable
{
    public const int PutsPerSecond = 20;
    public const int ReadsPerSecond = 10;
    public const int LeasesPerTtl = 3;
    private const int ValueBytes = 64;

    public static readonly IReadOnlyList<int> Ttls = [3, 5, 10];

    private readonly RequestHistory _puts = new();
    private readonly RequestHistory _reads = new();
    private readonly RequestHistory _renewals = new();
    private readonly RequestHistory _ticks = new();
    private readonly ConcurrentBag<Task> _loops = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _abort;
    private readonly LeaseHolder[] _leases;

    /// <summary>Starts the puts and reads.</summary>
    /// <param name="endpoints">The member, followed by those to which its keep-alives may fail over.</param>
    /// <param name="key">The key to put and read.</param>
    /// <param name="extraPutsPerSecond">Puts on top of the base load.</param>
    /// <param name="cancellationToken">Aborts all requests.</param>
    public MemberLoad(IReadOnlyList<MemberClient> endpoints, string key, int extraPutsPerSecond, CancellationToken cancellationToken)
    {
        _abort = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        _leases = [.. Ttls.SelectMany(ttl => Enumerable.Repeat(ttl, LeasesPerTtl)).Select(ttl => new LeaseHolder(ttl, endpoints, _renewals))];
        _loops.Add(OpenLoop.RunAsync(PutsPerSecond + extraPutsPerSecond, PutAsync, _puts, _stop.Token));
        _loops.Add(OpenLoop.RunAsync(ReadsPerSecond, () => endpoints[0].GetAsync(key, _abort.Token), _reads, _stop.Token));
        _loops.Add(OpenLoop.RunAsync(ReadsPerSecond, () => Task.CompletedTask, _ticks, _stop.Token));

        Task PutAsync() => endpoints[0].PutAsync(MemberClient.RandomPut(key, ValueBytes), _abort.Token);
    }

    public IEnumerable<int> LostTtls => _leases.Where(lease => lease.IsLost).Select(lease => lease.Ttl);

    /// <summary>Grants the leases of each TTL spread over one renewal interval: survival depends on how recent the last renewal was.</summary>
    public Task StartLeasesAsync(MemberClient grantor) => Task.WhenAll(_leases.Select(async (lease, i) =>
    {
        await Task.Delay(TimeSpan.FromSeconds(lease.Ttl / 3.0) * (i % LeasesPerTtl) / LeasesPerTtl, _abort.Token);
        await lease.GrantAsync(grantor, _abort.Token);
        _loops.Add(lease.RenewAsync(_stop.Token, _abort.Token));
        await lease.AttachKeyAsync(grantor, _abort.Token);
    }));

    public Task CheckLeasesAsync(MemberClient witness) => Task.WhenAll(_leases.Select(lease => lease.CheckAsync(witness, _abort.Token)));

    /// <summary>Summarizes a period. Call it after disposal, when every request has an outcome.</summary>
    public MemberFigures Summarize(long from, long to) => new(
        _puts.Summarize(from, to),
        _reads.Summarize(from, to),
        _renewals.Summarize(from, to),
        [.. LostTtls]);

    /// <summary>The highest latency of a request that does nothing.</summary>
    public TimeSpan TimerLag(long from, long to) => _ticks.Summarize(from, to).Slowest;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        _abort.CancelAfter(MemberClient.Deadline);
        await Task.WhenAll(_loops);
        _stop.Dispose();
        _abort.Dispose();
    }
}
