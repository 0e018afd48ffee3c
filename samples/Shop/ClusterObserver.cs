using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using Etcd.Client;
using Microsoft.Extensions.Options;
using Samples;

namespace Shop;

/// <summary>Polls the status of the members and the schedulers, and holds the state that the page shows.</summary>
internal sealed class ClusterObserver(
    IEtcdClient etcd, IOptionsMonitor<ShopSettings> settings, IConfiguration configuration, CustomerSimulator customerSimulator, OrderAudit orderAudit, OrderStatistics minute)
    : BackgroundService
{
    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan s_membersInterval = TimeSpan.FromSeconds(5);

    // The AppHost kills or freezes a member on request. Null without the AppHost.
    private readonly string? _control = configuration["Cluster:Control"];

    private readonly RecentEvents _recentEvents = new();
    private MemberProbe[] _members = [];
    private Shipper[] _shippers = [];
    private long _shipped;
    private PageState? _now;

    /// <summary>Yields the state twice a second.</summary>
    public async IAsyncEnumerable<PageState> ReadAsync(CancellationToken stopping, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stopping, cancellationToken);
        while (!either.IsCancellationRequested)
        {
            if (_now is { } state)
                yield return state;

            await Task.Delay(s_interval, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Kills the leader's process. Returns false if there is no leader.</summary>
    public async Task<bool> KillLeaderAsync(CancellationToken cancellationToken)
    {
        if (await InjectFaultAsync(HttpMethod.Delete, cancellationToken) is not { } leader)
            return false;

        _recentEvents.Killed(leader.Now.Name);
        return true;
    }

    /// <summary>Suspends the leader's process for a few seconds. Returns false if there is no leader, or a member is still frozen.</summary>
    public async Task<bool> FreezeLeaderAsync(CancellationToken cancellationToken)
    {
        if (await InjectFaultAsync(HttpMethod.Put, cancellationToken) is not { } leader)
            return false;

        leader.MarkFrozen();
        _recentEvents.Frozen(leader.Now.Name);
        return true;
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // Not sampled, so that the dashboard does not list a trace for each poll.
        using Activity unseen = new Activity("observe").SetIdFormat(ActivityIdFormat.W3C).Start();
        unseen.ActivityTraceFlags = ActivityTraceFlags.None;
        await Task.WhenAll(
            RepeatAsync(s_membersInterval, ListMembersAsync, stoppingToken),
            RepeatAsync(s_interval, AskSchedulersAsync, stoppingToken),
            RepeatAsync(s_interval, ShowAsync, stoppingToken));
    }

    /// <summary>Runs an action at an interval. While etcd does not respond, the page keeps showing the last known state.</summary>
    private static async Task RepeatAsync(TimeSpan interval, Func<CancellationToken, ValueTask> act, CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(interval);
        do
        {
            try
            {
                await act(stoppingToken);
            }
            catch (EtcdException)
            {
            }
        }
        while (await timer.WaitForNextTickAsync(stoppingToken));
    }

    /// <summary>Asks the AppHost to inject a fault into the leader. Returns the affected member, if any.</summary>
    private async Task<MemberProbe?> InjectFaultAsync(HttpMethod fault, CancellationToken cancellationToken)
    {
        if (_control is null || _members.FirstOrDefault(m => m.Now.Role == Member.Leads) is not { } leader)
            return null;

        using var http = new HttpClient();
        using var request = new HttpRequestMessage(fault, $"{_control}/{leader.Now.Name}");
        using HttpResponseMessage response = await http.SendAsync(request, cancellationToken);
        return response.IsSuccessStatusCode ? leader : null;
    }

    private async ValueTask ListMembersAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<EtcdMember> members = await etcd.Cluster.ListMembersAsync(linearizable: false, cancellationToken: cancellationToken);
        // A newly added member has no name until it has started.
        IEnumerable<EtcdMember> started = members.Where(m => m.Name.Length > 0).OrderBy(m => m.Name, StringComparer.Ordinal);
        _members = [.. started.Select(m => Array.Find(_members, p => p.Id == m.Id) ?? new MemberProbe(etcd, m))];
    }

    private async ValueTask AskSchedulersAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<EtcdPartitionStatus> partitions = (await etcd.GetPartitionGroupAsync("Scheduler/shipping", cancellationToken))?.Partitions ?? [];
        _shippers = [.. partitions.GroupBy(p => p.Owner, p => p.Name).OrderBy(g => g.Key, StringComparer.Ordinal).Select(g => new Shipper(g.Key, [.. g]))];
        EtcdRangeResult counters = await etcd.Kv.GetRangeAsync(EtcdRange.Prefix("shipped"), cancellationToken: cancellationToken);
        _shipped = counters.Items.Sum(counter => long.Parse(counter.Value.ToString(), CultureInfo.InvariantCulture));
    }

    private ValueTask ShowAsync(CancellationToken cancellationToken)
    {
        foreach (MemberProbe member in _members)
            member.Ask(cancellationToken);

        Member[] members = [.. _members.Select(m => m.Now)];
        Shipper[] shippers = _shippers;
        string? shipping = shippers is [] || shippers.Any(s => s.Name is null) ? null : string.Join(" and ", shippers.Select(s => s.Name));
        _recentEvents.Add(members.FirstOrDefault(m => m.Role == Member.Leads)?.Name, shipping);
        Moment[] moments = minute.EndMoment(members.ToDictionary(m => m.Name, m => m.Role), shipping);
        double[] now = [.. moments.TakeLast(4).SelectMany(m => m.Latencies).Order()];
        double[] all = [.. moments.SelectMany(m => m.Latencies).Order()];
        var orders = new OrderMetrics(
            minute.Orders, orderAudit.Lost, orderAudit.Doubled, minute.Errors, minute.Price, now.Length / 2.0, Quantile(now, 0.5), Quantile(all, 0.99));
        _now = new PageState(
            members, shippers, _shipped, settings.CurrentValue, orders, moments, _recentEvents.Newest, customerSimulator.AreHurried, _control is not null);
        return ValueTask.CompletedTask;
    }

    private static double Quantile(double[] sorted, double share) => sorted.Length == 0 ? 0 : sorted[(int)(sorted.Length * share)];
}
