using Etcd.Server.Admission;
using Etcd.Server.Admission.Estimates;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Integrity;
using Etcd.Server.Leadership;
using Etcd.Server.Lease.Renewals;
using Etcd.Server.LiveRestore;
using Etcd.Server.Membership;
using Etcd.Server.Membership.Changes;
using Etcd.Server.Membership.Versions;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Quota;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Composition;

/// <summary>
/// The services that run on top of a member's Raft node: membership and version changes, lease routing, alarms, background maintenance
/// and live restores.
/// </summary>
internal sealed class ClusterServices
{
    /// <summary>Creates the services. Nothing runs yet.</summary>
    public ClusterServices(
        MemberContext context,
        MemberStorage storage,
        ReplicatedState state,
        MemberReplication replication,
        AdmissionControl admission,
        MemberMetrics metrics)
    {
        (MemberSettings settings, ServerOptions options) = (context.Settings, context.Options);
        (TimeProvider clock, ILogger log) = (context.Clock, context.Logger);
        (MemberNode node, IPeerConnections peers) = (replication.Node, replication.Peers);
        (MemberId self, ClusterState cluster) = (storage.MemberId, state.Cluster);
        var leader = new LeaderForwarder(node, cluster, peers, clock, settings.Node);
        Changes = new MemberChanges(node, self, cluster, peers, leader, clock, log) { IsStrict = options.StrictReconfigCheck };
        LeaseRouter = new LeaseRouter(node, state.Leases, peers.Calls, leader);
        Leadership = new LeadershipMonitor(node, self, cluster, settings.Tick, settings.ElectionTicks, clock, log);
        Downgrades = new Downgrades(node, cluster, log);
        Versions = new VersionMonitor(node, cluster, self, options.ClaimedVersion, Downgrades, options.DowngradeCheckTime, peers.Calls, clock, log);
        Attributes = new AttributePublisher(
            node, cluster, self, options.Name, [.. options.AdvertiseClientUrls.Select(u => u.Text)], clock, log, context.Stopping);
        Alarms = new MemberAlarms(node, self, state.Machine.Alarms, state.Quota, admission.RefusalRecorder);
        Reserve = new SpaceReserve(state.Quota, options.QuotaReservePercent, () => Math.Max(1, state.Members.Count), admission);
        Metadata = new MetadataSize(state.Auth, cluster, state.Machine.Alarms, admission);
        Maintenance = new BackgroundMaintenance(options, state.Quota, Reserve, admission, new RepairDependencies
        {
            Self = self,
            Node = node,
            Machine = state.Machine,
            Store = state.Store,
            Folder = storage.Recovered.Store,
            Cluster = cluster,
            Peers = peers,
            Calls = peers.Calls,
            Files = context.Host.Files,
            SnapshotFolder = settings.Folders.Snapshots,
            RequestTimeout = settings.RequestTimeout,
            Metrics = metrics.Integrity,
            Clock = clock,
            Log = log,
        });
        RestoreCoordinator = new RestoreCoordinator(
            node, self, cluster, peers, state.Machine, state.Store, state.Leases, state.Prepared, state.Quota, admission.RefusalRecorder,
            clock, log, context.Stopping);
    }

    public MemberChanges Changes { get; }

    public LeaseRouter LeaseRouter { get; }

    public LeadershipMonitor Leadership { get; }

    public Downgrades Downgrades { get; }

    public VersionMonitor Versions { get; }

    public AttributePublisher Attributes { get; }

    public MemberAlarms Alarms { get; }

    public SpaceReserve Reserve { get; }

    public MetadataSize Metadata { get; }

    public BackgroundMaintenance Maintenance { get; }

    public RestoreCoordinator RestoreCoordinator { get; }
}
