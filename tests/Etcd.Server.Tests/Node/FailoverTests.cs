using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Auth;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Google.Protobuf;

namespace Etcd.Server.Tests.Node;

/// <summary>Writes that meet a change of leader, and retries of them, are applied once. Each applied write raises the revision by one.</summary>
public sealed class FailoverTests
{
    private static readonly byte[] Put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), PrevKv = true }.ToByteArray();

    private readonly TestCluster _cluster = new(3);
    private readonly TestMember _leader;
    private readonly TestMember _first;
    private readonly TestMember _second;
    private uint _ids;

    public FailoverTests()
    {
        _leader = _cluster.Elect();
        (_first, _second) = (_cluster.Running.First(m => m != _leader), _cluster.Running.Last(m => m != _leader));
    }

    [Theory]
    [InlineData((int)MessageType.BoundProp, 1)]
    [InlineData((int)MessageType.App, 1)]
    [InlineData((int)MessageType.AppResp, 0)]
    public void A_forwarded_write_succeeds_with_the_election(int dropped, int repeats)
    {
        _cluster.Drops = (_, message) => message.Type == (MessageType)dropped;
        Task<ApplyOutcome> put = _first.Put("k");
        ReplaceLeader();
        Assert.Equal((2, 2, repeats), (Done(put).Revision, _second.Store.CurrentRevision, _first.Node.Metrics.ProposalsRepeated.Value));
    }

    [Fact]
    public void A_deposed_leader_repeats_its_own_write_and_drops_a_late_forwarded_one()
    {
        Message late = default;
        _cluster.Sending = message => late = message.Type == MessageType.BoundProp && message.To == _leader.Id ? message : late;
        _cluster.Isolate(_leader);
        Task<ApplyOutcome>[] puts = [_first.Put("a"), _leader.Put("b")];
        _cluster.Tick(25);
        _cluster.Heal();
        _cluster.Tick(2);
        Assert.Equal([2, 3], puts.Select(put => Done(put).Revision));

        _leader.Node.Deliver(late);
        Lead(_leader);
        _leader.Node.Deliver(late);
        _cluster.Tick(2);
        Assert.Equal((MessageType.BoundProp, 3), (late.Type, _leader.Store.CurrentRevision));
    }

    [Theory]
    [InlineData((int)MessageType.BoundProp)]
    [InlineData((int)MessageType.App)]
    public void Writes_on_a_broken_connection_are_applied_once_and_in_order(int dropped)
    {
        List<Message> sent = [];
        _cluster.Sending = message => sent.AddRange(message.Type is MessageType.BoundProp or MessageType.ResentProp ? [message] : []);
        _cluster.Drops = (_, message) => message.Type == (MessageType)dropped;
        Task<ApplyOutcome> first = _first.Put("a");
        _cluster.Run();
        Task<ApplyOutcome> second = _first.Put("b");
        _cluster.Run();
        _cluster.Drops = static (_, _) => false;
        _first.Node.ReportInterrupted(_leader.Id);
        _cluster.Tick(3);
        Assert.Equal((2, 3, 4), (Done(first).Revision, Done(second).Revision, sent.Count));

        sent.ForEach(late => _leader.Node.Deliver(late));
        _cluster.Tick(2);
        Assert.Equal(3, _leader.Store.CurrentRevision);
    }

    [Fact]
    public void A_restarted_followers_writes_are_not_taken_for_duplicates()
    {
        Task<ApplyOutcome> before = _first.Put("a");
        _cluster.Tick(2);
        _first.Crash();
        _first.Boot();
        _cluster.Tick(3);
        Task<ApplyOutcome> after = _first.Put("b");
        _cluster.Tick(2);
        Assert.Equal((2, 3), (Done(before).Revision, Done(after).Revision));
    }

    [Fact]
    public void A_cancelled_write_is_not_repeated()
    {
        var command = RaftCommand.Create(RaftCommandKind.Put, Put);
        command.Cancellation = new CancellationToken(canceled: true);
        _cluster.Isolate(_leader);
        Task put = _first.Node.ProposeAsync(command);
        ReplaceLeader();
        Assert.Equal((EtcdErrors.TimeoutDueToLeaderFail, 1), (ErrorOf(put), _first.Store.CurrentRevision));
    }

    [Fact]
    public void A_write_that_a_snapshot_may_contain_is_neither_repeated_nor_retried()
    {
        RetryableWrite write = NewWrite();
        _cluster.Drops = (_, message) => message.To == _first.Id;
        Task put = _first.Put("a");
        _ = Attempt(_second, write);
        for (int i = 0; i < 5 * TestCluster.CatchUpEntries; i++)
            _ = _leader.Put("b");

        _cluster.Tick();
        Lead(_second);
        long revision = _second.Store.CurrentRevision;
        _cluster.Drops = static (_, _) => false;
        _cluster.Tick(3);
        Assert.Equal((1, EtcdErrors.TimeoutDueToLeaderFail), (_first.SnapshotsInstalled, ErrorOf(put)));
        Assert.Same(ApplyOutcome.Stale, Done(Attempt(_first, write)));

        // The other members remember more than their new leader.
        Lead(_first);
        Assert.Null(Done(Attempt(_second, write)).Error);
        Assert.Same(ApplyOutcome.Stale, Done(Attempt(_second, write with { Id = 99 })));
        Assert.Equal(revision, _second.Store.CurrentRevision);
    }

    [Fact]
    public void A_leader_without_the_extensions_gets_plain_writes_only()
    {
        _second.Crash();
        _second.Extensions = false;
        _second.Boot();
        _cluster.Tick(2);
        Lead(_second);
        Assert.False(_first.Node.TakesRetryableWrites);
        Assert.Same(ApplyOutcome.Unsupported, Done(Attempt(_first, NewWrite())));
        Assert.Equal(2, Done(_first.Put("k")).Revision);

        _second.Crash();
        Task lost = _first.Put("k");
        _cluster.Tick(80);
        Assert.True(lost.IsFaulted);
        Assert.Equal(2, _first.Store.CurrentRevision);
    }

    [Fact]
    public void Concurrent_and_later_attempts_get_the_same_response_from_every_member()
    {
        Done(_leader.Put("k", "before"));
        RetryableWrite write = NewWrite();
        Task<ApplyOutcome>[] attempts = [.. _cluster.Running.Concat(_cluster.Running).Select(m => Attempt(m, write))];
        _cluster.Run();
        Assert.All([.. attempts, .. _cluster.Running.Select(m => Attempt(m, write))], attempt =>
            Assert.Equal((3, "before"), (Done(attempt).Revision, PutResponse.Parser.ParseFrom(Done(attempt).Body.Span).PrevKv.Value.ToStringUtf8())));
        Assert.Equal(3, _leader.Store.CurrentRevision);
    }

    [Fact]
    public void A_new_leader_finds_the_first_attempt_among_entries_that_it_has_not_applied()
    {
        RetryableWrite write = NewWrite();
        _first.IsApplyStalled = true;
        Done(Attempt(_leader, write));
        Lead(_first);
        Task<ApplyOutcome> retry = Attempt(_first, write);
        _cluster.Run();
        _first.IsApplyStalled = false;
        Assert.Equal((2, 2), (Done(retry).Revision, _second.Store.CurrentRevision));
    }

    [Fact]
    public void A_forgotten_write_is_refused_and_a_new_one_is_not()
    {
        RetryableWrite write = NewWrite();
        Done(Attempt(_first, write));
        _cluster.Tick(610);
        Assert.All(_cluster.Running, m => Assert.Same(ApplyOutcome.Stale, Done(Attempt(m, write))));
        Assert.Equal(3, Done(Attempt(_first, NewWrite())).Revision);
    }

    [Fact]
    public void A_position_of_another_cluster_is_refused()
    {
        Assert.Same(ApplyOutcome.Stale, Done(Attempt(_first, NewWrite() with { Since = new LogIndex(1000) })));
        Assert.Same(ApplyOutcome.Stale, Done(Attempt(_first, NewWrite() with { SinceRevision = 0 })));
    }

    [Fact]
    public void Another_user_does_not_get_the_response()
    {
        Done(_leader.Put("k", "secret"));
        RetryableWrite write = NewWrite();
        Task<ApplyOutcome> own = Attempt(_leader, write, user: "zoë");
        ApplyOutcome[] others = [Done(Attempt(_first, write, user: "eve")), Done(Attempt(_first, write))];
        Assert.All(others, other => Assert.Equal((EtcdErrors.Timeout, 0), (other.Error, other.Body.Length)));
        Assert.Equal(Done(own).Body.ToArray(), Done(Attempt(_first, write, user: "zoë")).Body.ToArray());
    }

    [Theory]
    [InlineData(1, RangeRequest.Types.SortTarget.Key)]
    [InlineData(1, RangeRequest.Types.SortTarget.Value)]
    [InlineData(3, RangeRequest.Types.SortTarget.Key)]
    [InlineData(3, RangeRequest.Types.SortTarget.Value)]
    public void Other_members_keep_the_response_of_a_txn_unless_it_is_too_long(int megabytes, RangeRequest.Types.SortTarget sort)
    {
        for (int i = 0; i < megabytes; i++)
            Done(_leader.Put($"k{i}", new string('v', 1_000_000)));

        var range = new RangeRequest { Key = ByteString.CopyFromUtf8("k"), RangeEnd = ByteString.CopyFromUtf8("l"), SortTarget = sort };
        var delete = new DeleteRangeRequest { Key = range.Key, RangeEnd = range.RangeEnd, PrevKv = true };
        var txn = new TxnRequest { Success = { new RequestOp { RequestRange = range }, new RequestOp { RequestDeleteRange = delete } } };
        RetryableWrite write = NewWrite();
        ApplyOutcome first = Done(Attempt(_first, write, txn));
        ApplyOutcome retry = Done(Attempt(_second, write, txn));

        Assert.Equal(megabytes, TxnResponse.Parser.ParseFrom(first.Body.Span).Responses[0].ResponseRange.Kvs.Count);
        Assert.Equal((first.Revision, megabytes == 1 ? null : EtcdErrors.Timeout), (retry.Revision, retry.Error));
        Assert.Equal(megabytes == 1, first.Body.Span.SequenceEqual(retry.Body.Span));
        Assert.Null(_second.Get("k0"));
    }

    private static EtcdError ErrorOf(Task call) => Assert.IsType<EtcdErrorException>(call.Exception?.InnerException).Error;

    private static Task<ApplyOutcome> Attempt(TestMember member, RetryableWrite write, TxnRequest? txn = null, string user = "")
    {
        var command = RaftCommand.Create(txn is null ? RaftCommandKind.Put : RaftCommandKind.Txn, txn?.ToByteArray() ?? Put);
        command.Retryable = write;
        command.Identify(new AuthInfo(user, 0));
        return member.Node.ProposeAsync(command);
    }

    private RetryableWrite NewWrite() => new(++_ids, _first.Node.Applied) { SinceRevision = _first.Store.CurrentRevision };

    private ApplyOutcome Done(Task<ApplyOutcome> write)
    {
        _cluster.Run();
        Assert.True(write.IsCompleted);
        return write.GetAwaiter().GetResult();
    }

    private void Lead(TestMember member)
    {
        _ = _cluster.Leader!.Node.TransferLeadershipAsync(member.Id, TimeSpan.FromSeconds(5));
        _cluster.Run();
        Assert.Same(member, _cluster.Leader);
    }

    private void ReplaceLeader()
    {
        _cluster.Run();
        _leader.Crash();
        _cluster.Drops = static (_, _) => false;
        _cluster.Elect();
    }
}
