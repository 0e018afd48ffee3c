using Etcd.Protocol.Errors;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Tests.Node;

/// <summary>A member that cannot serve says so and steps aside; a slow one keeps serving. A tick is 100 ms of a fake clock.</summary>
public sealed class UnhealthyMemberTests
{
    private readonly TestCluster _cluster = new(3);
    private readonly TestMember _leader;
    private readonly TestMember[] _followers;

    public UnhealthyMemberTests()
    {
        _leader = _cluster.Elect();
        _followers = [.. _cluster.Running.Where(m => m != _leader)];
    }

    [Theory]
    [InlineData(true, 13)]
    [InlineData(false, 38)]
    public void A_stalled_leader_hands_over_and_no_write_of_the_others_fails(bool isDisk, int ticks)
    {
        _leader.DiskLatency = isDisk ? TimeSpan.MaxValue : TimeSpan.Zero;
        _leader.IsApplyStalled = !isDisk;
        Assert.All(Load(ticks, _followers), put => Assert.True(put.IsCompletedSuccessfully));
        Assert.Contains(_cluster.Leader, _followers);
        Assert.Equal(isDisk ? Outage.Disk : Outage.Apply, _leader.Node.Outage);
        Assert.Equal((1, 1), (_leader.Told("handing over leadership"), _leader.Node.Metrics.Handovers.Value));
    }

    [Fact]
    public void A_stalled_member_refuses_only_what_never_runs_and_logs_once()
    {
        TestMember sick = _followers[0];
        sick.DiskLatency = TimeSpan.MaxValue;
        Task forwarded = sick.Put("forwarded");
        _cluster.Run();
        Task waiting = sick.Put("waiting");
        Task read = Read(sick);
        Load(40, _leader);
        Assert.All([waiting, read, sick.Put("new"), Read(sick)], call => Assert.Equal(EtcdErrors.MemberStalled, ErrorOf(call)));

        sick.DiskLatency = TimeSpan.Zero;
        _cluster.Tick(2);
        Assert.All([forwarded, .. Load(5, sick)], put => Assert.True(put.IsCompletedSuccessfully));
        Assert.Null(_leader.Get("waiting") ?? _leader.Get("new"));
        Assert.Equal((1, 1), (sick.Told("member cannot serve"), sick.Told("member is serving again")));
    }

    [Fact]
    public void A_slow_leader_hands_over_once_and_keeps_serving()
    {
        Term term = _leader.Node.Term;
        _leader.DiskLatency = TimeSpan.FromMilliseconds(300);
        List<Task> puts = Load(100, [.. _cluster.Running]);
        _cluster.Tick(10);
        Assert.All(puts, put => Assert.True(put.IsCompletedSuccessfully));
        Assert.Contains(_cluster.Leader, _followers);
        Assert.Equal(term.Next, _leader.Node.Term);
    }

    [Theory]
    [InlineData(300)]
    [InlineData(1500)]
    public void Equally_slow_disks_cause_no_election_and_no_refusal(int milliseconds)
    {
        Term term = _leader.Node.Term;
        foreach (TestMember member in _cluster.Running)
            member.DiskLatency = TimeSpan.FromMilliseconds(milliseconds);

        Load(150, [.. _cluster.Running]);
        Assert.All(_cluster.Running, m => Assert.Equal((term, 0), (m.Node.Term, m.Told("member cannot serve"))));
    }

    [Theory]
    [InlineData(1500, true)]
    [InlineData(4000, false)]
    public void A_steadily_slow_disk_does_not_flap(int milliseconds, bool serves)
    {
        TestMember sick = _followers[0];
        sick.DiskLatency = TimeSpan.FromMilliseconds(milliseconds);
        Load(150, _leader);
        Assert.Equal((1, serves), (sick.Told("member cannot serve"), sick.Node.Outage is null));
    }

    [Fact]
    public void An_entry_that_stalls_all_members_causes_no_election()
    {
        Term term = _leader.Node.Term;
        foreach (TestMember member in _followers.Prepend(_leader))
        {
            member.IsApplyStalled = true;
            Load(1, _leader);
        }

        _cluster.Tick(150);
        Assert.All(_cluster.Running, m => Assert.Equal((term, Outage.Apply), (m.Node.Term, m.Node.Outage)));
    }

    [Fact]
    public void A_stalled_leader_stays_if_the_others_are_no_majority()
    {
        _followers[0].Crash();
        _leader.IsApplyStalled = true;
        Assert.All(Load(60, _followers[1]), put => Assert.True(put.IsCompletedSuccessfully));
        Assert.Equal((_leader, Outage.Apply), (_cluster.Leader, _leader.Node.Outage));
    }

    [Fact]
    public void An_election_is_no_outage_but_isolation_is()
    {
        _cluster.Isolate(_leader);
        _cluster.Tick(25);
        Task[] waiting = [_leader.Put("k"), Read(_leader)];
        Assert.DoesNotContain(waiting, call => call.IsCompleted);
        _cluster.Tick(30);
        Assert.All([.. waiting, _leader.Put("k")], call => Assert.Equal(EtcdErrors.NoLeader, ErrorOf(call)));
        Assert.All(_followers, m => Assert.Equal(0, m.Told("member cannot serve")));

        _cluster.Heal();
        _cluster.Tick();
        Assert.Null(_leader.Node.Outage);
    }

    [Fact]
    public void A_member_that_gets_heartbeats_but_no_entries_says_that_it_is_behind()
    {
        TestMember behind = _followers[0];
        _cluster.Drops = (_, message) => message.To == behind.Id && message.Type == MessageType.App;
        Load(1, _leader);
        Task read = Read(behind);
        _cluster.Tick(33);
        Assert.Equal((Outage.Behind, EtcdErrors.MemberStalled), (behind.Node.Outage, ErrorOf(read)));
    }

    [Fact]
    public void Writes_that_are_forwarded_during_a_transfer_run_once()
    {
        long before = _leader.Store.CurrentRevision;
        _ = _leader.Node.TransferLeadershipAsync(_followers[0].Id, TimeSpan.FromSeconds(7));
        Assert.All(Load(1, _followers), put => Assert.True(put.IsCompletedSuccessfully));
        _cluster.Tick(30);
        Assert.Equal((_followers[0], before + 2), (_cluster.Leader, _leader.Store.CurrentRevision));
    }

    private static Task Read(TestMember at) => at.Node.LinearizeAsync(CancellationToken.None).AsTask();

    private static EtcdError? ErrorOf(Task call) => (call.Exception?.InnerException as EtcdErrorException)?.Error;

    private List<Task> Load(int ticks, params TestMember[] through)
    {
        List<Task> puts = [];
        for (int i = 0; i < ticks; i++)
        {
            puts.AddRange(through.Select(member => member.Put("load")));
            _cluster.Run();
            _cluster.Tick();
        }

        return puts;
    }
}
