using Etcd.Protocol.Errors;
using Etcd.Protocol.Membershippb;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Membership.Versions;

/// <summary>
/// Agrees on the cluster version while this member leads: every few seconds, when it becomes leader, and when another member connects, it asks all
/// members for their versions and proposes the lowest, if that is higher than the agreed one. During a downgrade it proposes the target version, and
/// ends the downgrade once all members have it.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="cluster">The members.</param>
/// <param name="self">This member.</param>
/// <param name="own">This member's version.</param>
/// <param name="downgrades">Ends a downgrade.</param>
/// <param name="downgradeCheck">How often to check whether a downgrade is complete (--downgrade-check-time); zero for never.</param>
/// <param name="calls">Sends requests to the other members.</param>
/// <param name="clock">The clock.</param>
/// <param name="log">Logs changes.</param>
internal sealed class VersionMonitor(
    MemberNode node,
    ClusterState cluster,
    MemberId self,
    ClaimedVersion own,
    Downgrades downgrades,
    TimeSpan downgradeCheck,
    IPeerCalls calls,
    TimeProvider clock,
    ILogger log)
{
    private static readonly Version Oldest = ClaimedVersion.Number(ClaimedVersion.V35.Cluster)!;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);

    private readonly WakeSignal _wake = new();
    private readonly WakeSignal _mayAgree = new();
    private readonly WakeSignal _mayEndDowngrade = new();
    private Task _agreeing = Task.CompletedTask;
    private ClusterState.Snapshot? _settled;

    /// <summary>
    /// Call once per heartbeat interval. While there is nothing to ask, the loops set no timers, which would wake the thread pool.
    /// </summary>
    public void Tick()
    {
        ClusterState.Snapshot now = cluster.Current;
        if (ReferenceEquals(now, _settled) || node.LeadsIn == default)
            return;

        if (IsAgreed(now) && TargetOf(now) is null)
        {
            _settled = now;
            return;
        }

        _mayAgree.Set();
        _mayEndDowngrade.Set();
    }

    /// <summary>
    /// Runs the agreement now: this member became leader and has applied all earlier entries, or a peer became reachable. Any thread.
    /// </summary>
    public void Wake() => _wake.Set();

    /// <summary>Returns the version to propose; null to keep the agreed one.</summary>
    /// <param name="agreed">The agreed version; null if there is none yet.</param>
    /// <param name="lowest">The lowest version of all members; null if one of them is unknown.</param>
    /// <param name="target">The target of a downgrade; null if none is in progress.</param>
    public static string? Decide(string? agreed, Version? lowest, Version? target = null)
    {
        if (agreed is null)
        {
            // A version that all members support is better than none.
            return lowest is null ? ClaimedVersion.MinCluster : DowngradeRules.Text(lowest);
        }

        if (ClaimedVersion.Number(agreed) is not { } now || lowest is null)
            return null;

        if (target is not null)
        {
            // All members must be of the version above the target, which can work in a cluster of the target version. Versions that this server
            // cannot report are left to etcd 3.4's members: 3.5 lowers the cluster version when the first of them joins.
            return target >= Oldest && DowngradeRules.IsValid(now, target) && DowngradeRules.IsValid(lowest, target)
                ? DowngradeRules.Text(target)
                : null;
        }

        return now.Major == lowest.Major && now < lowest ? DowngradeRules.Text(lowest) : null;
    }

    /// <summary>Runs until cancelled.</summary>
    public Task RunAsync(CancellationToken stop) => Task.WhenAll(AgreePeriodicallyAsync(stop), EndDowngradesAsync(stop));

    private async Task AgreePeriodicallyAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await _mayAgree.WaitAsync(Timeout.InfiniteTimeSpan, clock, stop);
                await _wake.WaitAsync(Interval, clock, stop);
                if (node.LeadsIn != default)
                    await AgreeAsync(stop);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                return;
            }
            catch (EtcdErrorException e)
            {
                MembershipLogMessages.ClusterVersionFailed(log, e.Error.Text);
            }
        }
    }

    /// <summary>Asks all members and proposes the result. Fails if the proposal fails; the next interval retries.</summary>
    /// <param name="stop">Cancelled when the member stops.</param>
    public async Task AgreeAsync(CancellationToken stop)
    {
        // Run one at a time: a single member also calls this at startup, and the second run would propose the same version again.
        TaskCompletionSource ended = TaskSource.New();
        await Interlocked.Exchange(ref _agreeing, ended.Task);
        try
        {
            await AgreeInTurnAsync(stop);
        }
        finally
        {
            ended.SetResult();
        }
    }

    private async Task AgreeInTurnAsync(CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        ClusterState.Snapshot now = cluster.Current;
        if (IsAgreed(now))
            return;

        Version? target = TargetOf(now);
        Version?[] versions = await VersionsAsync(now, stop);
        Version? lowest = versions.Contains(null) ? null : versions.Min();
        if (Decide(now.Version, lowest, target) is not { } next)
            return;

        if (target is not null)
            MembershipLogMessages.VersionLowered(log, now.Version!, next);

        var request = new ClusterVersionSetRequest { Ver = next };
        await node.ProposeAsync(RaftCommand.Create(RaftCommandKind.ClusterVersionSet, request.ToByteArray())).WaitAsync(stop);
    }

    private async Task EndDowngradesAsync(CancellationToken stop)
    {
        while (downgradeCheck > TimeSpan.Zero && !stop.IsCancellationRequested)
        {
            try
            {
                await _mayEndDowngrade.WaitAsync(Timeout.InfiniteTimeSpan, clock, stop);
                await Task.Delay(downgradeCheck, clock, stop);
                if (node.LeadsIn != default)
                    await EndDowngradeIfDoneAsync(stop);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                return;
            }
            catch (EtcdErrorException e)
            {
                MembershipLogMessages.DowngradeCancelRefused(log, e.Error.Text);
            }
        }
    }

    private async Task EndDowngradeIfDoneAsync(CancellationToken stop)
    {
        ClusterState.Snapshot now = cluster.Current;
        if (TargetOf(now) is not { } target)
            return;

        Version?[] versions = await VersionsAsync(now, stop);
        if (versions.All(v => v == target))
        {
            MembershipLogMessages.Downgraded(log, DowngradeRules.Text(target));
            await downgrades.SetAsync(Downgrade.None, stop);
        }
    }

    private static Version? TargetOf(ClusterState.Snapshot now) =>
        now.Downgrade is { IsEnabled: true } downgrade ? DowngradeRules.ParseTarget(downgrade.Target) : null;

    /// <summary>Whether the agreed version is the target of the downgrade or, without one, as high as this member's.</summary>
    private bool IsAgreed(ClusterState.Snapshot now) => now.Version is { } agreed
        && (TargetOf(now) is { } target ? ClaimedVersion.Number(agreed) == target : ClaimedVersion.Number(agreed) >= ClaimedVersion.Number(own.Cluster));

    private Task<Version?[]> VersionsAsync(ClusterState.Snapshot now, CancellationToken stop) =>
        Task.WhenAll(now.Members.Select(m => VersionOfAsync(m, stop)));

    private async Task<Version?> VersionOfAsync(Membership.Member member, CancellationToken stop)
    {
        if (member.Id == self)
            return ClaimedVersion.Number(own.Server);

        try
        {
            using var timeout = new CancellationTokenSource(AnswerTimeout, clock);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, timeout.Token);
            PeerVersions versions = await calls.VersionAsync(member.PeerUrls, either.Token);
            return ClaimedVersion.Number(versions.Server);
        }
        catch (Exception e) when (e is PeerCallException or EtcdErrorException || (e is OperationCanceledException && !stop.IsCancellationRequested))
        {
            MembershipLogMessages.VersionUnknown(log, member.Id.ToString(), e.Message);
            return null;
        }
    }
}
