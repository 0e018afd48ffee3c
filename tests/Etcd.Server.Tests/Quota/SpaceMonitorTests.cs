using Etcd.Server.Admission;
using Etcd.Server.Alarms;
using Etcd.Server.Commands;
using Etcd.Server.Quota;
using Etcd.Server.Quota.Monitor;
using Etcd.Server.Tests.Node;
using Etcd.TestKit;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Quota;

/// <summary>The warning at 80 % of the quota, and the alarm that is lowered by itself. Method: <see cref="TestCluster"/> with its fake clock.</summary>
public sealed class SpaceMonitorTests
{
    private const long Quota = 1000;
    private const string Warning = "the store has used most of its quota";

    private readonly TestCluster _cluster = new(1);
    private readonly FakeLogger _log = new();
    private readonly TestMember _member;

    public SpaceMonitorTests()
    {
        _member = _cluster.Elect();
        _member.QuotaBytes = Quota;
        _member.Crash();
        _member.Boot();
        _cluster.Elect();
    }

    private RaisedAlarm Alarm => new(_member.Id, AlarmKind.NoSpace);

    [Fact]
    public void At_four_fifths_of_the_quota_it_warns_once()
    {
        SpaceMonitor monitor = New();
        Run(monitor, 799);
        Assert.Empty(_log.Collector.Messages);
        Assert.False(_member.Quota.IsNearlyFull);
        Run(monitor, 800);
        Run(monitor, 900);
        Assert.Equal([Warning], _log.Collector.Messages);
        Assert.True(_member.Quota.IsNearlyFull);
        Assert.Equal(0.9, _member.Quota.UsedShare);

        // To and fro at the threshold is no news; a store that was emptied and fills again is.
        Run(monitor, 790);
        Run(monitor, 810);
        Assert.Single(_log.Collector.Messages);
        Run(monitor, 700);
        Run(monitor, 800);
        Assert.Equal([Warning, Warning], _log.Collector.Messages);
    }

    [Fact]
    public void Without_a_quota_nothing_is_nearly_full()
    {
        _member.QuotaBytes = -1;
        _member.Crash();
        _member.Boot();
        SpaceMonitor monitor = New();
        Run(monitor, long.MaxValue);
        Assert.Empty(_log.Collector.Messages);
        Assert.Equal(0, _member.Quota.UsedShare);
    }

    [Fact]
    public void Alarm_is_disarmed_once_enough_space_has_been_free_for_a_while()
    {
        SpaceMonitor monitor = New(disarms: true);
        Raise(Alarm);
        Run(monitor, 950, looks: 30);
        Assert.Contains(Alarm, _member.Alarms.Raised);
        Run(monitor, 799, looks: 9);
        Run(monitor, 800);
        Run(monitor, 799, looks: 9);
        Assert.Contains(Alarm, _member.Alarms.Raised);
        Run(monitor, 799);
        Assert.Empty(_member.Alarms.Raised);
    }

    [Fact]
    public void With_a_reserve_the_alarm_is_disarmed_once_half_of_it_is_free()
    {
        var reserve = new SpaceReserve(_member.Quota, 10, static () => 1, new AdmissionControl(MemoryBudget.Unlimited, _cluster.Clock, _log));
        var monitor = new SpaceMonitor(_member.Node, _member.Id, _member.State, _member.Alarms, _member.Quota, true, _cluster.Clock, _log) { Reserve = reserve };
        Raise(Alarm);
        Run(monitor, 960, looks: 30);
        Assert.Contains(Alarm, _member.Alarms.Raised);
        Run(monitor, 940, looks: 11);
        Assert.Empty(_member.Alarms.Raised);
    }

    [Fact]
    public void Alarm_is_disarmed_only_if_enabled_and_other_alarms_stay()
    {
        Raise(Alarm);
        Run(New(), 0, looks: 30);
        Assert.Equal([Alarm], _member.Alarms.Raised);
        RaisedAlarm others = new(new Primitives.MemberId(99), AlarmKind.NoSpace);
        RaisedAlarm corrupt = new(_member.Id, AlarmKind.Corrupt);
        Raise(others);
        Raise(corrupt);
        Run(New(disarms: true), 0, looks: 30);
        Assert.Equal([others, corrupt], _member.Alarms.Raised);
    }

    [Fact]
    public void Alarm_of_a_removed_member_is_also_disarmed()
    {
        var cluster = new TestCluster(3);
        TestMember leader = cluster.Elect();
        TestMember full = cluster.Members.Values.First(m => m != leader);
        RaisedAlarm alarm = new(full.Id, AlarmKind.NoSpace);
        RaisedAlarm corrupt = new(full.Id, AlarmKind.Corrupt);
        Raise(cluster, leader, alarm);
        Raise(cluster, leader, corrupt);
        SpaceMonitor monitor = New(cluster, leader, disarms: true);
        Run(cluster, leader, monitor, 0, looks: 30);
        Assert.Equal([alarm, corrupt], leader.Alarms.Raised);
        leader.Node.ProposeConfChangeAsync(ConfChangeCommand.Remove(full.Id));
        Run(cluster, leader, monitor, 0, looks: 30);
        Assert.Equal([corrupt], leader.Alarms.Raised);
    }

    private SpaceMonitor New(bool disarms = false) => New(_cluster, _member, disarms);

    private SpaceMonitor New(TestCluster cluster, TestMember member, bool disarms) => new(
        member.Node, member.Id, member.State, member.Alarms, member.Quota, disarms, cluster.Clock, _log);

    private void Raise(RaisedAlarm alarm) => Raise(_cluster, _member, alarm);

    private static void Raise(TestCluster cluster, TestMember member, RaisedAlarm alarm)
    {
        member.Node.ProposeAsync(RaftCommand.Create(RaftCommandKind.Alarm, AlarmCommands.Raise(alarm)));
        cluster.Tick(2);
        Assert.Contains(alarm, member.Alarms.Raised);
    }

    private void Run(SpaceMonitor monitor, long size, int looks = 1) => Run(_cluster, _member, monitor, size, looks);

    private static void Run(TestCluster cluster, TestMember member, SpaceMonitor monitor, long size, int looks)
    {
        member.Size.SizeBytes = size;
        for (int i = 0; i < looks * 10; i++)
        {
            cluster.Tick();
            monitor.Tick();
        }

        cluster.Run();
    }
}
