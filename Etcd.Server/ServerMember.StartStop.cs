using Etcd.Server.Auth.Issuers;
using Etcd.Server.Composition;
using Etcd.Server.Peers.Services;

namespace Etcd.Server;

/// <content>The order in which a member's components start and stop.</content>
internal sealed partial class ServerMember
{
    private Task _monitoringVersions = Task.CompletedTask;
    private Task _reloadingIssuers = Task.CompletedTask;
    private int _disposed;

    /// <summary>Starts the threads, connects to the other members and publishes this member's attributes.</summary>
    public void Start()
    {
        _storage.LogStart();
        ExternalTokens? issuers = _auth.Callers.Issuers;
        Audit?.LoadedIssuers(issuers?.List ?? IssuerList.None);
        // The connections start before the steps, because the first entries that the steps apply add the members.
        Peers.Start(Node);
        bool isAlone = Recovered.IsNew && Members.Count == 1;
        if (!isAlone && Options.InitialElectionTickAdvance)
            _ticker.AllowElectionAdvance();

        _context.Host.Start(this);
        Node.Start();
        _ = _startup.PublishAsync();
        _ = _startup.PrepareToServeAsync(Audit);
        _ = _removal.LeaveIfRemovedAsync();
        _ = new LearnerSelfPromotion(MemberId, Node, Cluster, Peers.Calls, _storage.Starts, Settings.RequestTimeout, _context.Clock, _context.Logger)
            .RequestPromotionAsync(_context.Stopping);
        _monitoringVersions = _services.Versions.RunAsync(_context.Stopping);
        _reloadingIssuers = issuers?.RunAsync(list => Audit?.LoadedIssuers(list)) ?? Task.CompletedTask;
        _services.Maintenance.Start(_context.Stopping);
        _services.RestoreCoordinator.Start();
    }

    /// <summary>Called before a clean stop; see <see cref="LeadershipHandover"/>. Never throws, and takes half a second at most.</summary>
    public Task HandOverAsync() => new LeadershipHandover(_context, MemberId, _state, _replication, _services.Changes).RunAsync();

    /// <summary>Ends all streams. Pending requests still get their responses. <see cref="DisposeAsync"/> follows.</summary>
    public void BeginStop() => _context.BeginStop();

    /// <summary>Fails pending requests with "server stopped". The member takes no further part in the cluster.</summary>
    public void EndRequests() => Node.Stop();

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
            return;

        BeginStop();
        Node.Stop();
        await _context.Host.StopAsync();
        SaveCommitIndex();
        await Peers.DisposeAsync();
        _startup.Abort();
        await _monitoringVersions;
        await _reloadingIssuers;
        await _services.Maintenance.EndedAsync();
        await _archive.FinishAsync();
        await _state.Prepared.StopAsync();
        // Nothing writes to the data directory any more, so another process may lock it from here on.
        Recovered.Dispose();
        AuditOutput?.Dispose();
        _meter.Dispose();
        (_auth.Callers.TokenProvider as IDisposable)?.Dispose();
        _services.Leadership.Dispose();
        _context.Dispose();
    }

    /// <summary>Unregisters the metrics of a member whose crash the simulator imitates. Nothing else outside the member refers to it.</summary>
    public void Abandon() => _meter.Dispose();

    /// <summary>A running member writes its commit index only with the next entry. Offline tools need the final one.</summary>
    private void SaveCommitIndex()
    {
        try
        {
            Recovered.Wal.SaveCommit(Node.EndLog());
        }
        catch (IOException e)
        {
            Node.Fail(e);
        }
    }
}
