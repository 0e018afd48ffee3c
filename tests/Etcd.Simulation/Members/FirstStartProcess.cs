using Etcd.Server.DataDirectory;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Peers;
using Etcd.Simulation.Engine;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Simulation.Members;

/// <summary>
/// A process whose machine has no data. As the product's program does before it creates a member, it asks the others whether it ever had any, and answers
/// them meanwhile.
/// </summary>
internal sealed class FirstStartProcess : SimProcess
{
    private readonly LifecycleDependencies _dependencies;
    private readonly ClusterBootstrap _planned;
    private readonly Scheduler _scheduler;
    private Exception? _failure;

    /// <param name="cluster">The cluster.</param>
    /// <param name="machine">The machine.</param>
    /// <param name="start">A text that no other start has.</param>
    public FirstStartProcess(SimCluster cluster, Machine machine, string start)
        : base(machine)
    {
        _scheduler = cluster.Scheduler;
        _planned = new ClusterBootstrap(new MemberBootstrap(machine.FirstId, SimCluster.ClusterId, cluster.FirstMembers), cluster.KnownPeers(machine));
        _dependencies = new LifecycleDependencies(
            new() { RejoinAfterDataLoss = cluster.Options.Rejoins },
            machine.Disk,
            new SimPeerCalls(this, cluster),
            Reports: null!,
            new ProcessClock(this, machine.Clock),
            NullLogger.Instance)
        {
            Starts = new StartRecords(machine.Disk, Path.GetDirectoryName(SimMemberProcess.StoreFolder)!, syncs: true),
            NewName = () => start,
        };
        Services = new FirstStartServices(question => _dependencies.Starts.Answer(question, isEmpty: true, isKnown: false));
    }

    public override IPeerServices Services { get; }

    public override Exception? Failure => _failure;

    /// <summary>Asks until the machine's member may start.</summary>
    public void Start() => _scheduler.Observe(RunAsync());

    private async Task RunAsync()
    {
        try
        {
            ClusterBootstrap found = await ClusterBootstrap.AdmitAsync(
                _dependencies, _planned, _planned.Self.InitialMembers, isNew: true, CancellationToken.None);
            Machine.Begin(this, found);
        }
        catch (ClusterStartException e)
        {
            Machine.Refuse(this, e);
        }
        catch (FileSystemException e)
        {
            _failure = e;
        }
    }
}
