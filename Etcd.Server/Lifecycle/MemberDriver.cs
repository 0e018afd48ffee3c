using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Membership;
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
internal sealed class MemberDriver(LifecycleParts parts, ProcessStatus status, IMemberPorts ports)
{
    // Requests that are still pending after this wait for something remote: a quorum, or a leader that may never come.
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    // A verdict that has not been written to disk yet.
    private Verdict? _unsaved;
    private Member[] _peers = [];
    private bool _hasRun;
    private bool _hasNotedFailure;

    /// <summary>Whether a leader that is told to stop transfers its leadership first.</summary>
    public bool HandsOver { get; init; } = true;

    private ServerOptions Options => parts.Options;

    /// <summary>Returns the exit code. Throws if the member cannot start.</summary>
    public async Task<int> RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            using var life = CancellationTokenSource.CreateLinkedTokenSource(stop, status.Ordered);
            try
            {
                status.Show(MemberState.Starting);
                if (status.Order is { } order)
                    await RecoverAsync(order, stop);
                else if (await LiveAsync(life.Token) is { } exitCode)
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
    private async Task<int?> LiveAsync(CancellationToken end)
    {
        new RecoveredFolder(parts).Complete();
        parts.Starts.Reload();
        var survey = new PeerSurvey(parts, status, end);
        if (!parts.HasData)
        {
            status.Show(MemberState.Waiting);
            status.Forget(status.Dialers);
            return await RunMemberAsync(await StayLiveAsync(ClusterBootstrap.FindAsync(parts, status, ports.ListenAsync, end)), survey, end);
        }

        // A member that replays a long log must not look dead to an operator who recovers the cluster.
        var stored = new StoredFacts(_unsaved ?? parts.Starts.Verdict, parts.Starts.HasSpentForce);
        if (Options.AutoBootstrap)
            await ports.ListenAsync();

        Decision decision = await StayLiveAsync(DecideOnDataAsync(stored, survey));
        if (decision.Step == NextStep.Withdraw)
            return await WithdrawAsync(stored.Verdict!, survey, end);

        return await RunMemberAsync(ClusterBootstrap.ForMemberWithData(Options) with { IsForceRefused = !decision.Forces }, survey, end);
    }

    private async Task<Decision> DecideOnDataAsync(StoredFacts stored, PeerSurvey survey)
    {
        // The flag must not overrule what the process has learned since it started.
        ServerOptions flags = _hasRun ? Options with { ForceNewCluster = false } : Options;
        Decision decision;
        while ((decision = parts.Rules(flags, stored)).Step == NextStep.Wait)
        {
            status.Show(MemberState.Starting, Options.AutoBootstrap ? PeerSurvey.AnswerAsForced : null);
            stored = await survey.BeforeForcingAsync(stored);
        }

        if (decision.Forces)
        {
            parts.Starts.NoteSince(parts.Clock);
        }
        else if (!Options.ForceNewCluster)
        {
            parts.Starts.RenewForce();
        }
        else if (flags.ForceNewCluster && !decision.Forces)
        {
            LifecycleLog.ForceRefused(parts.Log, decision.Reason);
            parts.Starts.SpendForce();
        }

        return decision;
    }

    /// <summary>
    /// Awaits a task that queries the peers, and opens the client ports if it takes long. The member then appears started to
    /// clients and systemd, like a member without a quorum. Otherwise, the members of a new cluster could not be started one after
    /// the other.
    /// </summary>
    private async Task<T> StayLiveAsync<T>(Task<T> asking)
    {
        await asking.WaitAtMostAsync(Options.WaitClusterReadyTimeout, parts.Clock, CancellationToken.None);
        while (!asking.IsCompleted && status.Answer is null)
            await asking.WaitAtMostAsync(Pause, parts.Clock, CancellationToken.None);

        if (!asking.IsCompleted)
            await ports.ServeIdleAsync();

        return await asking;
    }

    private async Task<int?> RunMemberAsync(ClusterBootstrap bootstrap, PeerSurvey survey, CancellationToken end)
    {
        end.ThrowIfCancellationRequested();
        status.Show(MemberState.Starting, status.Answer);
        EtcdMember member = ports.Open(bootstrap with { Starts = parts.Starts });
        (_hasRun, _hasNotedFailure) = (true, false);
        try
        {
            // An operator has overruled the verdict, if there was one.
            parts.Starts.Acquit();
            parts.Starts.AddChecksum();
            OpenFacts facts = await survey.BeforeStartAsync(member.Stored, ports.ListenAsync);
            parts.Starts.NoteCopy(facts.Move is { IsOccupied: true, IsConfirmed: false });
            if (member.ContinuesAfter(parts.Decide(facts)))
            {
                if (facts.Move is { IsConfirmed: false } move)
                    LifecycleLog.OtherUrls(parts.Log, member.MemberId.ToString(), InitialCluster.Advertised(Options), move.From);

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

        _peers = [.. member.Members.Where(m => m.Id != member.MemberId)];
        HostingLog.Closed(parts.Log, Options.Name, Options.EffectiveDataDir);
        return null;
    }

    private async Task ServeAsync(EtcdMember member, CancellationToken end)
    {
        member.NotePeersServed(null);
        await ports.ServeAsync(member);
        status.Show(member);
        using var watching = new CancellationTokenSource();
        Task watch = new PeerWatch(parts, status, member).RunAsync(watching.Token);
        await member.Ended.WaitAtMostAsync(Timeout.InfiniteTimeSpan, parts.Clock, end);
        NoteFailure(member);
        watching.CancelInline();

        member.BeginStop();
        // New calls are refused from here on. Pending ones may need the new leader.
        Task closing = ports.CloseClientsAsync();
        if (HandsOver && member.Failure is null)
            await member.HandOverAsync();

        await closing.WaitAtMostAsync(AnswerTimeout, parts.Clock, CancellationToken.None);
        member.EndRequests();
        await closing;
        await watch;
    }

    /// <summary>Stores a verdict or logs an error, once, before a bad disk can hang the shutdown.</summary>
    private void NoteFailure(EtcdMember member)
    {
        if (_hasNotedFailure || member.Failure is not { } failure)
            return;

        _hasNotedFailure = true;
        switch (failure)
        {
            case WrongHistoryException proof:
                _unsaved = new Verdict(proof.Fault, proof.Message, member.MemberId, member.ClusterId);
                if (TrySaveVerdict() is { } error)
                    LifecycleLog.VerdictNotSaved(parts.Log, proof.Message, error);

                break;
            case ClusterStartException:
                HostingLog.FailedToStart(parts.Log, failure);
                break;
            default:
                HostingLog.MemberFailed(parts.Log, failure);
                break;
        }
    }

    /// <returns>The error message; null if the verdict is saved.</returns>
    private string? TrySaveVerdict()
    {
        try
        {
            if (_unsaved is not null)
                parts.Starts.Condemn(_unsaved);

            _unsaved = null;
            return null;
        }
        catch (IOException e)
        {
            return e.Message;
        }
    }

    private async Task<int?> WithdrawAsync(Verdict verdict, PeerSurvey survey, CancellationToken end)
    {
        status.Show(verdict);
        bool isRemoved = verdict.Fault == HistoryFault.Removed;
        if (Options.AutoBootstrap || _unsaved is not null)
            await ports.ServeIdleAsync();

        if (isRemoved)
            HostingLog.ServerError(parts.Log, EtcdMember.RemovedText);

        // After an exit, the next process would serve the data again.
        while (TrySaveVerdict() is not null)
            await Task.Delay(Pause, parts.Clock, end);

        var facts = new WithdrawnFacts(verdict, await StoredLog.DescribeAsync(new(verdict.State), parts, end), Serving: []);
        status.Show(verdict, facts.Own);
        for (bool? wasAlone = null; ; await Task.Delay(2 * Pause, parts.Clock, end))
        {
            NextStep step = parts.Decide(facts = await survey.WhileWithdrawnAsync(facts, _peers)).Step;
            if (step == NextStep.Replace)
            {
                LifecycleLog.SetAside(parts.Log, verdict.Evidence, parts.SetAside(isRemoved ? ".removed" : ".rolled-back"));
                return null;
            }

            if (wasAlone != (facts.Serving.Count == 0))
                LifecycleLog.Withdrawn(parts.Log, Options.EffectiveDataDir, Advice.For(Options, facts));

            if (!Options.AutoBootstrap)
                break;

            if (isRemoved && wasAlone is null)
                LifecycleLog.StaysRemoved(parts.Log, verdict.Member.ToString(), Options.EffectiveDataDir);

            wasAlone = facts.Serving.Count == 0;
            if (step == NextStep.Withdraw)
                await Task.Delay(Timeout.InfiniteTimeSpan, parts.Clock, end);
        }

        if (isRemoved)
            HostingLog.DataMustBeRemoved(parts.Log);

        return isRemoved ? 0 : 1;
    }

    /// <summary>Executes a recovery order. A failure leaves the data directory unchanged.</summary>
    private async Task RecoverAsync(RecoveryOrder order, CancellationToken stop)
    {
        await ports.ListenAsync();
        await ports.ServeIdleAsync();
        RecoveryLog.Recovering(parts.Log, order.DescribeSource());
        try
        {
            RecoveredStart start = await new RecoveryRun(parts, order).RunAsync(stop);
            RecoveryLog.Recovered(parts.Log, order.DescribeSource(), start.Restored, start.Revision, start.Leases, new MemberId(order.Member).ToString());
            _unsaved = null;
            status.EndRecovery(failure: null);
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException or InsufficientMemoryException)
        {
            RecoveryLog.Failed(parts.Log, order.DescribeSource(), e.Message);
            status.EndRecovery(e.Message);
        }
    }
}
