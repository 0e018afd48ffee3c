namespace Etcd.Server.Tests.Watch;

/// <summary>Goal: the unsent events of all streams are bounded, at the cost of the clients that do not read. Method: a hub on a fake clock.</summary>
public sealed class WatchBacklogTests
{
    private static readonly string Large = new('v', 60_000);

    private readonly WatchHarness _bench = new(backlogBytesMax: 100_000);

    [Fact]
    public void An_event_counts_once_for_all_streams_that_hold_it()
    {
        ClientStream[] clients = [.. Enumerable.Range(0, 50).Select(n => Watch("a", $"b{n % 5}"))];
        Put("a", Large);
        Pass(seconds: 60);
        Assert.All(clients, static client => Assert.Equal("put a@2", ClientStream.Text(client.TakeAll())));
    }

    [Fact]
    public void Large_events_wait_for_room_and_small_ones_pass()
    {
        (ClientStream first, _, ClientStream both) = (Watch("a"), Watch("b"), Watch("c"));
        both.Create("d");
        _bench.Settle();
        Put("a", Large);
        Put("b", Large);
        Put("c", Large);
        Put("d", "v");
        Assert.Equal("put d@5", ClientStream.Text(both.TakeAll()));

        first.TakeAll();
        _bench.Settle();
        Assert.Equal("put c@4", ClientStream.Text(both.TakeAll()));
    }

    [Fact]
    public void A_stalled_stream_is_evicted_and_a_slow_or_idle_one_is_not()
    {
        (ClientStream slow, ClientStream idle, ClientStream stalled) = (Watch("a"), Watch("b"), Watch("c"));
        for (int i = 0; i < 10; i++)
            Put("a", "v");

        Put("a", Large);
        Put("c", Large);
        Put("c", Large);
        stalled.Memory!.AwaitRead();
        for (int i = 0; i < 10; i++)
        {
            Assert.NotNull(slow.Take());
            slow.Memory!.AwaitRead();
            Pass(seconds: 0.5);
        }

        Assert.Equal((false, false, true), (slow.IsEvicted, idle.IsEvicted, stalled.IsEvicted));
        Assert.Equal(2, _bench.Hub.Metrics.Watchers);
    }

    private ClientStream Watch(string key, string end = "")
    {
        ClientStream client = _bench.Open();
        client.Create(key, end);
        _bench.Settle();
        Assert.True(client.Take()!.Created);
        return client;
    }

    private void Put(string key, string value)
    {
        _bench.Put(key, value);
        _bench.Settle();
    }

    private void Pass(double seconds)
    {
        _bench.Clock.Advance(TimeSpan.FromSeconds(seconds));
        _bench.Settle();
    }
}
