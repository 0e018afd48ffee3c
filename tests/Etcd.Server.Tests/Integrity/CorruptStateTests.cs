using Etcd.Protocol.Errors;
using Etcd.Server.Apply;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Tests.Node;
using static Etcd.Server.Tests.Integrity.CorruptibleCluster;

namespace Etcd.Server.Tests.Integrity;

/// <summary>Goal: a damaged member sends its state to no other, and a healthy one reads its state only as it is sent.</summary>
public sealed class CorruptStateTests
{
    /// <summary>The repair waits for this work before it asks other members for the state.</summary>
    [Fact]
    public void Work_on_files_fails_when_nothing_can_be_applied_any_more()
    {
        TestCluster cluster = Start(out TestMember damaged);
        Task again = damaged.Machine.RewriteFileAsync(Path.Combine(TestMember.Folders.Store, Segments(damaged)[0]));
        damaged.Node.ExpectMaintenance();
        damaged.Node.RunApplyOnce();
        Assert.True(damaged.Store.IsWriting);
        damaged.Machine.Abandon();
        Assert.IsAssignableFrom<IOException>(again.Exception?.InnerException);
        Assert.NotNull(cluster.Leader);
    }

    /// <summary>Producing the first piece scans all records. The member that asks must learn the state's index before that.</summary>
    [Fact]
    public async Task State_is_not_read_before_its_first_chunk_is_requested()
    {
        TestCluster cluster = Start(out TestMember damaged);
        FlipRecords(damaged);
        Task<Server.Io.ISnapshotContent> asked = damaged.Node.ExportAsync();
        cluster.Run();
        using var state = (Server.Snapshots.State.StateExport)await asked;
        IEnumerable<ReadOnlyMemory<byte>> pieces = state.Chunks();
        Assert.False(damaged.Store.IsCorrupt);
        Assert.Throws<StoreException>(() => pieces.Count());
    }

    /// <summary>The damaged member may hold back its entries, and the member that asks holds back its own until it is answered.</summary>
    [Fact]
    public void Corrupt_member_refuses_a_state_request_immediately()
    {
        TestCluster cluster = Start(out TestMember damaged);
        damaged.Store.ReportCorruption(new StoreException(StoreError.Corrupt, "store: lost", TestMember.Folders.Store));
        Assert.True(damaged.Node.HoldApply(default));
        Write(cluster, "waits");
        var services = new Server.Peers.Services.PeerServices(damaged.Node, damaged.State, damaged.Store, null!, null!, null!, null!, null!)
        {
            Admission = null!,
            Leases = null!,
        };
        Task<Server.Peers.PeerStateSource> asked = services.StateAsync(CancellationToken.None).AsTask();
        cluster.Run();
        Assert.Equal(EtcdErrors.Corrupt, Assert.IsType<EtcdErrorException>(asked.Exception?.InnerException).Error);
    }

    /// <summary>These files are deleted, but take space until they are closed.</summary>
    [Fact]
    public void Files_that_only_an_export_held_are_closed_at_its_end_although_nothing_else_is_done()
    {
        TestCluster cluster = Start(out TestMember member);
        HistoryPin pinned = member.Store.PinHistory();
        string[] before = Segments(member);
        Task<bool> replaced = member.TakeStateOf(cluster.Leader!);
        cluster.Run();
        Assert.True(Ended(replaced));
        cluster.Tick(5);
        Assert.Empty(before.Intersect(Segments(member)));
        Assert.True(Reads(pinned));
        pinned.Dispose();
        cluster.Tick(5);
        Assert.False(Reads(pinned));
    }

    [Fact]
    public void Corrupt_member_sends_its_state_to_no_peer()
    {
        TestCluster cluster = Start(out TestMember damaged);
        FlipRecords(damaged);
        Break(cluster);
        Task<Server.Io.ISnapshotContent> asked = damaged.Node.ExportAsync();
        cluster.Run();
        Assert.Equal(EtcdErrors.Corrupt, Assert.IsType<EtcdErrorException>(asked.Exception?.InnerException).Error);
    }

    [Fact]
    public async Task A_defragmentation_right_behind_an_install_needs_no_further_entry()
    {
        TestCluster cluster = Start(out TestMember member);
        Task<bool> replaced = member.TakeStateOf(cluster.Leader!);
        member.Node.RunApplyOnce();
        Task done = member.Machine.DefragmentAsync();
        member.Node.ExpectMaintenance();
        LogIndex last = member.Node.Committed;
        cluster.Run();
        Assert.True(await replaced);
        Assert.True(done.IsCompletedSuccessfully);
        Assert.Equal(last, member.Node.Committed);
        Assert.Equal(last.Value, member.Recovered.Store.Mark!.Value.Index.Value);
    }

    [Fact]
    public void A_defragmentation_of_a_store_in_memory_is_done_at_once()
    {
        var store = new MvccStore();
        var machine = new StateMachine(store, new Server.Lease.LeaseManager(new FakeTimeProvider()), new Server.Membership.ClusterState(7));
        Assert.True(machine.DefragmentAsync().IsCompletedSuccessfully);
    }
}
