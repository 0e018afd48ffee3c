using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Apply;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Tests.Snapshots.State;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Apply;

/// <summary>Goal: a compaction leaves the time to those who write, and is done at once where nobody does. Method: a clock on which each look takes a while.</summary>
public sealed class BackgroundWorkThrottleTests
{
    private readonly SteppingClock _clock = new() { Step = TimeSpan.FromMilliseconds(0.4) };
    private ulong _last;

    [Fact]
    public void Background_work_gets_a_quarter_of_the_time_during_writes()
    {
        _clock.Step = TimeSpan.Zero;
        var pace = new BackgroundWorkThrottle(_clock);
        TimeSpan worked = TimeSpan.Zero;
        TimeSpan rested = TimeSpan.Zero;
        for (int i = 0; i < 100; i++)
        {
            Assert.Equal(TimeSpan.Zero, pace.Pause);
            long began = pace.Now;
            _clock.Now += TimeSpan.FromMilliseconds(2);
            pace.RecordWork(began, Next());
            worked += TimeSpan.FromMilliseconds(2);
            rested += pace.Pause;
            _clock.Now += pace.Pause;
        }

        Assert.Equal(3, rested / worked, 2);
    }

    [Fact]
    public void Background_work_does_not_pause_without_writes()
    {
        var pace = new BackgroundWorkThrottle(_clock);
        for (int i = 0; i < 100; i++)
        {
            pace.RecordWork(pace.Now, default);
            Assert.Equal(TimeSpan.Zero, pace.Pause);
        }
    }

    [Fact]
    public void A_slow_disk_is_not_waited_for_for_long()
    {
        _clock.Step = TimeSpan.Zero;
        var pace = new BackgroundWorkThrottle(_clock);
        pace.BeginCopy();
        _clock.Now += TimeSpan.FromSeconds(5);
        pace.EndCopy(Next());
        Assert.Equal(TimeSpan.FromMilliseconds(100), pace.Pause);
    }

    /// <summary>A compaction that waits for another one has all the time that entries leave.</summary>
    [Fact]
    public void Compaction_pauses_during_writes_unless_another_one_is_waiting()
    {
        var bench = new StateHarness(pace: new BackgroundWorkThrottle(_clock));
        for (int i = 0; i < 100; i++)
            bench.Put("k", $"{i}");

        Compact(bench, 50);
        while (bench.Machine.Maintain() == TimeSpan.Zero)
            bench.Put("k", "more");

        Assert.NotEqual(50, bench.Store.FinishedCompactRevision);
        Compact(bench, 60);
        _clock.Step = TimeSpan.Zero;
        for (int i = 0; i < 100 && bench.Store.FinishedCompactRevision < 50; i++)
            Assert.Equal(TimeSpan.Zero, bench.Machine.Maintain());

        Assert.Equal(50, bench.Store.FinishedCompactRevision);
    }

    /// <summary>Copies that rest in between are not made to count one by one: a checkpoint has a price, too.</summary>
    [Fact]
    public async Task One_checkpoint_serves_many_copies()
    {
        using var folder = StoreFolder.Open(new SimDisk(), "/store");
        folder.Begin(clusterId: 1, new MemberId(3));
        var checkpoints = new Checkpoints();
        var store = new MvccStore(folder, checkpoints);
        var bench = new StateHarness(pace: new BackgroundWorkThrottle(_clock), store: store);
        string large = new('x', 100_000);
        for (int round = 0; round < 2; round++)
        {
            // Every other key is written again, so that half of each file is dead.
            for (int i = 0; i < 200; i += 1 + round)
                bench.Put($"k{i}", large);

            await DefragmentAsync();
        }

        Compact(bench, store.CurrentRevision);
        checkpoints.Count = 0;
        await DefragmentAsync();
        Assert.InRange(checkpoints.Count, 1, 3);

        async Task DefragmentAsync()
        {
            Task done = bench.Machine.DefragmentAsync();
            for (int i = 0; i < 100_000 && !done.IsCompleted; i++)
            {
                bench.Put("load", $"{i}");
                bench.Machine.Maintain();
                store.RunDiskOnce();
            }

            Assert.True(done.IsCompleted);
            await done;
        }
    }

    private LogIndex Next() => new(++_last);

    private static void Compact(StateHarness bench, long revision) =>
        Assert.Null(bench.Apply(new InternalRaftRequest { Compaction = new CompactionRequest { Revision = revision } })?.Error);

    private sealed class SteppingClock : TimeProvider
    {
        public TimeSpan Step { get; set; }

        public TimeSpan Now { get; set; } = TimeSpan.FromDays(1);

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => (Now += Step).Ticks;
    }

    private sealed class Checkpoints : IStoreEvents
    {
        public int Count { get; set; }

        void IStoreEvents.OnCheckpoint(CheckpointMark mark) => Count++;
    }
}
