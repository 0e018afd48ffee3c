using Etcd.Protocol.Etcdserverpb;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Members;
using Google.Protobuf;

namespace Etcd.Simulation.Clients;

/// <summary>
/// A client that watches keys and ranges, from now or from a past revision. It reads slowly at times. When its stream ends, with its member or by its
/// own choice, its watches go on at another member from the first revision that they have not seen.
/// </summary>
internal sealed class SimWatcher : Requester
{
    private const int WatchesMax = 3;

    private WatchCall? _call;
    private int _names;

    public SimWatcher(SimCluster cluster, string name, SimRandom random)
        : base(cluster, name, random) => User = cluster.Options.RightsRate > 0 ? SimAdministrator.SomeUser(random) : null;

    /// <summary>The watches that it wants, on whatever stream.</summary>
    public List<WatchChecker> Watches { get; } = [];

    /// <summary>How many events it has got.</summary>
    public long Events { get; set; }

    /// <summary>How many of its watches were cancelled because their next revisions were compacted.</summary>
    public int Compactions { get; set; }

    /// <summary>Describes its watches that still lack events.</summary>
    public IEnumerable<string> Late => Watches.Where(static watch => !watch.HasAll).Select(static watch => $"{watch.Name} waits for {watch.Next}");

    public void Start() => Think();

    /// <summary>Its stream has ended.</summary>
    public void OnBreak()
    {
        _call = null;
        foreach (WatchChecker watch in Watches)
            watch.OnBreak();
    }

    /// <summary>How long it takes until it reads what has arrived.</summary>
    public long ReadDelay() => Random.LogUniform(
        10 * Scheduler.Microsecond, Cluster.IsHealing ? Scheduler.Millisecond : SwarmOptions.Ticks(Cluster.Options.WatchReadMsMax));

    protected override void Think() => Cluster.Scheduler.After(Random.LogUniform(10 * Scheduler.Millisecond, Scheduler.Second), Act);

    private void Act()
    {
        if (_call is { } call)
        {
            if (call.IsOpen && !Cluster.Membership.IsMember(call.Member))
            {
                // It may never hear of its removal, and then it shows nothing new. Clients leave a member without a leader.
                call.Do(call.Close);
            }
            else if (Cluster.ClientsRun && call.IsOpen)
            {
                Change(call);
            }

            Think();
        }
        else if (Random.Pick(Cluster.Machines).SimMemberProcess is not { IsServing: true } simMemberProcess || !Cluster.Membership.IsMember(simMemberProcess.Machine.Id))
        {
            Think();
        }
        else if (!SignIn(simMemberProcess))
        {
            _call = new WatchCall(this, simMemberProcess);
            simMemberProcess.Pending.Add(_call);
            simMemberProcess.Machine.Do(simMemberProcess, _call.Open);
            Think();
        }
    }

    private void Change(WatchCall call)
    {
        switch (Random.Next(10))
        {
            case < 4 when Watches.Count < WatchesMax:
                var watch = new WatchChecker(Cluster.History.Model, $"{Name}.{++_names}", Draw(), Cluster.Options.DamageRate > 0);
                Watches.Add(watch);
                call.Do(() => call.Create(watch));
                break;
            case 4 when Watches.Count > 0 && Random.Pick(Watches) is { IsCreated: true } ended:
                Watches.Remove(ended);
                call.Do(() => call.Cancel(ended));
                break;
            case 5 or 6:
                call.Do(call.AskForProgress);
                break;
            case 7:
                call.Do(call.Close);
                break;
        }
    }

    private WatchCreateRequest Draw()
    {
        (string first, string end) = Random.Pick(WideRequests.Ranges);
        var create = new WatchCreateRequest
        {
            Key = ByteString.CopyFromUtf8(first),
            RangeEnd = ByteString.CopyFromUtf8(end),
            StartRevision = Random.Chance(0.5) ? Math.Max(1, Cluster.History.Model.Revision + 2 - Random.LogUniform(0, 200)) : 0,
            PrevKv = Random.Chance(0.3),
            ProgressNotify = Random.Chance(0.5),
            Fragment = Random.Chance(0.5),
        };
        if (Random.Chance(0.1))
            create.Filters.Add((WatchCreateRequest.Types.FilterType)Random.Next(2));

        return create;
    }
}
