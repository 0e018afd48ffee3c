using System.Globalization;
using Etcd.Server.Commands;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Mutations;
using Etcd.Simulation.Network;

namespace Etcd.Simulation.Members;

/// <summary>All machines of a run, their network and the checkers.</summary>
internal sealed class SimCluster
{
    public const ulong ClusterId = 0xC1;
    private readonly SimRandom _random;
    private int _machines;

    public SimCluster(SwarmOptions options, SimRandom random, TextWriter? trace, Mutation? mutation = null)
    {
        Options = options;
        _random = random;
        Mutation = mutation ?? Mutation.None;
        Trace = new Trace(Scheduler, trace);
        Consensus = new ConsensusChecker { FirstEntries = (ulong)options.Members };
        History = new HistoryChecker(Scheduler, options.DriftPpm == 0 && options.ClockJumpRate == 0, options.DamageRate > 0);
        Api = new ApiChecker(History);
        Network = new SimNetwork(Scheduler, random.Fork(), Trace, Consensus) { Options = options.Network };
        for (int i = 0; i < options.Members; i++)
        {
            Machine machine = Add(isFirst: true);
            FirstMembers.Add(MemberOf(machine.Id, isLearner: false) with { PeerUrls = [machine.Url] });
        }
    }

    public SwarmOptions Options { get; }

    public Scheduler Scheduler { get; } = new();

    public Trace Trace { get; }

    public ConsensusChecker Consensus { get; }

    public MembershipModel Membership { get; } = new();

    public HistoryChecker History { get; }

    public ApiChecker Api { get; }

    public SimNetwork Network { get; }

    public Mutation Mutation { get; }

    /// <summary>The cluster's machines, those that are joining, and removed ones that do not know it yet.</summary>
    public List<Machine> Machines { get; } = [];

    /// <summary>The initial members.</summary>
    public List<Member> FirstMembers { get; } = [];

    public bool ClientsRun { get; set; } = true;

    /// <summary>How many disks were replaced by empty ones.</summary>
    public int LostDisks { get; set; }

    /// <summary>How often a member stopped because its state did not fit.</summary>
    public int MemoryStops { get; set; }

    /// <summary>How many members took the place of one that had lost its disk.</summary>
    public int Replacements { get; private set; }

    /// <summary>Whether the faulty phase is over.</summary>
    public bool IsHealing { get; set; }

    public static Member MemberOf(MemberId id, bool isLearner) => new(id, [ShortUrlOf(id)], isLearner, "", []);

    /// <summary>A member's peer URL. A member can only be replaced if its URL is valid; the short ones keep the runs of older seeds as they were.</summary>
    public string UrlOf(MemberId id) => Options.DiskLossRate > 0 ? $"http://m{id}:2380" : ShortUrlOf(id);

    /// <summary>Adds a machine; its member begins when started.</summary>
    public Machine Add(bool isFirst)
    {
        ulong number = (ulong)++_machines;
        var machine = new Machine(this, new MemberId(number * 0x1111), "m" + number.ToString(CultureInfo.InvariantCulture), _random.Fork()) { IsFirst = isFirst };
        Machines.Add(machine);
        Network.Join(machine);
        return machine;
    }

    /// <summary>Puts the member that replaces a lost one on its machine.</summary>
    public void Replace(Machine lost, ClusterBootstrap found)
    {
        Replacements++;
        var machine = new Machine(this, found.Self.Id, lost.Name + "'", _random.Fork(), lost);
        Machines.Add(machine);
        Network.Join(machine);
        machine.Start(found);
    }

    /// <summary>Does what an operator does about a member that has lost its data: removes it.</summary>
    public void RemoveLost(Machine lost)
    {
        if (Membership.WasRemoved(lost.Id))
        {
            lost.Destroy();
            return;
        }

        if (Machines.Find(static m => m.SimMemberProcess is { } simMemberProcess && simMemberProcess.Raft.Leader == m.Id)?.SimMemberProcess is { } leader)
            leader.Machine.Do(leader, () => _ = leader.Node.ProposeConfChangeAsync(ConfChangeCommand.Remove(lost.Id)));

        Scheduler.After(Scheduler.Second, () => RemoveLost(lost));
    }

    /// <summary>The peers that a joining member is told about.</summary>
    public IReadOnlyList<PeerAddress> KnownPeers(Machine machine) =>
        [.. Machines.Where(other => other != machine).Select(other => new PeerAddress(other.Id, [other.Url]))];

    /// <summary>Whether all members have an entry on their disks as committed, so that no power failure can lose it.</summary>
    public bool IsSettled(ulong index) =>
        Membership.Voters.Concat(Membership.Learners).All(id => Consensus.Disk(new MemberId(id)).DurableState.Commit.Value >= index);

    /// <summary>Observes that a member has applied a membership change.</summary>
    public void OnConfigurationApplied(in Entry entry, ConfChange change)
    {
        if (!Membership.Apply(entry, change))
            return;

        if (ConfChangeCommand.Decode(entry.Data.Span).AddsMember)
            History.Restores.OnJoined();

        Consensus.OnConfiguration(entry.Index.Value, [.. Membership.Voters.Select(static id => new MemberId(id))]);
        foreach (Machine machine in Machines)
        {
            // Start the added member.
            if (Membership.IsMember(machine.Id) && !machine.HasBegun && !machine.IsUp)
            {
                Machine joining = machine;
                Scheduler.After(_random.LogUniform(Scheduler.Millisecond, 2 * Scheduler.Second), joining.Start);
            }
        }
    }

    /// <summary>Checks, after a member replaced its state with a snapshot, that it has the membership of that index.</summary>
    public void OnInstalled(Machine machine, ulong index, ClusterState.Snapshot members)
    {
        (IReadOnlyList<ulong> voters, IReadOnlyList<ulong> learners) = Membership.At(index);
        if (!members.Members.Where(static m => !m.IsLearner).Select(static m => m.Id.Value).SequenceEqual(voters)
            || !members.Members.Where(static m => m.IsLearner).Select(static m => m.Id.Value).SequenceEqual(learners))
        {
            throw new SimulationFailure("membership", $"{machine.Name} installed the state at {index} with other members than there were");
        }
    }

    private static string ShortUrlOf(MemberId id) => "http://" + id.Value.ToString(CultureInfo.InvariantCulture);
}
