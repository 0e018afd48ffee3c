using Etcd.Server.Alarms;
using Etcd.Server.Commands;
using Etcd.Server.Integrity;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Tests.Node;

namespace Etcd.Server.Tests.Integrity;

/// <summary>
/// Goal: the CORRUPT alarm about a member whose store was repaired goes, whoever raised it, when its data are shown to be those of most
/// members, and stays otherwise. Method: members on simulated disks; the hashes are what the test says.
/// </summary>
public sealed class CorruptAlarmTests
{
    private static readonly HistoryHash Own = new(7, 3, 9);

    private readonly TestCluster _cluster = new(3);
    private readonly FakeHashes _hashes = new();

    [Fact]
    public async Task Alarm_from_a_hash_check_is_disarmed_when_the_hashes_agree()
    {
        CorruptAlarm alarm = Raised(out TestMember member);
        Assert.True(await LowersAsync(alarm, Same, Same));
        Assert.All(_cluster.Members.Values, m => Assert.Empty(m.Alarms.Raised));
        Assert.True(await LowersAsync(alarm, Same, Same));
        Assert.Empty(member.Alarms.Raised);
    }

    [Fact]
    public async Task A_majority_that_agrees_is_enough() => Assert.True(await LowersAsync(Raised(out _), Same, static _ => "down"));

    [Fact]
    public async Task Alarm_stays_on_any_other_response()
    {
        CorruptAlarm alarm = Raised(out TestMember member);
        Assert.False(await LowersAsync(alarm, Same, static _ => new PeerHash(9, 8, 3, 9)));
        Assert.False(await LowersAsync(alarm, static _ => "down", static _ => "down"));
        // Compacted elsewhere: the hashes cannot be compared.
        Assert.False(await LowersAsync(alarm, static _ => new PeerHash(9, 7, 4, 9), static _ => "down"));
        Assert.Single(member.Alarms.Raised);
        Assert.True(await LowersAsync(alarm, Same, Same));
        Assert.Empty(member.Alarms.Raised);
    }

    /// <summary>
    /// Nothing is written while the alarm is raised: if the last revision was compacted to, the others have the hash that this has left, which
    /// counts from the compaction before, and would have it for ever.
    /// </summary>
    [Fact]
    public async Task Alarm_is_disarmed_by_equal_hashes_after_a_compaction_to_the_last_revision()
    {
        CorruptAlarm alarm = Raised(out TestMember member);
        Assert.False(await LowersAsync(alarm, Compacted(Own.Hash + 1), Compacted(Own.Hash)));
        Assert.Single(member.Alarms.Raised);
        Assert.True(await LowersAsync(alarm, Compacted(Own.Hash), Compacted(Own.Hash)));
        Assert.Empty(member.Alarms.Raised);
    }

    [Fact]
    public async Task Failed_disarm_is_retried()
    {
        CorruptAlarm alarm = Raised(out TestMember member);
        _cluster.Isolate(member);
        _cluster.Tick(30);
        Assert.False(await LowersAsync(alarm, Same, Same, ticks: 100));
        Assert.Single(member.Alarms.Raised);
        _cluster.Heal();
        _cluster.Tick(30);
        Assert.True(await LowersAsync(alarm, Same, Same));
        Assert.Empty(_cluster.Leader!.Alarms.Raised);
    }

    [Fact]
    public async Task Alarm_that_the_member_raised_itself_is_also_disarmed()
    {
        _cluster.Elect();
        TestMember member = _cluster.Members.Values.First(m => m != _cluster.Leader);
        CorruptAlarm alarm = Of(member);
        alarm.Raise();
        alarm.Raise();
        // It is on its way, and lowering waits for it.
        Assert.True(await LowersAsync(alarm, Same, Same));
        Assert.All(_cluster.Members.Values, m => Assert.Empty(m.Alarms.Raised));
    }

    /// <summary>A second one may reach the log after a repair has lowered the first, and would stay.</summary>
    [Fact]
    public void Two_checks_with_the_same_finding_raise_one_alarm()
    {
        TestMember leader = _cluster.Elect();
        var hashes = new MemberHashes(PartsOf(leader));
        var other = new MemberId(2);
        LogIndex before = leader.Node.Applied;
        hashes.RaiseCorrupt(other);
        hashes.RaiseCorrupt(other);
        _cluster.Run();
        hashes.RaiseCorrupt(other);
        _cluster.Run();
        Assert.Equal(before.Value + 1, leader.Node.Applied.Value);
        Assert.Equal([new RaisedAlarm(other, AlarmKind.Corrupt)], leader.Alarms.Raised);
    }

    private static object Same(long revision) => new PeerHash(revision, Own.Hash, Own.CompactRevision, revision);

    private static Func<long, object> Compacted(uint hash) => revision =>
        revision == Own.Revision ? new PeerHash(Own.Revision, 55, Own.CompactRevision - 1, revision) : new PeerHash(Own.Revision, hash, Own.CompactRevision, Own.Revision);

    private CorruptAlarm Raised(out TestMember member)
    {
        TestMember leader = _cluster.Elect();
        member = _cluster.Members.Values.First(m => m != leader);
        _ = leader.Node.ProposeAsync(RaftCommand.Create(
            RaftCommandKind.Alarm, AlarmCommands.Raise(new RaisedAlarm(member.Id, AlarmKind.Corrupt))));
        _cluster.Tick();
        Assert.Single(member.Alarms.Raised);
        return Of(member);
    }

    private CorruptAlarm Of(TestMember member) => new(PartsOf(member));

    private RepairDependencies PartsOf(TestMember member) => TestRepairDependencies.Of(_cluster, member) with { Hashes = _hashes };

    private async Task<bool> LowersAsync(CorruptAlarm alarm, Func<long, object> second, Func<long, object> third, int ticks = 0)
    {
        _hashes.Own.Clear();
        _hashes.Own.Enqueue((Own, Own.Revision));
        _hashes.Peers[2] = second;
        _hashes.Peers[3] = third;
        Task<bool> lowering = alarm.TryDisarmAsync(TestContext.Current.CancellationToken);
        await _cluster.RunUntilAsync(lowering, ticks);
        return await lowering;
    }
}
