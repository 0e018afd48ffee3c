using System.Security.Cryptography;
using Etcd.Server.Integrity;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Tests.Node;
using Etcd.TestKit.Members;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Integrity;

/// <summary>
/// Goal: a state is taken however long that takes, as long as it comes nearer; and nothing waits behind one that does not. Method:
/// members on simulated disks, a clock that the test moves, and another member whose state says that it is ahead.
/// </summary>
public sealed class StateTransferTests : IDisposable
{
    private readonly TestCluster _cluster = new(3);
    private readonly FakeLogger _log = new();

    // What the other member has sent last.
    private SentState? _sent;

    public void Dispose() => _sent?.Dispose();

    [Fact]
    public async Task Transfer_does_not_time_out_while_the_peer_makes_progress()
    {
        TestMember member = Follower();
        Task<TransferResult> taking = TakeAsync(member, ahead: 3);
        for (int i = 0; i < 3; i++)
        {
            // Less than what nothing may move for; more in all.
            _cluster.Tick(250);
            Assert.False(taking.IsCompleted);
            _ = _cluster.Leader!.Put($"next{i}");
            _cluster.Tick();
        }

        Assert.Equal(TransferResult.Taken, await EndAsync(taking));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Transfer_is_abandoned_when_the_peer_makes_no_progress()
    {
        TestMember member = Follower();
        Task<TransferResult> taking = TakeAsync(member, ahead: 3);
        Assert.Equal(TransferResult.Failed, await EndAsync(taking, ticks: 500));
        Task<Server.Commands.ApplyOutcome> put = member.Put("goes on");
        _cluster.Tick(2);
        Assert.True(put.IsCompletedSuccessfully);
        Assert.Null((await put).Error);
        Assert.False(member.Disk.FileExists(TestMember.Folders.Snapshots + "/repair.tmp"));
    }

    [Fact]
    public async Task A_member_that_is_busy_is_no_failure()
    {
        TestMember member = Follower();
        Assert.Equal(TransferResult.Busy, await EndAsync(TakeAsync(member, new OneState(static () => throw new PeerBusyException()))));
    }

    /// <summary>The log is on that disk, too, and a member whose log cannot go on ends.</summary>
    [Fact]
    public async Task A_state_that_would_fill_the_disk_is_not_taken()
    {
        TestMember member = Follower();
        member.Disk.CapacityBytes = member.Disk.UsedBytes + 1_000_000;
        Assert.Equal(TransferResult.NoSpace, await EndAsync(TakeAsync(member, ahead: 0, said: 250_001)));
        // Nothing of it was read.
        Assert.False(_sent!.WasRead);
        Assert.Equal(TransferResult.Taken, await EndAsync(TakeAsync(member, ahead: 0, said: 249_999)));
    }

    [Fact]
    public async Task A_member_whose_disk_is_full_in_the_middle_of_a_state_goes_on_without_it()
    {
        TestMember member = Follower();
        member.Disk.CapacityBytes = member.Disk.UsedBytes + 1000;
        Assert.Equal(TransferResult.NoSpace, await EndAsync(TakeAsync(member, ahead: 0)));
        Assert.True(_sent!.WasRead);
        Assert.False(member.Disk.FileExists(TestMember.Folders.Snapshots + "/repair.tmp"));
        member.Disk.CapacityBytes = long.MaxValue;
        Task<Server.Commands.ApplyOutcome> put = member.Put("goes on");
        _cluster.Tick(2);
        Assert.True(put.IsCompletedSuccessfully);
    }

    [Theory]
    [InlineData(new byte[] { PeerState.KeepAliveMarker }, "the response ended before the state")]
    [InlineData(new byte[] { PeerState.KeepAliveMarker, 7 }, "the response has 7 where the state should begin")]
    [InlineData(new byte[] { PeerState.DataMarker, 1, 2, 3 }, "the received state is incomplete or does not match its hash")]
    public async Task A_broken_state_is_refused_with_the_reason(byte[] sent, string reason)
    {
        TestMember member = Follower();
        var calls = new OneState(() => new PeerState(member.Node.Applied, member.Node.Term, new MemoryStream(sent), new MemoryStream()));
        Assert.Equal(TransferResult.Failed, await EndAsync(TakeAsync(member, calls)));
        Assert.Equal(reason, _log.LatestRecord.GetStructuredStateValue("error"));
    }

    [Fact]
    public async Task Leader_accepts_no_state_transfer()
    {
        TestMember leader = _cluster.Elect();
        Assert.Equal(TransferResult.Leads, await EndAsync(TakeAsync(leader, ahead: 0)));
    }

    private TestMember Follower()
    {
        TestMember leader = _cluster.Elect();
        _ = leader.Put("first");
        _cluster.Tick(2);
        return _cluster.Members.Values.First(m => m != leader);
    }

    private Task<TransferResult> TakeAsync(TestMember member, ulong ahead, long said = 0)
    {
        TestMember source = _cluster.Members.Values.First(m => m != member);
        Task<Server.Io.ISnapshotContent> asked = source.Node.ExportAsync();
        source.Node.RunApplyOnce();
        var bytes = new MemoryStream();
        LogIndex index;
        using (var state = (StateExport)asked.Result)
        {
            state.WriteTo(bytes);
            index = new LogIndex(state.Index.Value + ahead);
        }

        byte[] content = bytes.ToArray();
        byte[] sent = [PeerState.KeepAliveMarker, PeerState.KeepAliveMarker, PeerState.DataMarker, .. content, .. SHA256.HashData(content)];
        _sent = new SentState(sent);
        return TakeAsync(member, new OneState(() => new PeerState(index, member.Node.Term, _sent, new MemoryStream()) { Bytes = said }));
    }

    private Task<TransferResult> TakeAsync(TestMember member, OneState calls) =>
        new StateTransfer(TestRepairDependencies.Of(_cluster, member) with { Calls = calls, Log = _log })
            .TakeFromAsync(_cluster.Members.Values.Select(m => TestCluster.NewMember(m.Id.Value)).First(m => m.Id != member.Id), TestContext.Current.CancellationToken);

    // The members work on this thread, until the transfer has ended elsewhere.
    private async Task<TransferResult> EndAsync(Task<TransferResult> taking, int ticks = 0)
    {
        await _cluster.RunUntilAsync(taking, ticks);
        return await taking;
    }

    private sealed class SentState(byte[] bytes) : MemoryStream(bytes)
    {
        public bool WasRead { get; private set; }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            WasRead = true;
            return base.ReadAsync(buffer, cancellationToken);
        }
    }

    /// <summary>Another member that can be asked for its state alone.</summary>
    private sealed class OneState(Func<PeerState> state) : UnreachablePeers
    {
        public override Task<PeerState> StateAsync(IReadOnlyList<string> urls, CancellationToken cancellation)
        {
            try
            {
                return Task.FromResult(state());
            }
            catch (PeerBusyException e)
            {
                return Task.FromException<PeerState>(e);
            }
        }
    }
}
