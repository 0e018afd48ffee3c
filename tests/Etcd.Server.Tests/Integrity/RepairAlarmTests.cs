using System.Reflection;
using Etcd.Protocol.Errors;
using Etcd.Server.Integrity;
using Etcd.Server.Io;
using Etcd.Server.Peers;
using Etcd.Server.Storage.Corruption;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Tests.Node;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Integrity;

/// <summary>
/// Goal: a damaged member stops the cluster by an alarm only if nobody can help it. Method: a member on a simulated disk whose records are
/// said to be lost, and others that answer as the test says.
/// </summary>
public sealed class RepairAlarmTests
{
    // Beyond the number of refusals and of failures that an alarm is raised behind.
    private const int Rounds = 8;

    public enum Case
    {
        AllAreDamaged,
        OneIsBusy,
        ThisDiskIsFull,
    }

    [Theory]
    [InlineData(Case.AllAreDamaged)]
    [InlineData(Case.OneIsBusy)]
    [InlineData(Case.ThisDiskIsFull)]
    [Trait("Category", "CI")]
    public async Task Alarm_is_raised_only_if_no_peer_can_repair_the_member(Case what)
    {
        var cluster = new TestCluster(3);
        TestMember leader = cluster.Elect();
        cluster.Tick(2);
        TestMember damaged = cluster.Members.Values.First(m => m != leader);
        string file = Path.Combine(TestMember.Folders.Store, "0000000000000001.seg");
        damaged.Store.ReportCorruption(new StoreException(StoreError.Corrupt, "store: lost", file, 30));
        IPeerCalls calls = DispatchProxy.Create<IPeerCalls, Refusals>();
        var refusals = (Refusals)(object)calls;
        refusals.Answer = url => what switch
        {
            Case.ThisDiskIsFull => Task.FromResult(new PeerState(
                damaged.Node.Applied, damaged.Node.Term, new MemoryStream([PeerState.DataMarker, .. new byte[4096]]), new MemoryStream())),
            Case.OneIsBusy when url.Contains($"m{leader.Id.Value}:", StringComparison.Ordinal) => Task.FromException<PeerState>(new PeerBusyException()),
            _ => Task.FromException<PeerState>(new PeerCallException("it is damaged, too")),
        };
        var full = new SimDisk(new SimDiskOptions { CapacityBytes = 0 });
        full.CreateDirectoryDurably(TestMember.Folders.Snapshots);
        var repair = new StoreRepair(TestRepairDependencies.Of(cluster, damaged) with { Calls = calls, Files = full });
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        Task running = repair.RunAsync(stop.Token);
        repair.OnCorruption(new StoreCorruption(file, 30, "lost", IsLost: true));
        await UntilAsync(() =>
        {
            // What it notes on its disk comes before it asks, and the disk is one thread's.
            if (refusals.Count > 0)
                cluster.Tick(5);

            return refusals.Count >= 2 * Rounds || !damaged.Alarms.IsEmpty;
        }, "all rounds or an alarm");

        cluster.Tick(5);
        Assert.Equal(what != Case.AllAreDamaged, damaged.Alarms.IsEmpty);
        Assert.True(refusals.Count > 2);
        await stop.CancelAsync();
        await running;
    }

    [Fact]
    public async Task Member_that_cannot_disarm_its_alarm_after_a_repair_still_stops()
    {
        var cluster = new TestCluster(1);
        TestMember member = cluster.Elect();
        // A note about a file that is gone is what a repair leaves.
        member.Recovered.Store.NoteCorruption(new StoreCorruption(Path.Combine(TestMember.Folders.Store, "00000000000000ff.seg"), 30, "lost", IsLost: true));
        member.Crash();
        member.Boot();
        Assert.True(member.Recovered.Store.WasRepaired);
        var repair = new StoreRepair(TestRepairDependencies.Of(cluster, member) with { Hashes = new FakeHashes { LinearizeFails = EtcdErrors.Stopped } });
        using var stop = new CancellationTokenSource();

        Task running = repair.RunAsync(stop.Token);
        Assert.False(running.IsCompleted);
        await Task.WhenAll(stop.CancelAsync(), running).WaitAsync(Patience, TestContext.Current.CancellationToken);
    }

    /// <summary>Members that give their state to nobody.</summary>
    public class Refusals : DispatchProxy
    {
        private int _count;

        public int Count => Volatile.Read(ref _count);

        internal Func<string, Task<PeerState>> Answer { get; set; } = static _ => Task.FromException<PeerState>(new PeerBusyException());

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            Interlocked.Increment(ref _count);
            return Answer(((IReadOnlyList<string>)args![0]!)[0]);
        }
    }
}
