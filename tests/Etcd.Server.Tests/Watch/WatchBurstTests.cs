using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Watch;

namespace Etcd.Server.Tests.Watch;

/// <summary>Many equal watches on one stream get a burst of writes in few responses, and a lone write immediately.</summary>
public sealed class WatchBurstTests
{
    private const int Watches = 4;

    private static readonly WatchHubOptions Options = new() { BurstWatchersMin = Watches };

    private readonly WatchHarness _bench = new(Options);
    private readonly ClientStream _client;
    private readonly List<long> _written = [];
    private readonly int _signalsBefore;

    public WatchBurstTests()
    {
        _client = _bench.Open();
        for (int id = 1; id <= Watches; id++)
            _client.Create("k", id: id);

        _client.Create("other", id: 100);
        _bench.Settle();
        _client.TakeAll();
        _signalsBefore = _client.Signals;
    }

    private int Signals => _client.Signals - _signalsBefore;

    [Fact]
    public void Lone_events_are_not_delayed()
    {
        Write(1);
        Write(1);
        Assert.Equal(2, Signals);
    }

    [Fact]
    public void A_burst_is_sent_as_one_response_per_watch_after_the_delay()
    {
        Write(2);
        Write(1);
        Assert.Equal((Options.BurstDelayMax, 0), (_bench.Settle(), Signals));

        _bench.Clock.Advance(Options.BurstDelayMax);

        Assert.Equal((Timeout.InfiniteTimeSpan, 1), (_bench.Settle(), Signals));
        List<WatchResponse> responses = _client.TakeAll();
        Assert.Equal(Watches, responses.Count);
        Assert.All(responses, response => Assert.Equal(_written[^1], response.Header.Revision));
        AssertComplete();
    }

    [Fact]
    public void An_event_of_another_watch_does_not_wait_for_the_burst()
    {
        Write(2);
        _bench.Put("other", "v");
        _bench.Settle();
        Assert.Equal(1, Signals);
    }

    [Fact]
    public void Events_that_some_watches_already_have_are_not_merged_with_later_ones()
    {
        Write(1);
        _client.Take();
        Write(1);
        Write(1);
        Assert.Equal((2 * Watches) - 1, _client.TakeAll().Count);
        AssertComplete();
    }

    [Fact]
    public void Merged_responses_stay_small()
    {
        for (int i = 0; i < 4; i++)
            Write(1, valueBytes: Options.MergedBytesMax / 3);

        Assert.All(_client.TakeAll(), static response => Assert.Equal(2, response.Events.Count));
        AssertComplete();
    }

    private void Write(int revisions, int valueBytes = 1)
    {
        for (int i = 0; i < revisions; i++)
            _written.Add(_bench.Put("k", new string('v', valueBytes)));

        _bench.Settle();
    }

    private void AssertComplete()
    {
        foreach (int id in Enumerable.Range(1, Watches))
            Assert.Equal(_written, _client.Received.Where(r => r.WatchId == id).SelectMany(r => r.Events).Select(e => e.Kv.ModRevision));

        Assert.Equal(0, _bench.Admission.SharedBytes);
    }
}
