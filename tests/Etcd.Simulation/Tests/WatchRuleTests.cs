using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Mvccpb;
using Etcd.Simulation.Checkers;
using Google.Protobuf;

namespace Etcd.Simulation.Tests;

/// <summary>
/// Goal: each promise to watches detects its violation. Method: feed only the checker with responses about a known history, of which the last one is
/// wrong.
/// </summary>
public sealed class WatchRuleTests
{
    private readonly KvModel _model = new();

    public WatchRuleTests()
    {
        Put("a", "1");
        _model.Apply(new InternalRaftRequest { Txn = new TxnRequest { Success = { PutOp("a", "2"), PutOp("b", "2") } } });
        Put("z", "3");
        Put("a", "4");
        Put("b", "5");
    }

    [Fact]
    public void A_correct_event_history_is_accepted()
    {
        WatchChecker watch = Watch(1);
        watch.OnResponse(Events(2, 3));
        Assert.False(watch.HasAll);
        watch.OnResponse(Progress(4));
        watch.OnResponse(Events(5));
        watch.OnResponse(Events(6));
        watch.OnResponse(Progress(6));
        Assert.Equal(7, watch.Next);
        Assert.True(watch.HasAll);
    }

    [Fact]
    public void Events_are_ordered() => Breaks("watch order", () => Watch(1).OnResponse(Events(3, 2)));

    [Fact]
    public void Events_are_unique()
    {
        WatchChecker watch = Watch(1);
        watch.OnResponse(Events(2, 3));
        Breaks("watch unique", () => watch.OnResponse(Events(3)));
    }

    [Fact]
    public void Revisions_are_atomic()
    {
        WatchResponse half = Events(2, 3);
        half.Events.RemoveAt(2);
        Breaks("watch atomic", () => Watch(1).OnResponse(half));
        half.Fragment = true;
        Breaks("watch atomic", () => Watch(1).OnResponse(half));
        WatchChecker watch = Watch(1, fragment: true);
        watch.OnResponse(half);
        Breaks("watch atomic", () => watch.OnResponse(Progress(3)));
    }

    [Fact]
    public void Events_are_reliable()
    {
        Breaks("watch reliable", () => Watch(1).OnResponse(Events(3)));
        WatchChecker watch = Watch(0, created: 4);
        Breaks("watch reliable", () => watch.OnResponse(Events(6)));
    }

    [Fact]
    public void Events_match_the_model()
    {
        WatchResponse other = Events(2);
        other.Events[0].Kv.Value = ByteString.CopyFromUtf8("7");
        Breaks("watch event", () => Watch(1).OnResponse(other));
        Breaks("watch event", () => Watch(1).OnResponse(Events(2, 3, 4)));
    }

    [Fact]
    public void Progress_notifications_report_only_delivered_revisions()
    {
        Breaks("watch bookmark", () => Watch(1).OnResponse(Progress(2)));
        Breaks("watch bookmark", () => Watch(0, created: 4).OnResponse(Progress(3)));
        Breaks("watch bookmark", () => Watch(0, created: 6).OnResponse(Progress(7)));
    }

    [Fact]
    public void A_watch_resumes_where_it_was()
    {
        WatchChecker watch = Watch(1);
        watch.OnResponse(Events(2, 3));
        watch.OnBreak();
        Assert.Equal(4, watch.Request.StartRevision);
        Breaks("watch created", () => watch.OnResponse(Events(5)));
        watch.OnResponse(Created(3));
        Breaks("watch reliable", () => watch.OnResponse(Events(6)));
    }

    [Fact]
    public void A_watch_ends_only_if_its_next_revisions_are_compacted()
    {
        _model.Apply(new InternalRaftRequest { Compaction = new CompactionRequest { Revision = 4 } });
        Breaks("watch compacted", () => Watch(4).OnResponse(Canceled(4)));
        Breaks("watch compacted", () => Watch(1).OnResponse(Canceled(5)));
        Breaks("watch compacted", () => Watch(1).OnResponse(Canceled(0)));
        WatchChecker watch = Watch(1);
        watch.OnResponse(Canceled(4));
        Assert.Equal(4, watch.Next);
    }

    [Fact]
    public void No_response_follows_the_end_of_a_watch()
    {
        WatchChecker watch = Watch(1);
        watch.OnCancel();
        watch.OnResponse(Events(2));
        watch.OnResponse(Canceled(0));
        Breaks("watch ended", () => watch.OnResponse(Events(3)));
    }

    [Theory]
    [InlineData(4, "")]
    [InlineData(0, "etcdserver: corrupt cluster")]
    public void Only_a_cancel_response_may_follow_a_cancellation_by_the_server(long compacted, string reason)
    {
        _model.Apply(new InternalRaftRequest { Compaction = new CompactionRequest { Revision = 4 } });
        WatchChecker watch = Watch(1, hasDamage: true);
        watch.OnCancel();
        WatchResponse end = Canceled(compacted);
        end.CancelReason = reason;
        watch.OnResponse(end);
        Breaks("watch created", () => watch.OnResponse(Events(5)));
        watch.OnResponse(Canceled(0));
        Breaks("watch ended", () => watch.OnResponse(Canceled(0)));
    }

    [Fact]
    public void A_watch_is_not_created_before_an_already_observed_revision() => Breaks("watch created", () => NotCreated(0, false).OnResponse(Created(3), notBefore: 4));

    private static void Breaks(string rule, Action what) => Assert.Equal(rule, Assert.Throws<SimulationFailure>(what).Checker);

    private static RequestOp PutOp(string key, string value) => new() { RequestPut = PutOf(key, value) };

    private static PutRequest PutOf(string key, string value) => new() { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) };

    private static WatchResponse Created(long revision) => new() { Header = new ResponseHeader { Revision = revision }, Created = true };

    private static WatchResponse Progress(long revision) => new() { Header = new ResponseHeader { Revision = revision } };

    private static WatchResponse Canceled(long compacted) => new() { Header = new ResponseHeader(), Canceled = true, CompactRevision = compacted };

    private void Put(string key, string value) => _model.Apply(new InternalRaftRequest { Put = PutOf(key, value) });

    /// <summary>The events of these revisions, of all keys.</summary>
    private WatchResponse Events(params long[] revisions)
    {
        var response = new WatchResponse { Header = new ResponseHeader { Revision = revisions[^1] } };
        foreach (long revision in revisions)
        {
            foreach (ModelEvent e in _model.Events(revision, revision))
                response.Events.Add(new Event { Kv = e.Now.Message });
        }

        return response;
    }

    private WatchChecker Watch(long start, long created = 1, bool fragment = false, bool hasDamage = false)
    {
        WatchChecker watch = NotCreated(start, fragment, hasDamage);
        watch.OnResponse(Created(created));
        return watch;
    }

    /// <summary>A watch of a and b.</summary>
    private WatchChecker NotCreated(long start, bool fragment, bool hasDamage = false)
    {
        var wanted = new WatchCreateRequest
        {
            Key = ByteString.CopyFromUtf8("a"),
            RangeEnd = ByteString.CopyFromUtf8("c"),
            StartRevision = start,
            Fragment = fragment,
        };
        return new WatchChecker(_model, "w", wanted, hasDamage);
    }
}
