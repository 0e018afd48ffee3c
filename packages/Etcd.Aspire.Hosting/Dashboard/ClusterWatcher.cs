using System.Collections.Immutable;
using System.Globalization;
using Aspire.Hosting.Run;
using Etcd.Client;
using Microsoft.Extensions.Hosting;

namespace Aspire.Hosting.Dashboard;

/// <summary>Keeps the dashboard's view of clusters and members up to date.</summary>
internal sealed class ClusterWatcher(DistributedApplicationModel model, ResourceNotificationService notifications, ClusterClients clients) : BackgroundService
{
    public const string MemberIcon = "Database";

    private const string LeaderIcon = "Crown";

    /// <summary>The state of a cluster that was serving and has stopped serving.</summary>
    private const string Unhealthy = MemberState.Unhealthy;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await Task.WhenAll(model.Resources.OfType<EtcdClusterResource>().Select(c => WatchAsync(c, stoppingToken)));
        }
        catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
        {
            // If the application ends while it starts, the host would report this as a failure.
        }
    }

    private async Task WatchAsync(EtcdClusterResource cluster, CancellationToken stoppingToken)
    {
        var states = new Dictionary<EtcdMemberResource, MemberState>();
        using var timer = new PeriodicTimer(Interval);
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            EtcdMemberResource[] paused = [.. cluster.Members.Where(static m => m.IsPaused)];
            ClusterReport report = await clients.GetReportAsync(cluster, stoppingToken);
            foreach (MemberReport member in report.Members)
            {
                // The member was marked as paused but responded, so somebody else has resumed it.
                if (member.Status is not null && paused.Contains(member.Member))
                    member.Member.IsPaused = false;

                await MemberProcess.ShowAsync(member.Member, notifications);
                if (!states.TryGetValue(member.Member, out MemberState? state))
                    states[member.Member] = state = new MemberState();

                string icon = member == report.Leader ? LeaderIcon : MemberIcon;
                // Aspire itself drops an update that changes nothing.
                await notifications.PublishUpdateAsync(
                    member.Member, s => With(state.Update(s, member) with { IconName = icon }, Describe(member, report.Leader?.Status)));
            }

            UrlSnapshot[] links = ClusterLinks.Of(cluster, report, model);
            // Aspire checks a healthy resource only every 30 seconds, but immediately when its state changes.
            await notifications.PublishUpdateAsync(
                cluster, s => ClusterLinks.AddTo(With(cluster.HasServed ? WithState(s, report.Failure) : s, Describe(report)), links));
        }
    }

    private static (string Name, object? Value)[] Describe(MemberReport member, EtcdMemberStatus? leader)
    {
        EtcdMemberStatus? status = member.Status;
        return
        [
            ("Role", Role(member)),
            ("Revision", status?.Header.Revision),
            // The two responded at different moments, so the member may even appear to be ahead.
            ("Entries behind the leader", status is null || leader is null ? null : Math.Max(0, (long)(leader.RaftIndex - status.RaftAppliedIndex))),
            ("Database size", status is null ? null : Size(status.DbSizeBytes)),
            ("Database size in use", status is null ? null : Size(status.DbSizeInUseBytes)),
            ("Alarms", status is null ? null : member.Alarms is [_, ..] alarms ? string.Join(", ", alarms) : "none"),
            ("Problem", member.Problem),
            ("Version", status?.Version),
        ];
    }

    private static (string Name, object? Value)[] Describe(ClusterReport report) =>
    [
        // The resource list shows this property in its Source column.
        (CustomResourceKnownProperties.Source, report.Leader is { } leader ? $"Leader: {leader.Member.Name}" : "No leader"),
        ("Leader", report.Leader?.Member.Name ?? "none"),
        ("Available members", string.Create(CultureInfo.InvariantCulture, $"{report.Serving} of {report.Votes}")),
        ("Failure tolerance", report.FailureTolerance),
        ("Why it is unhealthy", report.Failure),
        ("Problems", report.Failure is null && report.Problems.Any() ? string.Join("; ", report.Problems) : null),
        ("Revision", report.Members.Max(static m => m.Status?.Header.Revision)),
    ];

    private static string? Role(MemberReport member) =>
        member.Status is null ? null
        : member.Status.Leader == 0 ? "without a leader"
        : member.IsLearner ? "learner"
        : member.Leads ? "leader"
        : "follower";

    private static string Size(long bytes) => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1048576.0:0.0} MiB");

    private static CustomResourceSnapshot WithState(CustomResourceSnapshot snapshot, string? failure)
    {
        string? shown = snapshot.State?.Text;
        return failure is not null && shown == KnownResourceStates.Running ? snapshot with { State = new ResourceStateSnapshot(Unhealthy, KnownResourceStateStyles.Error) }
            : failure is null && shown == Unhealthy ? snapshot with { State = KnownResourceStates.Running }
            : snapshot;
    }

    private static CustomResourceSnapshot With(CustomResourceSnapshot snapshot, (string Name, object? Value)[] properties)
    {
        ImmutableArray<ResourcePropertySnapshot> others = snapshot.Properties.RemoveAll(p => properties.Any(n => n.Name == p.Name));
        return snapshot with
        {
            Properties = [.. properties.Where(static p => p.Value is not null).Select(static p => new ResourcePropertySnapshot(p.Name, p.Value) { IsHighlighted = true }), .. others],
        };
    }
}
