using Etcd.Server.Archive.Writing;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle;

/// <summary>
/// Runs a member's lifecycle by executing the decisions of <see cref="LifecycleRules"/>, in the server, Etcd.Testing and the
/// simulator. Every change of state is written to the data directory, and the next run of the member starts from there, just as
/// a new process would. Under --auto-bootstrap the process outlives its member, because an orchestrator would only restart a
/// process that exits.
/// </summary>
internal sealed class MemberDriver(LifecycleDependencies dependencies, ProcessStatus status, IMemberPorts ports)
{
    // Requests that are still pending after this wait for something remote: a quorum, or a leader that may never come.
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    // A verdict that has not been written to disk yet.
    private HistoryVerdict? _unsaved;
    private HistoryVerdict? _wait;
    private ArchiveFinding? _finding;
    private IReadOnlyList<ReportedMember>? _members;
    private bool _hasRun;
    private bool _hasNotedFailure;

    /// <summary>Whether a leader that is told to stop transfers its leadership first.</summary>
    public bool HandsOver { get; init; } = true;

    private ServerOptions Options => dependencies.Options;

    /// <summary>Returns the exit code. Throws if the member cannot start.</summary>
    public async Task<int> RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            using var life = CancellationTokenSource.CreateLinkedTokenSource(stop, status.Ordered);
            try
            {
                status.Publish(MemberState.Starting);
                if (status.Order is { } order)
                    await RecoverAsync(order, stop);
                else if (await RunLifetimeAsync(life.Token) is { } exitCode)
                    return exitCode;
            }
            catch (Exception e) when (e is OperationCanceledException or PeerCallException && life.IsCancellationRequested)
            {
                // A stop ends the loop, and a recovery order starts its next iteration.
            }
        }

        return _unsaved is null ? 0 : 1;
    }

    /// <returns>The exit code; null to start again from what the data directory holds.</returns>
    private async Task<int?> RunLifetimeAsync(CancellationToken end)
    {
        new RecoveredDirectory(dependencies).Complete();
        dependencies.Starts.Reload();
        var survey = new PeerFactsCollector(dependencies, status, end);
        if (!dependencies.HasData)
        {
            status.Publish(MemberState.Waiting);
            status.Forget(status.Dialers);
            Task<ClusterBootstrap> finding = ClusterBootstrap.FindAsync(dependencies, status, ports.ListenAsync, end);
            return await RunMemberAsync(await ServeIdleWhileWaitingAsync(finding), survey, end);
        }

        // A member that replays a long log must not look dead to an operator who recovers the cluster.
        var stored = new UnopenedDataFacts(_unsaved ?? _wait ?? dependencies.Starts.HistoryVerdict, dependencies.Starts.WasForceUsed);
        if (Options.AutoBootstrap)
            await ports.ListenAsync();

        LifecycleDecision lifecycleDecision = await ServeIdleWhileWaitingAsync(DecideOnDataAsync(stored, survey));
        if (lifecycleDecision.Step == LifecycleStep.Withdraw)
            return await WithdrawAsync(stored.HistoryVerdict!, survey, end);

        return await RunMemberAsync(ClusterBootstrap.ForMemberWithData(Options) with { IsForceRefused = !lifecycleDecision.Forces }, survey, end);
    }

    private async Task<LifecycleDecision> DecideOnDataAsync(UnopenedDataFacts stored, PeerFactsCollector survey)
    {
        // The flag must not overrule what the process has learned since it started.
        ServerOptions flags = _hasRun ? Options with { ForceNewCluster = false } : Options;
        LifecycleDecision lifecycleDecision;
        while ((lifecycleDecision = dependencies.Rules(flags, stored)).Step == LifecycleStep.Wait)
        {
            status.Publish(MemberState.Starting, Options.AutoBootstrap ? PeerFactsCollector.AnswerAsForced : null);
            stored = await survey.BeforeForcingAsync(stored);
        }

        if (!Options.ForceNewCluster)
        {
            dependencies.Starts.ResetForceUsed();
        }
        else if (flags.ForceNewCluster && !lifecycleDecision.Forces)
        {
            LifecycleLogMessages.ForceRefused(dependencies.Log, lifecycleDecision.Reason);
            dependencies.Starts.MarkForceUsed();
        }

        return lifecycleDecision;
    }

    /// <summary>
    /// Awaits a task that queries the peers, and opens the client ports if it takes long. The member then appears started to
    /// clients and systemd, like a member without a quorum. Otherwise, the members of a new cluster could not be started one after
    /// the other.
    /// </summary>
    private async Task<T> ServeIdleWhileWaitingAsync<T>(Task<T> asking)
    {
        await asking.WaitAtMostAsync(Options.WaitClusterReadyTimeout, dependencies.Clock, CancellationToken.None);
        while (!asking.IsCompleted && status.Answer is null)
            await asking.WaitAtMostAsync(Pause, dependencies.Clock, CancellationToken.None);

        if (!asking.IsCompleted)
            await ports.ServeIdleAsync();

        return await asking;
    }

    private async Task<int?> RunMemberAsync(ClusterBootstrap bootstrap, PeerFactsCollector survey, CancellationToken end)
    {
        end.ThrowIfCancellationRequested();
        status.Publish(MemberState.Starting, status.Answer);
        ServerMember member = ports.Open(bootstrap with { Starts = dependencies.Starts });
        (_hasRun, _hasNotedFailure) = (true, false);
        try
        {
            // An operator has overruled the verdict, if there was one.
            dependencies.Starts.ClearVerdict();
            dependencies.Starts.AddChecksum();
            OpenedDataFacts facts = await survey.BeforeStartAsync(member.Stored, ports.ListenAsync);
            dependencies.Starts.NoteCopy(facts.PeerUrlChange is { IsOccupied: true, IsConfirmed: false });
            if (member.ContinuesAfter(dependencies.Decide(facts)))
            {
                if (facts.PeerUrlChange is { IsConfirmed: false } peerUrlChange)
                {
                    LifecycleLogMessages.OtherUrls(
                        dependencies.Log, member.MemberId.ToString(), InitialCluster.Advertised(Options), peerUrlChange.From);
                }

                end.ThrowIfCancellationRequested();
                await ServeAsync(member, end);
            }
        }
        finally
        {
            NoteFailure(member);
            await member.DisposeAsync();
            // The member may also fail while it stops.
            NoteFailure(member);
            await ports.CloseAsync();
        }

        if (member.Failure is not (null or WrongHistoryException))
            return 1;

        _members = [.. member.Members.Select(static m => new ReportedMember(m.Id.Value, m.Name, m.PeerUrls, m.IsLearner))
            .UnionBy(member.Stored.Members!, static m => m.Id)];
        HostingLogMessages.Closed(dependencies.Log, Options.Name, Options.EffectiveDataDir);
        return null;
    }

    private async Task ServeAsync(ServerMember member, CancellationToken end)
    {
        member.BeginArchiveCheck();
        await ports.ServeAsync(member);
        status.Publish(member);
        using var watching = new CancellationTokenSource();
        Task watch = new PeerHistoryMonitor(dependencies, status, member).RunAsync(watching.Token);
        await member.Ended.WaitAtMostAsync(Timeout.InfiniteTimeSpan, dependencies.Clock, end);
        NoteFailure(member);
        watching.CancelInline();

        member.BeginStop();
        // New calls are refused from here on. Pending ones may need the new leader.
        Task closing = ports.CloseClientsAsync();
        if (HandsOver && member.Failure is null)
            await member.HandOverAsync();

        await closing.WaitAtMostAsync(DrainTimeout, dependencies.Clock, CancellationToken.None);
        member.EndRequests();
        await closing;
        await watch;
    }

    /// <summary>Stores a verdict or logs an error, once, before a bad disk can hang the shutdown.</summary>
    private void NoteFailure(ServerMember member)
    {
        if (_hasNotedFailure || member.Failure is not { } failure)
            return;

        _hasNotedFailure = true;
        switch (failure)
        {
            case WrongHistoryException { Fault: HistoryFault.Rival or HistoryFault.BehindArchive } reason:
                _wait = new HistoryVerdict(reason.Fault, reason.Message, member.MemberId, member.ClusterId) { IsWait = true };
                _finding = reason.Fault == HistoryFault.BehindArchive ? member.ArchiveWriter!.Finding : null;
                break;
            case WrongHistoryException proof:
                _unsaved = new HistoryVerdict(proof.Fault, proof.Message, member.MemberId, member.ClusterId);
                if (TrySaveVerdict() is { } error)
                    LifecycleLogMessages.VerdictNotSaved(dependencies.Log, proof.Message, error);

                break;
            case ClusterStartException:
                HostingLogMessages.FailedToStart(dependencies.Log, failure);
                break;
            default:
                HostingLogMessages.MemberFailed(dependencies.Log, failure);
                break;
        }
    }

    /// <returns>The error message; null if the verdict is saved.</returns>
    private string? TrySaveVerdict()
    {
        try
        {
            if (_unsaved is not null)
                dependencies.Starts.SaveVerdict(_unsaved);

            _unsaved = null;
            return null;
        }
        catch (IOException e)
        {
            return e.Message;
        }
    }

    private async Task<int?> WithdrawAsync(HistoryVerdict historyVerdict, PeerFactsCollector survey, CancellationToken end)
    {
        status.Publish(historyVerdict);
        bool isRemoved = historyVerdict.Fault == HistoryFault.Removed;
        bool stays = Options.AutoBootstrap || historyVerdict.IsWait;
        if (stays)
            await ports.ListenAsync();

        if (stays || _unsaved is not null)
            await ports.ServeIdleAsync();

        if (isRemoved)
            HostingLogMessages.ServerError(dependencies.Log, ServerMember.RemovedText);

        // After an exit, the next process would serve the data again.
        while (TrySaveVerdict() is not null)
            await Task.Delay(Pause, dependencies.Clock, end);

        MemberReport own = await StoredLogInspector.DescribeAsync(new(historyVerdict.State), dependencies, end) with { Members = _members };
        var facts = new WithdrawnFacts(historyVerdict, own, Peers: []) { Finding = _finding };
        status.Publish(historyVerdict, facts.Own);
        for (bool? wasAlone = null; ; await Task.Delay(2 * Pause, dependencies.Clock, end))
        {
            LifecycleStep step = dependencies.Decide(facts = await survey.WhileWithdrawnAsync(facts)).Step;
            if (step is LifecycleStep.Replace or LifecycleStep.Resume)
            {
                if (step == LifecycleStep.Replace)
                {
                    LifecycleLogMessages.SetAside(
                        dependencies.Log, historyVerdict.Evidence, dependencies.SetAside(isRemoved ? ".removed" : ".rolled-back"));
                }
                else
                {
                    LifecycleLogMessages.WaitEnded(dependencies.Log);
                }

                (_wait, _finding) = (null, null);
                return null;
            }

            if (wasAlone != (facts.Serving.Length == 0))
                LifecycleLogMessages.Withdrawn(dependencies.Log, Options.EffectiveDataDir, OperatorAdvice.For(Options, facts));

            if (!stays)
                break;

            if (isRemoved && wasAlone is null)
                LifecycleLogMessages.StaysRemoved(dependencies.Log, historyVerdict.Member.ToString(), Options.EffectiveDataDir);

            wasAlone = facts.Serving.Length == 0;
            if (step == LifecycleStep.Withdraw)
                await Task.Delay(Timeout.InfiniteTimeSpan, dependencies.Clock, end);
        }

        if (isRemoved)
            HostingLogMessages.DataMustBeRemoved(dependencies.Log);

        return isRemoved ? 0 : 1;
    }

    /// <summary>Executes a recovery order. A failure leaves the data directory unchanged.</summary>
    private async Task RecoverAsync(RecoveryOrder order, CancellationToken stop)
    {
        await ports.ListenAsync();
        await ports.ServeIdleAsync();
        RecoveryLogMessages.Recovering(dependencies.Log, order.DescribeSource());
        try
        {
            RecoveredStart start = await new RecoveryExecutor(dependencies, order).RunAsync(stop);
            RecoveryLogMessages.Recovered(
                dependencies.Log, order.DescribeSource(), start.Restored, start.Revision, start.Leases, new MemberId(order.Member).ToString());
            (_unsaved, _wait, _finding) = (null, null, null);
            status.EndRecovery(failure: null);
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException or InsufficientMemoryException)
        {
            RecoveryLogMessages.Failed(dependencies.Log, order.DescribeSource(), e.Message);
            status.EndRecovery(e.Message);
        }
    }
}
