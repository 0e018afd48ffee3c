using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Members;
using Etcd.Simulation.Mutations;
using Google.Protobuf;

namespace Etcd.Simulation.Tests;

/// <summary>A simulated cluster without random faults; the test triggers every event. All checkers are active, and violations are thrown.</summary>
internal sealed class Scenario
{
    private int _requests;

    public Scenario(ulong seed, SwarmOptions? options = null, Mutation? mutation = null)
    {
        Cluster = new SimCluster(options ?? new SwarmOptions(), new SimRandom(seed), null, mutation) { ClientsRun = false };
        foreach (Machine machine in Cluster.Machines.ToArray())
            machine.Start();
    }

    public SimCluster Cluster { get; }

    public IEnumerable<Machine> Up => Cluster.Machines.Where(static m => m.SimMemberProcess is not null);

    /// <summary>Advances the time.</summary>
    public void Run(long milliseconds) =>
        ThreadPoolChecker.Check(() => Cluster.Scheduler.RunUntil(Cluster.Scheduler.Now + (milliseconds * Scheduler.Millisecond)));

    /// <summary>Advances the time until a condition holds; fails if it does not hold in time.</summary>
    public void RunUntil(string what, Func<bool> holds, long milliseconds = 60_000)
    {
        long until = Cluster.Scheduler.Now + (milliseconds * Scheduler.Millisecond);
        while (!holds())
        {
            Assert.True(Cluster.Scheduler.Now < until, "it does not come to this: " + what);
            Run(1);
        }
    }

    /// <summary>Waits until a machine other than the given ones leads.</summary>
    public Machine Leader(params Machine[] except)
    {
        Machine? leader = null;
        RunUntil("a leader", () =>
        {
            leader = Up.FirstOrDefault(m => !except.Contains(m) && !m.IsPaused && m.SimMemberProcess!.Raft.Role == RaftRole.Leader);
            return leader is not null;
        });
        return leader!;
    }

    /// <summary>Sends a put to a member.</summary>
    public Asked Put(Machine machine, string key, string value)
    {
        var put = new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) };
        var command = RaftCommand.Create(RaftCommandKind.Put, put.ToByteArray());
        SimMemberProcess simMemberProcess = machine.SimMemberProcess!;
        var asked = new Asked();
        ulong after = Cluster.History.AcknowledgedIndex;
        machine.Do(simMemberProcess, () => asked.Answer = simMemberProcess.Node.ProposeAsync(command));
        asked.WhenAnswered = answer => Cluster.History.OnAnswer("test", command.Id, after, answer, null);
        return asked;
    }

    /// <summary>Sends a put and waits for the answer.</summary>
    public void PutAndWait(Machine machine, string key = "k")
    {
        Asked asked = Put(machine, key, "v" + ++_requests);
        RunUntil("an answer to a put", () => asked.Answer is { IsCompleted: true });
        Assert.True(asked.IsAnswered, asked.Answer!.Exception?.Message);
    }

    /// <summary>
    /// Sends a linearizable read to a member. Once confirmed, its result is checked against everything acknowledged before it was sent.
    /// </summary>
    public AskedRead Read(Machine machine, string key)
    {
        var read = new AskedRead(this, machine.SimMemberProcess!, key, Cluster.History.AcknowledgedRevision);
        machine.Do(machine.SimMemberProcess!, read.Ask);
        return read;
    }

    /// <summary>Proposes a membership change at a member.</summary>
    public Task<ApplyOutcome> Change(Machine machine, ConfChangeCommand change)
    {
        Task<ApplyOutcome>? answer = null;
        SimMemberProcess simMemberProcess = machine.SimMemberProcess!;
        machine.Do(simMemberProcess, () => answer = simMemberProcess.Node.ProposeConfChangeAsync(change));
        return answer!;
    }

    /// <summary>Waits until all members have applied the same entries, and compares their data with the model.</summary>
    public void Converge()
    {
        RunUntil("all members agree", () => Cluster.Machines.All(m =>
            !Cluster.Membership.IsMember(m.Id)
            || (m.SimMemberProcess is { } simMemberProcess && simMemberProcess.Applied == Cluster.Consensus.Committed && simMemberProcess.Raft.Committed.Value == simMemberProcess.Applied && !simMemberProcess.Raft.Leader.IsNone)));
        FinalChecker.Check(Cluster);
    }

    /// <summary>Disconnects a machine from all others.</summary>
    public void Isolate(Machine machine)
    {
        foreach (Machine other in Cluster.Machines.Where(other => other != machine))
        {
            Cluster.Network.Cut(machine.Id, other.Id);
            Cluster.Network.Cut(other.Id, machine.Id);
        }
    }

    public static MemberId IdOf(Machine machine) => machine.Id;

    internal sealed class Asked
    {
        private bool _seen;

        public Task<ApplyOutcome>? Answer { get; set; }

        public Action<ApplyOutcome> WhenAnswered { get; set; } = static _ => { };

        public bool IsAnswered
        {
            get
            {
                bool isAnswered = Answer is { IsCompletedSuccessfully: true };
                if (isAnswered && !_seen)
                {
                    _seen = true;
                    WhenAnswered(Answer!.Result);
                }

                return isAnswered;
            }
        }
    }

    internal sealed class AskedRead(Scenario scenario, SimMemberProcess simMemberProcess, string key, long notBefore)
    {
        private Task? _confirmed;
        private bool _seen;

        public bool IsOver => _confirmed is { IsCompleted: true };

        public bool IsConfirmed
        {
            get
            {
                bool isConfirmed = _confirmed is { IsCompletedSuccessfully: true };
                if (isConfirmed && !_seen)
                {
                    _seen = true;
                    Look();
                }

                return isConfirmed;
            }
        }

        public void Ask() => _confirmed = simMemberProcess.Node.LinearizeAsync(CancellationToken.None).AsTask();

        private void Look()
        {
            long revision = simMemberProcess.Store.CurrentRevision;
            ModelVersion? expected = scenario.Cluster.History.Model.At(key, revision);
            scenario.Cluster.History.OnRead("test", key, notBefore, revision, expected is { } e ? (e.Modified, e.Value!) : null, linearizable: true);
        }
    }
}
