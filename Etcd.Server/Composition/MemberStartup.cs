using Etcd.Protocol.Errors;
using Etcd.Server.Api.Audit;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Peers.Services;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Composition;

/// <summary>
/// The two stages of a member's start. <see cref="PublishAsync"/> announces the member to its cluster and completes <see cref="Started"/>.
/// <see cref="PrepareToServeAsync"/> runs beside it, does the checks that must precede clients, and completes <see cref="Serving"/>.
/// </summary>
internal sealed class MemberStartup(
    MemberContext context,
    MemberStorage storage,
    ReplicatedState state,
    MemberReplication replication,
    ClusterServices services,
    MemberArchive archive,
    MemberAuth auth,
    MemberRemoval removal,
    MemberReplacement replacement,
    Defragmenter defragmenter)
{
    private static readonly TimeSpan RedialTimeMax = TimeSpan.FromSeconds(3);

    private readonly TaskCompletionSource _started = TaskSource.New();
    private readonly TaskCompletionSource _serving = TaskSource.New();

    /// <inheritdoc cref="ServerMember.Started"/>
    public Task Started => _started.Task;

    /// <inheritdoc cref="ServerMember.Serving"/>
    public Task Serving => _serving.Task;

    private MemberNode Node => replication.Node;

    private ServerOptions Options => context.Options;

    public async Task PublishAsync()
    {
        try
        {
            await WhenStoreIsIntactAsync();
            // This entry follows everything that was recovered, so once it is applied, all of that is applied too.
            await services.Attributes.PublishAsync();
            StopIfTooOld();
            await AgreeOnVersionIfAloneAsync();
            if (Options.AutoBootstrap)
                replacement.RetireUnlisted(InitialCluster.Of(Options).Members.Keys);

            _started.TrySetResult();
        }
        catch (Exception e)
        {
            if (!context.IsStopping && !removal.Removed.IsCompleted)
                Node.Fail(e);

            _started.TryFail(e);
        }
    }

    /// <param name="audit">Records the changes to users; null without an audit log.</param>
    public async Task PrepareToServeAsync(AuditLogger? audit)
    {
        try
        {
            CancellationToken stopping = context.Stopping;
            await Started.WaitAtMostAsync(Options.WaitClusterReadyTimeout, context.Clock, stopping);
            // A member without a quorum serves what it has, but not while its peers refuse it as a second process with the same ID.
            for (int refusals = 0; !Started.IsCompleted && refusals != replication.History.SecondProcessRefusals;)
            {
                stopping.ThrowIfCancellationRequested();
                refusals = replication.History.SecondProcessRefusals;
                await Started.WaitAtMostAsync(RedialTimeMax, context.Clock, stopping);
            }

            if (!Started.IsCompleted)
            {
                stopping.ThrowIfCancellationRequested();
                MemberLogMessages.NotReadyInTime(context.Logger);
                await WhenStoreIsIntactAsync();
                await Node.WhenApplied(storage.RecoveredCommit);
            }
            else
            {
                await Started;
            }

            // If the leader leaves to wait for an operator, this member responds like any other without a quorum.
            while (Started.IsCompleted && archive.IsCheckPending && !Node.Leader.IsNone && !stopping.IsCancellationRequested)
                await archive.Checked.WaitAtMostAsync(RedialTimeMax, context.Clock, stopping);

            stopping.ThrowIfCancellationRequested();
            await auth.EnableAsync(Node, audit, Task.WhenAll(Started, archive.Checked).MayFailLate(), stopping);
            auth.WarnOfUnusedLimits();
            await CheckDataAsync();
            await defragmenter.RunAtStartAsync();
            if (Node.Failed.IsFaulted)
                throw EtcdErrors.Stopped.ToException();

            MemberLogMessages.Ready(context.Logger);
            _serving.TrySetResult();
        }
        catch (Exception e) when (e is EtcdErrorException or OperationCanceledException)
        {
            FailAsStopped(_serving);
        }
    }

    /// <summary>Fails the stages that have not completed with "server stopped".</summary>
    public void Abort()
    {
        FailAsStopped(_started);
        FailAsStopped(_serving);
    }

    private static void FailAsStopped(TaskCompletionSource stage) => stage.TryFail(EtcdErrors.Stopped.ToException());

    /// <summary>If the store was corrupt at startup, the member has nothing to serve until another one has sent it the state.</summary>
    private async Task WhenStoreIsIntactAsync()
    {
        while (Node.IsCorrupt)
            await Task.Delay(TimeSpan.FromMilliseconds(Options.HeartbeatMilliseconds), context.Clock, context.Stopping);
    }

    /// <summary>
    /// A member older than the agreed cluster version must not run, because it may not understand what the others do. A downgrade lowers the
    /// agreed version first.
    /// </summary>
    private void StopIfTooOld()
    {
        if (state.Cluster.Current.Version is { } agreed && ClaimedVersion.Number(agreed) > ClaimedVersion.Number(Options.ClaimedVersion.Cluster))
        {
            Node.Fail(new ClusterStartException(
                "invalid downgrade; server version is lower than determined cluster version "
                + $"(server {Options.ClaimedVersion.Cluster}, cluster {agreed})"));
            throw EtcdErrors.Stopped.ToException();
        }
    }

    /// <summary>A single member sets the cluster version before it serves, so clients never see it without one.</summary>
    private async Task AgreeOnVersionIfAloneAsync()
    {
        if (state.Members.Count != 1)
            return;

        try
        {
            await services.Versions.AgreeAsync(context.Stopping);
        }
        catch (EtcdErrorException e) when (e.Error != EtcdErrors.Stopped)
        {
            MembershipLogMessages.ClusterVersionFailed(context.Logger, e.Error.Text);
        }
    }

    /// <summary>Compares this member's data with the other members before it serves clients, and fails if they differ.</summary>
    private async Task CheckDataAsync()
    {
        if (storage.Recovered.IsNew)
            return;

        try
        {
            await services.Maintenance.CheckAtStartAsync(context.Stopping);
        }
        catch (StoreException)
        {
            // The data cannot be read. The store repair already knows.
        }
        catch (Exception e) when (e is not (EtcdErrorException or OperationCanceledException))
        {
            // The data differs, unless a stop has interrupted the comparison.
            context.Stopping.ThrowIfCancellationRequested();
            Node.Fail(e);
            throw EtcdErrors.Stopped.ToException();
        }
    }
}
