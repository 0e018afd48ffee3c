using System.Runtime.CompilerServices;
using Etcd.Server.Watch;

namespace Etcd.Server.Tests.Watch;

/// <summary>Clients that do not take what they are sent, and watchers that lag: bounded memory, nothing lost, nobody starved.</summary>
public sealed class WatchBackPressureTests
{
    [Fact]
    public void Consumer_is_notified_of_everything_after_an_empty_read()
    {
        var bench = new WatchHarness();
        ClientStream client = bench.Open();
        for (int i = 0; i < 3; i++)
        {
            int before = client.Signals;
            if (i == 0)
            {
                client.Create("a");
            }
            else
            {
                bench.Put("a", "1");
            }

            bench.Settle();
            Assert.True(client.Signals > before);
            Assert.NotEmpty(client.TakeAll());
            int after = client.Signals;
            bench.Settle();
            Assert.Equal(after, client.Signals);
        }
    }

    [Fact]
    public void Deferred_work_sends_one_notification_per_stream()
    {
        const int Streams = 100;
        var waiting = new Queue<IThreadPoolWorkItem>();
        var bench = new WatchHarness(new WatchHubOptions { RunNotifications = waiting.Enqueue });
        ClientStream[] clients = [.. Enumerable.Range(0, Streams).Select(_ => bench.Open())];
        Array.ForEach(clients, c => c.Create("a"));
        bench.Settle();
        for (int i = 0; i < 50; i++)
        {
            bench.Put("a", "1");
            bench.Settle();
        }

        int told = clients.Sum(c => c.Signals);
        while (waiting.TryDequeue(out IThreadPoolWorkItem? work))
            work.Execute();

        Assert.Equal(Streams, clients.Sum(c => c.Signals) - told);
        Assert.All(clients, c => Assert.Equal(51, c.TakeAll().Count));
        bench.Put("a", "2");
        bench.Settle();
        Assert.Single(waiting);
    }

    [Fact]
    public void A_stream_that_is_not_read_holds_no_more_than_its_bound()
    {
        const int Bound = 10_000;
        var bench = new WatchHarness(new WatchHubOptions { StreamPendingBytesMax = Bound });
        ClientStream client = bench.Open();
        client.Create("a");
        bench.Settle();
        string value = new('v', 1000);
        for (int i = 0; i < 200; i++)
        {
            bench.Put("a", value);
            bench.Settle();
        }

        Assert.Equal(1, bench.Hub.Metrics.SlowWatchers);
        Assert.True(client.TakeAll().Sum(r => r.CalculateSize()) <= Bound);
        while (bench.Hub.Metrics.SlowWatchers > 0)
        {
            bench.Settle();
            client.TakeAll();
        }

        bench.Settle();
        client.TakeAll();
        Assert.Equal(Enumerable.Range(2, 200), client.Received.SelectMany(r => r.Events).Select(e => (int)e.Kv.ModRevision));
    }

    /// <summary>What is read of large values and does not fit into a response is read again: many at a time would be read many times.</summary>
    [Fact]
    public void Large_historical_values_are_read_about_once()
    {
        const int Events = 1000;
        var bench = new WatchHarness(new WatchHubOptions
        {
            RingEventsMax = 1,
            ResponseBytesSoftMax = 10_000,
            CatchUpBytesMax = 10_000,
            CatchUpWindowBytes = 10_000,
        });
        string value = new('v', 1000);
        for (int i = 0; i < Events; i++)
            bench.Put("a", value);

        ClientStream client = bench.Open();
        client.Create("a", start: 2);
        Drain(bench, client);

        Assert.Equal(Events, client.Received.Sum(r => r.Events.Count));
        Assert.InRange(bench.History.BytesRead, Events * 1000L, Events * 2000L);
    }

    /// <summary>The same for the values before small events: deletes of large keys.</summary>
    [Fact]
    public void Large_previous_values_are_read_about_once()
    {
        const int Events = 1000;
        var bench = new WatchHarness(new WatchHubOptions
        {
            RingEventsMax = 1,
            ResponseBytesSoftMax = 10_000,
            CatchUpBytesMax = 10_000,
            CatchUpWindowBytes = 10_000,
        });
        string value = new('v', 1000);
        for (int i = 0; i < Events; i++)
            bench.Put("k" + i, value);

        long before = bench.History.CurrentRevision;
        for (int i = 0; i < Events; i++)
            bench.Put("k" + i, null);

        ClientStream client = bench.Open();
        client.Create("k", "l", start: before + 1, prevKv: true);
        Drain(bench, client);

        Assert.Equal(Events, client.Received.SelectMany(r => r.Events).Count(e => e.PrevKv.Value.Length == value.Length));
        Assert.InRange(bench.History.PreviousLookups, Events, 2 * Events);
    }

    /// <summary>Large keys that are deleted are small events; the ring keeps many of them, but not what the keys held.</summary>
    [Fact]
    public void Previous_values_are_released_after_sending()
    {
        var bench = new WatchHarness();
        for (int i = 0; i < 10; i++)
            bench.Put("k" + i, "large");

        bench.History.PreviousGivenOut = [];
        DeleteWatched(bench);

        GC.Collect();
        Assert.Equal(10, bench.History.PreviousGivenOut.Count);
        Assert.All(bench.History.PreviousGivenOut, given => Assert.False(given.IsAlive));
        GC.KeepAlive(bench);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void DeleteWatched(WatchHarness bench)
    {
        ClientStream client = bench.Open();
        client.Create("k", "l", prevKv: true);
        bench.Settle();
        for (int i = 0; i < 10; i++)
            bench.Put("k" + i, null);

        bench.Settle();
        client.TakeAll();
        Assert.Equal(10, client.Received.SelectMany(r => r.Events).Count(e => e.PrevKv.Value.ToStringUtf8() == "large"));
    }

    /// <summary>etcd issue 17529: events lost for slow watchers that share a stream, with previous values and compaction.</summary>
    [Fact]
    public void Slow_watchers_on_one_stream_lose_nothing_17529()
    {
        var bench = new WatchHarness(new WatchHubOptions { StreamPendingBytesMax = 4000, RingEventsMax = 16, CatchUpEventsMax = 7 });
        ClientStream client = bench.Open();
        for (int i = 0; i < 50; i++)
            client.Create("k" + (i % 10), prevKv: true);

        bench.Settle();
        client.TakeAll();
        for (int i = 0; i < 300; i++)
        {
            bench.Put("k" + (i % 10), "v" + i);
            bench.Hub.RunOnce();
            client.Take();
        }

        Drain(bench, client);

        for (long id = 0; id < 50; id++)
        {
            long[] revisions = [.. client.Received.Where(r => r.WatchId == id).SelectMany(r => r.Events).Select(e => e.Kv.ModRevision)];
            Assert.Equal(Enumerable.Range(0, 30).Select(n => 2 + (id % 10) + (10L * n)), revisions);
        }
    }

    /// <summary>etcd issue 16839: on a stream that is always nearly full, some watchers never got their turn.</summary>
    [Fact]
    public void Every_watcher_of_a_full_stream_gets_its_turn_16839()
    {
        var bench = new WatchHarness(new WatchHubOptions { StreamPendingBytesMax = 2500, CatchUpEventsMax = 5 });
        ClientStream client = bench.Open();
        for (int i = 0; i < 40; i++)
            client.Create("k");

        bench.Settle();
        client.TakeAll();
        string value = new('v', 400);
        // The client takes one response per write: it can never have everything, but everyone must get something.
        for (int i = 0; i < 200; i++)
        {
            bench.Put("k", value);
            bench.Settle();
            client.Take();
        }

        Assert.Equal(40, client.Received.Where(r => r.Events.Count > 0).Select(r => r.WatchId).Distinct().Count());
    }

    /// <summary>etcd issue 22264: while history was read for catch-up, no write could be applied.</summary>
    [Fact]
    public void Apply_goes_on_while_history_is_read_22264()
    {
        var bench = new WatchHarness();
        for (int i = 0; i < 10; i++)
            bench.Put("a", "x");

        ClientStream client = bench.Open();
        client.Create("a", start: 2);
        int commitsDuringReads = 0;
        bench.History.WhenRead = () =>
        {
            bench.History.WhenRead = null;
            // On a thread of its own, because a lock of the hub would let its own thread through.
            var apply = new Thread(() => bench.Put("a", "during"));
            apply.Start();
            apply.Join();
            commitsDuringReads++;
        };
        bench.Settle();

        Assert.Equal(1, commitsDuringReads);
        Assert.Equal(Enumerable.Range(2, 11), client.TakeAll().SelectMany(r => r.Events).Select(e => (int)e.Kv.ModRevision));
    }

    /// <summary>
    /// etcd issue 22264, once more: whatever the hub is at, here in the middle of telling a stream, neither the thread that applies nor one
    /// that brings requests waits for it; and what they brought is done afterwards.
    /// </summary>
    [Fact]
    public void Nobody_waits_for_the_hub_22264()
    {
        var bench = new WatchHarness();
        using var output = new StuckOutput();
        WatchStream stuck = bench.Hub.OpenStream(output);
        stuck.Create(new WatchCreate(0, "a"u8.ToArray(), default, 0, WatchFilters.None, false, false, false));
        ClientStream other = bench.Open();
        var hub = new Thread(() => bench.Settle());
        hub.Start();
        output.Entered.Wait(TestContext.Current.CancellationToken);

        // None of these returns if it has to wait.
        bench.Put("a", "1");
        other.Create("a");
        other.Stream.Submit();
        Assert.Null(other.Take());

        output.Leave.Set();
        hub.Join();
        bench.Settle();
        Assert.True(other.Take()!.Created);
        bench.Put("a", "2");
        bench.Settle();
        Assert.Equal("put a@3", ClientStream.Text(other.TakeAll()));
    }

    [Fact]
    public void Request_runs_on_the_calling_thread()
    {
        var bench = new WatchHarness();
        ClientStream client = bench.Open();
        bench.Settle();
        int wakes = bench.Wakes;
        client.Create("a");
        client.Stream.Submit();

        Assert.True(client.Take()!.Created);
        Assert.Equal(wakes, bench.Wakes);
    }

    [Fact]
    public void Remaining_work_of_a_request_runs_on_the_hub_thread()
    {
        var bench = new WatchHarness();
        bench.Put("a", "1");
        ClientStream client = bench.Open();
        bench.Settle();
        int wakes = bench.Wakes;
        client.Create("a", start: 2);
        client.Stream.Submit();

        Assert.True(client.Take()!.Created);
        Assert.Null(client.Take());
        Assert.Equal(wakes + 1, bench.Wakes);
        bench.Settle();
        Assert.Equal("put a@2", ClientStream.Text(client.TakeAll()));

        client.Create("b", progress: true);
        client.Stream.Submit();
        Assert.Equal(wakes + 2, bench.Wakes);
    }

    [Fact]
    public void Equal_watches_of_a_stream_share_the_available_capacity()
    {
        const int Watches = 50;
        var bench = new WatchHarness(new WatchHubOptions { StreamPendingBytesMax = 6000 });
        ClientStream client = bench.Open();
        for (int i = 0; i < Watches; i++)
            client.Create("a");

        bench.Settle();
        client.TakeAll();
        bench.Put("a", new string('v', 400));
        bench.Settle();

        int given = Watches - bench.Hub.Metrics.SlowWatchers;
        Assert.InRange(given, 2, Watches - 2);
        Assert.Equal(given, client.TakeFrames(int.MaxValue).Count);
        do
        {
            bench.Settle();
        }
        while (client.TakeFrames(1500).Count > 0);

        Assert.Equal(
            Enumerable.Range(0, Watches).Select(id => (long)id),
            client.Received.Where(r => r.Events.Count > 0).Select(r => r.WatchId).Order());
    }

    private sealed class StuckOutput : IWatchOutput, IDisposable
    {
        public ManualResetEventSlim Entered { get; } = new();

        public ManualResetEventSlim Leave { get; } = new();

        public void OnAvailable()
        {
            Entered.Set();
            Leave.Wait();
        }

        public void Dispose()
        {
            Entered.Dispose();
            Leave.Dispose();
        }
    }

    [Fact]
    public void Far_behind_watcher_does_not_delay_a_nearly_synced_one()
    {
        var bench = new WatchHarness(new WatchHubOptions { CatchUpEventsMax = 10 });
        for (int i = 0; i < 1000; i++)
            bench.Put("a", "x");

        ClientStream far = bench.Open();
        ClientStream near = bench.Open();
        far.Create("a", start: 2);
        near.Create("a", start: 1000);
        bench.Hub.RunOnce();
        bench.Hub.RunOnce();

        Assert.Equal("put a@1000, put a@1001", ClientStream.Text(near.TakeAll()));
        Assert.True(bench.Hub.Metrics.SlowWatchers > 0);
    }

    [Fact]
    public void Watchers_read_missed_events_after_an_inbox_overflow()
    {
        var bench = new WatchHarness(new WatchHubOptions { RingEventsMax = 10 });
        ClientStream client = bench.Open();
        client.Create("a");
        bench.Settle();
        for (int i = 0; i < 100; i++)
            bench.Put("a", "x");

        bench.Settle();
        bench.Put("a", "last");
        bench.Settle();

        Assert.Equal(Enumerable.Range(2, 101), client.TakeAll().SelectMany(r => r.Events).Select(e => (int)e.Kv.ModRevision));
    }

    [Fact]
    public void A_response_larger_than_the_bound_still_goes_out()
    {
        var bench = new WatchHarness(new WatchHubOptions { StreamPendingBytesMax = 1000 });
        ClientStream client = bench.Open();
        client.Create("a");
        bench.Settle();
        client.TakeAll();
        bench.Put("a", new string('v', 50_000));
        bench.Settle();

        Assert.Equal("put a@2", ClientStream.Text(client.TakeAll()));
    }

    private static void Drain(WatchHarness bench, ClientStream client)
    {
        do
        {
            bench.Settle();
        }
        while (client.TakeAll().Count > 0);
    }
}
