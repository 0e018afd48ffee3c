using Etcd.Server.Admission;
using Etcd.Server.Admission.Estimates;
using Etcd.Server.Apply;
using Etcd.Server.Auth;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lease;
using Etcd.Server.Membership;
using Etcd.Server.Quota;
using Etcd.Server.Snapshots.Prepared;
using Etcd.Server.Storage;
using Etcd.Server.Watch;

namespace Etcd.Server.Composition;

/// <summary>A member's state machine, and the components that it updates as it applies entries.</summary>
internal sealed class ReplicatedState
{
    /// <summary>Creates the components. <see cref="MemberStorage.LoadInto"/> fills them.</summary>
    public ReplicatedState(MemberContext context, MemberStorage storage, AdmissionControl admission, IStateEvents events)
    {
        (MemberSettings settings, ServerOptions options) = (context.Settings, context.Options);
        (IMemberHost host, TimeProvider clock) = (context.Host, context.Clock);
        Cluster = new ClusterState(storage.Recovered.ClusterId);
        Leases = new LeaseManager(clock, settings.Leases);
        Store = new MvccStore(storage.Recovered.Store, events, settings.Memory);
        Watches = new WatchHub(Store, clock, () => host.Wake(MemberStep.Watch), settings.Watches, admission);
        Store.ConnectSink(Watches);
        Prepared = new PreparedStates(new PreparedFiles(host.Files, settings.Folders.Snapshots), Store, host.RunLong);
        Quota = new SpaceQuota(settings.StoreSize ?? Store, options.QuotaBackendBytes, settings.Memory, () =>
            StateSize.Of(Store, Leases, Prepared.Loaded is { } prepared ? StateSize.Of(prepared).UsedBytes : 0))
        {
            HasReserve = options.QuotaReservePercent > 0,
        };
        Auth = new AuthStore(AuthSettings.Tokens(options, clock, storage.RecoveredCommit, settings.Memory, context.Logger))
        {
            OnChanging = Watches.OnAuthChanging,
        };
        CompactionMetrics = new CompactionMetrics(clock);
        Machine = new StateMachine(Store, Leases, Cluster, options.MaxLearners, Quota, Auth)
        {
            Checkpoints = settings.Checkpoints,
            Throttle = new BackgroundWorkThrottle(clock),
            CompactionMetrics = CompactionMetrics,
            Writers = admission.Writers,
            Events = events,
            Prepared = Prepared,
        };
    }

    public StateMachine Machine { get; }

    public MvccStore Store { get; }

    public WatchHub Watches { get; }

    public LeaseManager Leases { get; }

    public AuthStore Auth { get; }

    public ClusterState Cluster { get; }

    public SpaceQuota Quota { get; }

    /// <summary>The states that a live restore may switch to.</summary>
    public PreparedStates Prepared { get; }

    public CompactionMetrics CompactionMetrics { get; }

    /// <summary>The cluster's members as of the last applied entry.</summary>
    public IReadOnlyList<Member> Members => Cluster.Current.Members;
}
