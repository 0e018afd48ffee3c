using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.DataDirectory;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Wal;
using Etcd.Simulation.Clients;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Tests;

/// <summary>
/// Past failures of etcd, and of this server during its development, each as a scenario with the whole server under all checkers. Uses many seeds
/// where timing matters.
/// </summary>
public sealed class RegressionTests
{
    public static TheoryData<ulong> Seeds => [.. Enumerable.Range(1, 20).Select(static i => (ulong)i)];

    /// <summary>
    /// etcd #20418: a leader is paused for longer than an election takes, with reads pending and more arriving during the pause, while a new leader
    /// writes. After the pause, responses to the old requests must not confirm the later reads.
    /// </summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "CI")]
    public void An_etcd_leader_that_was_paused_serves_no_stale_read(ulong seed)
    {
        var run = new Scenario(seed);
        Machine old = run.Leader();
        run.PutAndWait(old);
        Scenario.AskedRead before = run.Read(old, "k");
        old.Pause(5 * TimeSpan.TicksPerSecond);
        Machine next = run.Leader(except: old);
        run.PutAndWait(next);
        Assert.True(old.IsPaused, "the new leader has written while the old one stands still");
        Scenario.AskedRead during = run.Read(old, "k");
        run.RunUntil("the old leader goes on", () => !old.IsPaused);
        for (int i = 0; i < 500 && !(before.IsOver && during.IsOver); i++)
        {
            run.Run(1);
            _ = before.IsConfirmed;
            _ = during.IsConfirmed;
        }

        run.PutAndWait(next);
        run.Converge();
    }

    /// <summary>etcd #18055: a follower receives two snapshots in a row.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "CI")]
    public void Two_snapshots_in_a_row_are_installed(ulong seed)
    {
        // Only the byte limit makes a leader drop the entries that follow a snapshot.
        var run = new Scenario(seed, new SwarmOptions { CatchUpBytesMax = 1000 });
        Machine leader = run.Leader();
        Machine slow = run.Up.First(m => m != leader);
        for (int round = 0; round < 3; round++)
        {
            run.Isolate(slow);
            for (int i = 0; i < 20; i++)
                run.PutAndWait(run.Leader(except: slow));

            long snapshots = run.Cluster.Network.SnapshotsDelivered;
            run.Cluster.Network.Heal();
            run.RunUntil("a snapshot", () => run.Cluster.Network.SnapshotsDelivered > snapshots);
            if (round == 0)
            {
                // The first snapshot is not installed yet.
                continue;
            }

            run.Converge();
            slow.Kill();
            run.RunUntil("it is back", () => slow.IsUp);
        }

        run.Converge();
    }

    /// <summary>The receiver of a snapshot loses power, at each of its disk operations in turn.</summary>
    [Fact]
    [Trait("Category", "CI")]
    public void A_snapshot_install_recovers_from_a_crash_at_any_disk_operation()
    {
        bool isInterrupted = true;
        for (int operation = 1; isInterrupted; operation++)
        {
            var run = new Scenario((ulong)operation, new SwarmOptions { CatchUpEntries = 5 });
            Machine leader = run.Leader();
            Machine slow = run.Up.First(m => m != leader);
            run.Isolate(slow);
            for (int i = 0; i < 15; i++)
                run.PutAndWait(leader);

            SimMemberProcess before = slow.SimMemberProcess!;
            slow.Disk.CrashAtOperation = slow.Disk.Operations + operation;
            run.Cluster.Network.Heal();
            run.RunUntil("it has crashed, or everything", () => slow.SimMemberProcess != before || before.Applied == leader.SimMemberProcess!.Applied);
            isInterrupted = slow.SimMemberProcess != before;
            Assert.True(isInterrupted || operation > 10, $"a snapshot takes more than {operation - 1} operations");
            run.PutAndWait(run.Leader());
            run.Converge();
        }
    }

    /// <summary>A member that starts from a snapshot, without a later membership change, takes part again.</summary>
    [Fact]
    public void A_member_that_starts_from_a_snapshot_takes_part()
    {
        var run = new Scenario(1, new SwarmOptions { CatchUpEntries = 5 });
        Machine leader = run.Leader();
        Machine slow = run.Up.First(m => m != leader);
        run.Isolate(slow);
        for (int i = 0; i < 20; i++)
            run.PutAndWait(leader);

        run.Cluster.Network.Heal();
        run.Converge();
        run.PutAndWait(leader);
        run.Converge();
        slow.PowerFailure();
        run.RunUntil("it is back", () => slow.IsUp);
        run.PutAndWait(run.Leader());
        run.Converge();

        // It must be able to lead, too: only two of the three are left, and the other one is behind.
        run.Leader().HoldDown();
        run.PutAndWait(run.Leader());
    }

    /// <summary>etcd #14370: a single member acknowledges only synced writes; the power fails at each disk operation in turn.</summary>
    [Fact]
    [Trait("Category", "CI")]
    public void A_single_member_acknowledges_only_what_is_durable()
    {
        for (int operation = 1; operation < 40; operation++)
        {
            var run = new Scenario((ulong)operation, new SwarmOptions { Members = 1 });
            Machine only = run.Leader();
            only.Disk.CrashAtOperation = only.Disk.Operations + operation;
            for (int i = 0; i < 30; i++)
            {
                if (only.SimMemberProcess is not null)
                {
                    Scenario.Asked asked = run.Put(only, "k" + i, "v");
                    run.Run(10);
                    _ = asked.IsAnswered;
                }
                else
                {
                    run.Run(100);
                }
            }

            run.RunUntil("it is back", () => only.IsUp);
            run.Converge();
        }
    }

    /// <summary>etcd 3.6.11: a member can be added while another one is down, because there is still a majority.</summary>
    [Fact]
    public void A_member_is_added_while_another_is_down()
    {
        var run = new Scenario(1);
        Machine leader = run.Leader();
        Machine down = run.Up.First(m => m != leader);
        down.HoldDown();
        Machine learner = run.Cluster.Add(isFirst: false);
        Task<ApplyOutcome> added = run.Change(leader, ConfChangeCommand.Add(SimCluster.MemberOf(learner.Id, isLearner: true)));
        run.RunUntil("the learner is added", () => added.IsCompletedSuccessfully);
        run.RunUntil("the learner has caught up", () => learner.SimMemberProcess?.Applied >= 4);
        Task<ApplyOutcome> promoted = run.Change(leader, ConfChangeCommand.Promote(SimCluster.MemberOf(learner.Id, isLearner: true)));
        run.RunUntil("the learner is promoted", () => promoted.IsCompletedSuccessfully);
        Machine voter = run.Cluster.Add(isFirst: false);
        Task<ApplyOutcome> second = run.Change(leader, ConfChangeCommand.Add(SimCluster.MemberOf(voter.Id, isLearner: false)));
        run.RunUntil("a voter is added", () => second.IsCompletedSuccessfully);
        run.PutAndWait(leader);
        down.Release();
        run.Converge();
    }

    /// <summary>etcd #19557, zombie members: a member that was removed while it was unreachable disturbs nobody and does not count.</summary>
    [Fact]
    public void A_removed_member_that_does_not_know_disturbs_nobody()
    {
        var run = new Scenario(1);
        Machine leader = run.Leader();
        Machine zombie = run.Up.First(m => m != leader);
        run.Isolate(zombie);
        Task<ApplyOutcome> removed = run.Change(leader, ConfChangeCommand.Remove(zombie.Id));
        run.RunUntil("it is removed", () => removed.IsCompletedSuccessfully);
        run.PutAndWait(leader);
        Term term = leader.SimMemberProcess!.Raft.Term;
        run.Run(10_000);
        run.Cluster.Network.Heal();
        run.Run(10_000);
        Assert.Equal(term, leader.SimMemberProcess!.Raft.Term);
        Assert.Equal(RaftRole.Leader, leader.SimMemberProcess!.Raft.Role);
        Assert.DoesNotContain(zombie.Id, leader.SimMemberProcess!.Members.Current.Members.Select(static m => m.Id));
        run.PutAndWait(leader);

        // A removed id cannot be added again.
        Task<ApplyOutcome> again = run.Change(leader, ConfChangeCommand.Add(SimCluster.MemberOf(zombie.Id, isLearner: false)));
        run.RunUntil("it is refused", () => again.IsFaulted);
    }

    /// <summary>A member whose disk hangs, and which the other two elect, must not lead before its term is on that disk.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "CI")]
    public void A_candidate_with_a_stalled_disk_does_not_lead(ulong seed)
    {
        var run = new Scenario(seed);
        Machine leader = run.Leader();
        run.PutAndWait(leader);
        foreach (Machine machine in run.Up.Where(m => m != leader))
            machine.SlowDisk(20 * TimeSpan.TicksPerSecond);

        leader.HoldDown();
        for (int i = 0; i < 200; i++)
        {
            run.Run(50);
            Machine? leads = run.Up.FirstOrDefault(static m => m.SimMemberProcess!.Raft.Role == RaftRole.Leader);
            if (leads is not null)
            {
                Assert.True(run.Cluster.Consensus.Disk(leads.Id).DurableState.Term >= leads.SimMemberProcess!.Raft.Term);
                leads.PowerFailure();
            }
        }

        // A stalled member refuses writes, so let the last slow syncs end first.
        run.Cluster.Machines.ForEach(static machine => machine.Release());
        run.Run(6000);
        run.PutAndWait(run.Leader());
    }

    /// <summary>The token may be valid on another member, and clients do not retry a watch that was refused.</summary>
    [Fact]
    public void A_member_without_a_leader_ends_the_watch_stream_whose_token_it_cannot_check()
    {
        var run = new Scenario(1, new SwarmOptions { RightsRate = 0.001 });
        run.Cluster.ClientsRun = true;
        new SimAdministrator(run.Cluster, new SimRandom(1)).Start();
        run.RunUntil("authentication", () => run.Cluster.History.Cluster.Rights.IsEnabled);
        run.Cluster.ClientsRun = false;
        run.Converge();
        SimMemberProcess simMemberProcess = run.Leader().SimMemberProcess!;
        run.Isolate(simMemberProcess.Machine);
        run.RunUntil("an outage", () => simMemberProcess.Node.Outage is not null);

        Task? check = null;
        var call = new CallContext($"abcdefghijklmnop.{simMemberProcess.Applied + 10}");
        simMemberProcess.Machine.Do(simMemberProcess, () => check = simMemberProcess.Api.RefuseWatchAsync(new WatchCreateRequest(), call).AsTask());

        Assert.Equal(EtcdErrors.NoLeader, Assert.IsType<EtcdErrorException>(check!.Exception?.InnerException).Error);
    }

    /// <summary>One of two members is removed, and the other one loses power at once: after its restart it knows that it is alone.</summary>
    [Fact]
    public void The_last_member_remembers_that_it_is_alone()
    {
        var run = new Scenario(1, new SwarmOptions { Members = 2 });
        Machine leader = run.Leader();
        run.PutAndWait(leader);
        Machine other = run.Up.First(m => m != leader);
        Task<ApplyOutcome> removed = run.Change(leader, ConfChangeCommand.Remove(other.Id));
        run.RunUntil("it is removed", () => removed.IsCompletedSuccessfully);
        run.RunUntil("the removed one is switched off", () => other.IsGone);
        leader.PowerFailure();
        run.RunUntil("it is back", () => leader.IsUp);
        run.PutAndWait(run.Leader());
        run.Converge();
    }

    /// <summary>
    /// One member has a write, one lacks it and has never heard of the third, and that one has lost it. The last two must not be a majority while the
    /// first is away.
    /// </summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "CI")]
    public void A_member_that_has_lost_its_disk_does_not_outvote_the_one_that_remembers(ulong seed)
    {
        var run = new Scenario(seed, new SwarmOptions { DiskLossRate = 1, Rejoins = true });
        Machine behind = run.Cluster.Machines[(int)(seed % 3)];
        run.RunUntil("all have begun", () => run.Cluster.Machines.TrueForAll(static m => m.HasBegun));
        run.Isolate(behind);
        Machine leader = run.Leader(except: behind);
        run.PutAndWait(leader);
        Machine[] two = [.. run.Up.Where(m => m != behind)];
        Machine lost = two[(int)(seed / 3 % 2)];
        two.First(m => m != lost).HoldDown();
        lost.LoseDisk();
        run.Cluster.Network.Heal();
        run.Run(20_000);
        Assert.False(lost.HasBegun);
        Assert.True(behind.SimMemberProcess!.Raft.Leader.IsNone);

        two.First(m => m != lost).Release();
        run.RunUntil("the lost one is replaced", () => run.Cluster.Membership is { Learners.Count: 0, Voters.Count: 3 } members && !members.IsMember(lost.Id));
        run.PutAndWait(run.Leader(), "again");
        run.Converge();
    }

    /// <summary>The members of a new cluster come one after the other, and crash anywhere on the way. All must begin, and none may be taken for a lost one.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "CI")]
    public void A_first_start_survives_crashes(ulong seed)
    {
        var run = new Scenario(seed, new SwarmOptions { Members = 2 + (int)(seed % 4), DiskLossRate = 1, Rejoins = true });
        var random = new SimRandom(seed);
        Machine[] machines = [.. run.Cluster.Machines];
        foreach (Machine machine in machines)
            machine.HoldDown();

        for (int i = 0; i < machines.Length; i++)
        {
            machines[i].Release();
            // It takes some forty operations to create the folder.
            machines[i].Disk.CrashAtOperation = random.Next(60);
            run.Run(random.Next(8000));
            machines[random.Next(i + 1)].Kill();
        }

        foreach (Machine machine in machines)
            machine.Disk.CrashAtOperation = 0;

        run.RunUntil("all have begun", () => machines.All(static m => m.HasBegun));
        run.PutAndWait(run.Leader());
        run.Converge();
        Assert.Equal(0, run.Cluster.Replacements);
    }

    /// <summary>A follower has voted, and loses its disk before the log says that it has ever started.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "CI")]
    public void A_member_that_loses_its_disk_right_after_its_first_vote_is_recognized(ulong seed)
    {
        var run = new Scenario(seed, new SwarmOptions { DiskLossRate = 1, Rejoins = true });
        Machine leader = run.Leader();
        Machine lost = run.Up.First(m => m != leader);
        Assert.DoesNotContain(run.Up, m => m.SimMemberProcess!.Members.Current.Find(lost.Id) is { ClientUrls.Count: > 0 });
        foreach (Machine other in run.Cluster.Machines.Where(m => m != lost))
            other.PowerFailure();

        lost.LoseDisk();
        run.RunUntil("it is replaced", () => lost.IsGone);
        run.RunUntil("the new one votes", () => run.Cluster.Membership is { Learners.Count: 0, Voters.Count: 3 });
        run.PutAndWait(run.Leader());
        run.Converge();
    }

    /// <summary>
    /// The same, but the third has started since, and knows nothing of the lost one. Asked first, it must not take it for one that has never started.
    /// </summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "CI")]
    public void A_member_that_only_one_remembers_is_replaced(ulong seed)
    {
        var run = new Scenario(seed, new SwarmOptions { DiskLossRate = 1, Rejoins = true });
        Machine late = run.Cluster.Machines[(int)(seed % 3)];
        late.HoldDown();
        Machine leader = run.Leader();
        Machine lost = run.Up.First(m => m != leader);
        Assert.DoesNotContain(run.Up, m => m.SimMemberProcess!.Members.Current.Find(lost.Id) is { ClientUrls.Count: > 0 });
        lost.LoseDisk();
        late.Release();
        run.RunUntil("it is replaced", () => lost.IsGone);
        run.RunUntil("the new one votes", () => run.Cluster.Membership is { Learners.Count: 0, Voters.Count: 3 });
        run.PutAndWait(run.Leader());
        run.Converge();
    }

    /// <summary>
    /// A lost member is replaced, but of the three only the leader knows yet that the new one votes. Then the leader's disk is lost. The others know of two
    /// voters, and are no majority without it, so an operator must go on with one of them (--force-new-cluster). It has all that was acknowledged.
    /// </summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "CI")]
    public void A_disk_that_is_lost_before_the_others_know_of_a_promotion_needs_an_operator(ulong seed)
    {
        var run = new Scenario(seed, new SwarmOptions { DiskLossRate = 1, Rejoins = true, NetMsMin = 5 });
        run.PutAndWait(run.Leader());
        run.Up.First(m => m != run.Leader()).LoseDisk();
        run.RunUntil("it is removed", () => run.Cluster.Membership.Voters.Count == 2);
        run.RunUntil("the new one votes", () => run.Cluster.Membership.Voters.Count == 3);
        Machine leader = run.Leader();
        Machine[] left = [.. run.Up.Where(m => m != leader)];
        Assert.DoesNotContain(left, m => run.Cluster.Consensus.Disk(m.Id).DurableState.Commit.Value >= run.Cluster.Membership.ChangedAt);
        foreach (Machine other in left)
            other.PowerFailure();

        leader.LoseDisk();
        run.Run(20_000);
        Assert.All(left, m => Assert.True(m.SimMemberProcess!.Raft.Leader.IsNone));
        foreach (Machine other in left)
        {
            other.HoldDown();
            using RecoveredMember alone = MemberRecovery.Open(
                other.Disk, SimMemberProcess.Folders, new MemberBootstrap(other.Id, SimCluster.ClusterId, []), new WalOptions { SegmentBytes = 16 * 1024 }, forceNewCluster: true);
            Assert.Equal(2, alone.Forced!.Removed.Count);
            var terms = alone.Log.Entries.ToDictionary(static e => e.Index.Value, static e => e.Term.Value);
            for (ulong index = alone.Log.Applied.Value + 1; index <= run.Cluster.Consensus.Committed; index++)
                Assert.Equal(run.Cluster.Consensus.CommittedTerm(index), terms[index]);
        }
    }

    /// <summary>The new disk is full at first, so that the replacement cannot create its log. It must not be replaced again at each attempt.</summary>
    [Fact]
    public void A_replacement_that_cannot_start_yet_is_not_replaced_again()
    {
        var run = new Scenario(1, new SwarmOptions { DiskLossRate = 1, Rejoins = true });
        run.PutAndWait(run.Leader());
        Machine lost = run.Up.First(m => m != run.Leader());
        lost.LoseDisk();
        lost.Disk.CapacityBytes = 8 * 1024;
        run.RunUntil("it is replaced", () => lost.IsGone);
        run.Run(10_000);
        Assert.Equal(1, run.Cluster.Replacements);
        Machine next = run.Cluster.Machines[^1];
        Assert.False(next.HasBegun);
        next.Disk.CapacityBytes = long.MaxValue;
        run.RunUntil("it votes", () => run.Cluster.Membership is { Learners.Count: 0, Voters.Count: 3 });
        run.Converge();
    }
}
