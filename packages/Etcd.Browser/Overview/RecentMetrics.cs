using System.Collections.Immutable;
using Etcd.Browser.Stores;
using Etcd.Client;
using Etcd.Ctl.Diagnosis.Survey;

namespace Etcd.Browser.Overview;

/// <summary>The activity between two readings of the members' metrics. Each value is null if it is unknown.</summary>
/// <param name="Writes">Revisions per second.</param>
/// <param name="Latency">The mean latency of writes in milliseconds; also null if there were no writes.</param>
/// <param name="LeaderChanges">How many new leaders a member has seen.</param>
internal sealed record ActivitySample(double? Writes, double? Latency, double? LeaderChanges);

/// <summary>Reads /metrics from the endpoints while the program runs, so that the overview opens with the last minutes. That needs no user.</summary>
internal sealed class RecentMetrics(EtcdBrowserOptions options, TimeProvider clock) : BackgroundService
{
    public const int SamplesMax = 60;

    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private const string Latencies = "etcd_server_request_duration_seconds";

    private volatile ImmutableList<ActivitySample> _samples = [];

    /// <summary>The oldest first, one per <see cref="Interval"/>.</summary>
    public IReadOnlyList<ActivitySample> Samples => _samples;

    /// <summary>Compares each process with itself: counters start again at a restart, and a load balancer may lead to any member.</summary>
    public static ActivitySample Compare(IEnumerable<MetricsPage> before, IEnumerable<MetricsPage> after, TimeSpan elapsed)
    {
        (MetricsPage Before, MetricsPage After)[] members = [.. before.Join(after, ProcessOf, ProcessOf, static (one, other) => (one, other))];
        double writes = members.Sum(static m => OfWrites(m.After, "_count") - OfWrites(m.Before, "_count"));
        double seconds = members.Sum(static m => OfWrites(m.After, "_sum") - OfWrites(m.Before, "_sum"));
        return new(
            Increase("etcd_debugging_mvcc_current_revision") / elapsed.TotalSeconds,
            writes > 0 ? 1000 * seconds / writes : null,
            Increase("etcd_server_leader_changes_seen_total"));

        // A restore sets the revision back.
        double? Increase(string name) => members.Select(m => m.After.Value(name) - m.Before.Value(name)).Where(static n => n >= 0).Max();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        EtcdClientOptions connection = Store.WithoutUser(options.Store);
        connection.Timeout = Interval / 2;
        using var timer = new PeriodicTimer(Interval, clock);
        (MetricsPage[] Pages, long Time)? last = null;
        do
        {
            long time = clock.GetTimestamp();
            MetricsPage?[] read =
                await Task.WhenAll(connection.Endpoints.Select(async url => (await MetricsReader.ReadAsync(url, connection, stoppingToken)).Page));
            MetricsPage[] pages = [.. read.OfType<MetricsPage>().DistinctBy(ProcessOf)];
            if (last is { } previous)
                _samples = [.. _samples.TakeLast(SamplesMax - 1), Compare(previous.Pages, pages, clock.GetElapsedTime(previous.Time, time))];

            last = (pages, time);
        }
        while (await timer.WaitForNextTickAsync(stoppingToken));
    }

    private static (ulong, double?) ProcessOf(MetricsPage page) => (Observation.IdIn(page), page.Value("process_start_time_seconds"));

    private static double OfWrites(MetricsPage page, string suffix) =>
        page[Latencies + suffix].Where(static sample => sample["type"] is "Put" or "Txn" or "DeleteRange").Sum(static sample => sample.Value);
}
