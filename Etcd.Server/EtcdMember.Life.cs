using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Api.Issuers;
using Etcd.Server.Api.Provisioning;
using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Leadership;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Peers.Services;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server;

/// <content>Start and stop, and the work of the step threads and the timer.</content>
internal sealed partial class EtcdMember
{
    private static readonly TimeSpan RedialTimeMax = TimeSpan.FromSeconds(3);

    /// <summary>Starts the threads, connects to the other members and publishes this member's attributes.</summary>
    public void Start()
    {
        LogStart();
        Audit?.LoadedIssuers(_auth.Issuers?.List ?? IssuerList.None);
        // Before the steps start: the first entries that they apply are the members.
        _peers.Start(_node);
        bool alone = _recovered.IsNew && _cluster.Current.Members.Count == 1;
        _ticksToAdvance = alone || !_options.InitialElectionTickAdvance ? 0 : AdvanceMilliseconds / _options.HeartbeatMilliseconds;
        _host.Start(this);
        _node.Start();
        _ = PublishAsync();
        _ = ServeAsync();
        _ = LeaveIfRemovedAsync();
        _ = new ReplacedMember(MemberId, _node, _cluster, _peers.Calls, _starts, _settings.RequestTimeout, _clock, _log)
            .VoteAgainAsync(_stopping.Token);
        _monitoring = _versions.RunAsync(_stopping.Token);
        _followingIssuers = _auth.Issuers?.RunAsync(list => Audit?.LoadedIssuers(list)) ?? Task.CompletedTask;
        _upkeep.Start(_stopping.Token);
        _restores.Start();
    }

    /// <summary>
    /// Called before a clean stop. A leader transfers leadership to the connected voter with the longest log, so that the others need not
    /// wait for an election timeout. A follower catches up with the leader. Never throws; takes half a second at most.
    /// </summary>
    public async Task HandOverAsync()
    {
        if (_node.LeadsIn == default)
        {
            LeadershipLog.TransferSkipped(_log, MemberId.ToString(), Leader.ToString(), "local server is not leader");
            await CatchUpAsync();
            return;
        }

        Membership.Member[] voters = [.. Members.Where(m => !m.IsLearner)];
        if (voters.Length < 2)
        {
            LeadershipLog.TransferSkipped(_log, MemberId.ToString(), Leader.ToString(), "single voting member cluster");
            return;
        }

        IReadOnlyList<MemberProgress> progress = await ProgressOrNoneAsync();
        MemberId? target = voters
            .Select(m => (m.Id, ActiveFor: _peers.ActiveFor(m.Id)))
            .Where(m => m.ActiveFor is not null && m.Id != MemberId)
            .OrderByDescending(m => progress.FirstOrDefault(p => p.Member == m.Id).Match.Value)
            .ThenByDescending(m => m.ActiveFor)
            .Select(m => (MemberId?)m.Id)
            .FirstOrDefault();
        try
        {
            await (target is { } to
                ? _changes.MoveLeaderAsync(to, HandOverTimeout, CancellationToken.None)
                : Task.FromException(EtcdErrors.Unhealthy.ToException()));
        }
        catch (EtcdErrorException e)
        {
            LeadershipLog.TransferFailed(_log, MemberId.ToString(), e.Error.Text);
        }
    }

    /// <summary>Ends streams from now on; pending requests are still answered. <see cref="DisposeAsync"/> follows.</summary>
    public void BeginStop() => _stopping.Cancel();

    /// <summary>Answers pending requests with "server stopped". The member takes no further part in the cluster.</summary>
    public void EndRequests() => _node.Stop();

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
            return;

        BeginStop();
        _node.Stop();
        await _host.StopAsync();
        SaveCommitIndex();
        await _peers.DisposeAsync();
        Fail(_started);
        Fail(_serving);
        await _monitoring;
        await _followingIssuers;
        await _upkeep.EndedAsync();
        await FinishArchiveAsync();
        await _prepared.StopAsync();
        // Nothing writes to the folders any more, so another process may lock them from here on.
        _recovered.Dispose();
        AuditOutput?.Dispose();
        _meter.Dispose();
        (_auth.Tokens as IDisposable)?.Dispose();
        _leadership.Dispose();
        _stopping.Dispose();
    }

    /// <summary>Forgets a member whose process just ended, as the simulator's do: only its metrics are known outside of it.</summary>
    public void Abandon() => _meter.Dispose();

    private static void Fail(TaskCompletionSource awaited) => awaited.TryFail(EtcdErrors.Stopped.ToException());

    /// <summary>
    /// Runs a step, on one thread at a time per step. Returns when to run it again unless woken earlier: zero if there is more to do.
    /// </summary>
    public TimeSpan Run(MemberStep step) => step switch
    {
        MemberStep.Log => _node.RunLogOnce() ? TimeSpan.Zero : Timeout.InfiniteTimeSpan,
        MemberStep.Apply => _node.RunApplyOnce(),
        MemberStep.Store => RunStore(),
        MemberStep.Archive => _archive?.RunOnce() ?? Timeout.InfiniteTimeSpan,
        _ => RunWatches(),
    };

    /// <summary>Called once per heartbeat interval.</summary>
    public void Tick()
    {
        _node.Tick();
        // There may be any number of tokens.
        if (_auth.IsEnabled && ++_ticks % _settings.Node.StallTicks == 0)
            _host.Completions.Post(new WorkItem(_auth.Tokens.RunOnce));

        AdvanceElection();
        _leadership.Tick();
        _upkeep.Tick();
        _attributes.Tick();
        _versions.Tick();
        bool keepsLeases = Leases.IsPrimary;
        int reached = _peers.ActivePeers;
        if ((keepsLeases && !_keptLeases) || reached > _peersReached)
        {
            // The version of an unreachable member was unknown, so the cluster version may be lower than necessary.
            _versions.Wake();
        }

        if (reached > _peersReached)
            _upkeep.OnPeerReached();

        _keptLeases = keepsLeases;
        _peersReached = reached;
    }

    /// <summary>
    /// At startup no leader is known. Once other members are connected, waiting for a whole election timeout is pointless, but an existing leader
    /// gets one heartbeat interval to announce itself.
    /// </summary>
    private void AdvanceElection()
    {
        if (_ticksToAdvance == 0)
            return;

        _ticksToAdvance--;
        int active = _peers.ActivePeers;
        if (!Leader.IsNone)
        {
            _ticksToAdvance = 0;
        }
        else if (active > 1)
        {
            _ticksToAdvance = 0;
            int ticks = _settings.ElectionTicks - TicksLeftToWait;
            MemberLog.ElectionAdvanced(_log, MemberId.ToString(), ticks, _settings.ElectionTicks, active);
            for (int i = 0; i < ticks; i++)
                _node.Tick();
        }
    }

    /// <summary>Gets all writes that were acknowledged so far (ReadIndex), so that an offline backup of this member has them.</summary>
    private async Task CatchUpAsync()
    {
        if (Leader.IsNone || _peers.ActiveFor(Leader) is null)
        {
            LeadershipLog.NotCaughtUp(_log, MemberId.ToString(), "no leader is connected");
            return;
        }

        try
        {
            using var limit = new CancellationTokenSource(HandOverTimeout, _clock);
            await _node.LinearizeAsync(limit.Token);
        }
        catch (Exception e) when (e is EtcdErrorException or OperationCanceledException)
        {
            // The others may be stopping too. Offline tools report the entries that remain uncommitted.
            LeadershipLog.NotCaughtUp(_log, MemberId.ToString(), e is EtcdErrorException ? e.Message : "timed out");
        }
    }

    /// <summary>A running member writes its commit index only with the next entry. Offline tools need the final one.</summary>
    private void SaveCommitIndex()
    {
        try
        {
            _recovered.Wal.SaveCommit(_node.EndLog());
        }
        catch (IOException e)
        {
            _node.Fail(e);
        }
    }

    private async Task<IReadOnlyList<MemberProgress>> ProgressOrNoneAsync()
    {
        try
        {
            return await _node.ProgressAsync();
        }
        catch (EtcdErrorException)
        {
            // The node has stopped, which the transfer reports.
            return [];
        }
    }

    private void LogStart()
    {
        if (_recovered.Repair is { } repair)
            MemberLog.Repaired(_log, repair.File, repair.Offset, repair.Backup);

        string cluster = ClusterId.ToString("x", System.Globalization.CultureInfo.InvariantCulture);
        if (_recovered.Forced is { } forced)
        {
            MemberLog.ForcedRestart(
                _log, cluster, MemberId.ToString(), forced.Unconfirmed, forced.Removed.Select(m => m.ToString()), _recovered.Log.HardState.Commit.Value);
        }
        else if (_recovered.IsNew)
        {
            MemberLog.LocalMember(_log, MemberId.ToString(), cluster);
        }
        else
        {
            MemberLog.Restarting(_log, cluster, MemberId.ToString(), _recovered.Log.HardState.Commit.Value);
        }
    }

    private void LogTakeOver(RecoveredMember recovered)
    {
        if (recovered.Etcd is { } etcd)
        {
            MemberLog.TookOver(
                _log, recovered.EtcdFile.FilePath, recovered.KeptEtcdFile!, etcd.ClusterVersion ?? "", etcd.Revision, etcd.Keys, etcd.Leases, etcd.Users,
                etcd.Membership.Members.Count, etcd.Mark.Index.Value, etcd.LogEnd.Value);
        }
        else if (recovered.KeptEtcdFile is { } kept)
        {
            MemberLog.PassedOver(_log, recovered.EtcdFile.FilePath, kept);
        }
    }

    private async Task PublishAsync()
    {
        try
        {
            await WhenWholeAsync();
            // This entry follows everything that was recovered, so once it is applied, all of that is applied too.
            await _attributes.PublishAsync();
            StopIfTooOld();
            await AgreeIfAloneAsync();
            if (_options.AutoBootstrap)
                _replacement.RetireUnlisted(InitialCluster.Of(_options).Members.Keys);

            _started.TrySetResult();
        }
        catch (Exception e)
        {
            if (!_stopping.IsCancellationRequested && !Removed.IsCompleted)
                _node.Fail(e);

            _started.TryFail(e);
        }
    }

    /// <summary>
    /// A member older than the agreed cluster version must not run: it may not understand what the others do. A downgrade lowers the agreed version
    /// first.
    /// </summary>
    private void StopIfTooOld()
    {
        if (ClusterVersion is { } agreed && ClaimedVersion.Number(agreed) > ClaimedVersion.Number(_options.ClaimedVersion.Cluster))
        {
            _node.Fail(new ClusterStartException(
                $"invalid downgrade; server version is lower than determined cluster version (server {_options.ClaimedVersion.Cluster}, cluster {agreed})"));
            throw EtcdErrors.Stopped.ToException();
        }
    }

    private async Task ServeAsync()
    {
        try
        {
            CancellationToken stopping = _stopping.Token;
            _archiveWait = _archive is null ? null : WaitForArchiveAsync(_archive, stopping);
            _ = _archiveWait?.MayFailLate();
            await _started.Task.WaitAtMostAsync(_options.WaitClusterReadyTimeout, _clock, stopping);
            // A member without a quorum serves what it has, but not while its peers take it for a copy.
            for (int refusals = 0; !_started.Task.IsCompleted && refusals != _history.SecondProcessRefusals;)
            {
                stopping.ThrowIfCancellationRequested();
                refusals = _history.SecondProcessRefusals;
                await _started.Task.WaitAtMostAsync(RedialTimeMax, _clock, stopping);
            }

            if (!_started.Task.IsCompleted)
            {
                stopping.ThrowIfCancellationRequested();
                MemberLog.NotReadyInTime(_log);
                await WhenWholeAsync();
                await _node.WhenApplied(_recovered.Log.HardState.Commit);
            }
            else
            {
                await _started.Task;
            }

            if (_archiveWait is not null && _started.Task.IsCompleted)
                await _archiveWait;

            stopping.ThrowIfCancellationRequested();
            await EnableAuthAsync(stopping);
            WarnOfIdleLimits();
            await CheckDataAsync();
            await DefragmentFirstAsync();
            if (Failed.IsFaulted)
                throw EtcdErrors.Stopped.ToException();

            MemberLog.Ready(_log);
            _serving.TrySetResult();
        }
        catch (Exception e) when (e is EtcdErrorException or OperationCanceledException)
        {
            Fail(_serving);
        }
    }

    /// <summary>With an initial root password, a member that lacks a quorum serves only if authentication is already enabled.</summary>
    private async Task EnableAuthAsync(CancellationToken stopping)
    {
        if (_options.InitialRootPassword is not { } password)
            return;

        if (!_auth.IsEnabled)
            await _started.Task;

        var proposals = new StartupProposals(_node, Api.Audit, _clock);
        await new InitialRoot(proposals, _auth, _log).EnableAsync(password.Value, stopping);

        // A service that starts with the cluster must find its user. Without a quorum, this continues in the background.
        Task provisioning = ProvisionUsersAsync(proposals, stopping);
        if (_started.Task.IsCompleted)
            await provisioning;
    }

    private async Task ProvisionUsersAsync(StartupProposals proposals, CancellationToken stopping)
    {
        if (_managedUsers is null)
            return;

        await _started.Task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (_started.Task.IsCompletedSuccessfully)
            await _managedUsers.ProvisionAsync(proposals, stopping);
    }

    /// <summary>A misspelt name would leave its user without limits. A certificate names a caller even without authentication.</summary>
    private void WarnOfIdleLimits()
    {
        foreach (string user in _options.UserLimits.Keys.Where(static name => name != UserLimits.Everyone))
        {
            if (_auth.IsEnabled ? !_auth.Current.Users.ContainsKey(user) : !_auth.Options.ByCertificate)
                AdmissionLog.UnknownUser(_log, user);
        }
    }

    /// <summary>Defragments before serving if that frees at least --bootstrap-defrag-threshold-megabytes.</summary>
    private async Task DefragmentFirstAsync()
    {
        if (_options.BootstrapDefragMegabytes > 0 && (StoreBytes - StoreBytesInUse) >> 20 >= _options.BootstrapDefragMegabytes)
        {
            MemberLog.DefragmentingFirst(_log, StoreBytes, StoreBytesInUse);
            await DefragmentAsync();
        }
        else if (_options.BootstrapDefragMegabytes > 0)
        {
            MemberLog.SkippingDefragmentation(_log, StoreBytes, StoreBytesInUse, _options.BootstrapDefragMegabytes << 20);
        }
    }

    /// <summary>If the store was damaged at startup, the member has nothing to serve until another one has sent it the state.</summary>
    private async Task WhenWholeAsync()
    {
        while (_node.IsDamaged)
            await Task.Delay(TimeSpan.FromMilliseconds(_options.HeartbeatMilliseconds), _clock, _stopping.Token);
    }

    /// <summary>Compares this member's data with the other members before it serves clients, and fails if they differ.</summary>
    private async Task CheckDataAsync()
    {
        if (_recovered.IsNew)
            return;

        try
        {
            await _upkeep.CheckAtStartAsync(_stopping.Token);
        }
        catch (StoreException)
        {
            // The data cannot be read. The store repair already knows.
        }
        catch (Exception e) when (e is not (EtcdErrorException or OperationCanceledException))
        {
            // The data differ, unless a stop has interrupted the comparison.
            _stopping.Token.ThrowIfCancellationRequested();
            _node.Fail(e);
            throw EtcdErrors.Stopped.ToException();
        }
    }

    private async Task LeaveIfRemovedAsync()
    {
        try
        {
            await _node.Removed.WaitAsync(_stopping.Token);
            // Wait until another member confirms the removal. If that message were lost, the last of two members would lack the vote it needs to find
            // out. (In etcd a removed leader goes on to lead for a second.)
            var limit = TimeSpan.FromMilliseconds(1000 + (ElectionTimeoutsToLeave * _options.ElectionMilliseconds));
            await _removed.Task.WaitAtMostAsync(limit, _clock, _stopping.Token);
            _removed.TrySetResult();
        }
        catch (OperationCanceledException)
        {
            // The member is stopping anyway.
        }
    }

    /// <summary>A single member agrees with itself on the cluster version, so clients never see it without one.</summary>
    private async Task AgreeIfAloneAsync()
    {
        if (Members.Count != 1)
            return;

        try
        {
            await _versions.AgreeAsync(_stopping.Token);
        }
        catch (EtcdErrorException e) when (e.Error != EtcdErrors.Stopped)
        {
            MembershipLog.ClusterVersionFailed(_log, e.Error.Text);
        }
    }

    /// <inheritdoc cref="DirectoryGuard.IsInPlace"/>
    internal bool IsDirectoryInPlace() => _directory.IsInPlace();

    private TimeSpan RunStore()
    {
        // A checkpoint would fail in a deleted directory, and corrupt a copy. A failure stops the member only once a restart would find its data.
        if (!_directory.IsInPlace())
            return _options.SafeTimeout;

        if (_storeFailure is { } failure)
        {
            _node.Fail(failure);
            return Timeout.InfiniteTimeSpan;
        }

        try
        {
            return Store.RunDiskOnce() ? TimeSpan.Zero : _upkeep.Scrub.RunOnce();
        }
        catch (Exception e)
        {
            // The state on the disk is unknown now.
            _storeFailure = e;
            return RunStore();
        }
    }

    private TimeSpan RunWatches()
    {
        try
        {
            return Watches.RunOnce();
        }
        catch (Exception e)
        {
            _node.Fail(e);
            return Timeout.InfiniteTimeSpan;
        }
    }
}
