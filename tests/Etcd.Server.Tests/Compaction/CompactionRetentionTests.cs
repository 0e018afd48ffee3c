using Etcd.Server.Compaction;
using Etcd.TestKit;

namespace Etcd.Server.Tests.Compaction;

/// <summary>
/// Goal: history is compacted when etcd would compact it, and to the same revision. Method: a clock that the test moves by ticks, a store
/// whose revision is the number of ticks gone by, and the list of what was asked for.
/// </summary>
public sealed class CompactionRetentionTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly List<(TimeSpan At, long Revision)> _compactions = [];
    private long _revision = 1;
    private bool _isPaused;
    private bool _fails;

    private static TimeSpan Minutes(double minutes) => TimeSpan.FromMinutes(minutes);

    [Fact]
    public void One_hour_retention_compacts_hourly_after_the_first_hour()
    {
        var schedule = new PeriodicRetention(TimeSpan.FromHours(1), _clock);
        Assert.Equal(Minutes(6), schedule.RetryInterval);
        Run(schedule, Minutes(6), times: 35);

        // One revision in six minutes, the first noted at once: after an hour that is the oldest note still. Later there are eleven, the
        // newest six minutes old. These are the metrics of etcd's own tests.
        Assert.Equal([(Minutes(60), 1L), (Minutes(120), 10L), (Minutes(180), 20L)], _compactions);
    }

    [Fact]
    public void One_day_retention_keeps_24_hours_and_compacts_hourly()
    {
        Run(new PeriodicRetention(TimeSpan.FromHours(24), _clock), Minutes(6), times: 10 * 26 + 1);
        Assert.Equal([(TimeSpan.FromHours(24), 1L), (TimeSpan.FromHours(25), 10L), (TimeSpan.FromHours(26), 20L)], _compactions);
    }

    [Fact]
    public void Half_hour_retention_compacts_every_half_hour()
    {
        Run(new PeriodicRetention(Minutes(30), _clock), Minutes(3), times: 31);
        Assert.Equal([(Minutes(30), 1L), (Minutes(60), 10L), (Minutes(90), 20L)], _compactions);
    }

    [Fact]
    public void Polling_more_often_does_not_change_the_schedule()
    {
        Run(new PeriodicRetention(Minutes(30), _clock), TimeSpan.FromSeconds(1), times: 91 * 60, ticksPerRevision: 180);
        Assert.Equal(3, _compactions.Count);
        Assert.All(_compactions.Zip((long[])[1, 10, 20]), pair => Assert.Equal(pair.Second, pair.First.Revision));
    }

    [Fact]
    public void Unchanged_revision_is_not_compacted_again()
    {
        var schedule = new PeriodicRetention(Minutes(10), _clock);
        Run(schedule, Minutes(1), times: 60, ticksPerRevision: int.MaxValue);
        Assert.Single(_compactions);
    }

    [Fact]
    public void Failed_compaction_is_retried_after_a_tenth_of_the_period()
    {
        _fails = true;
        var schedule = new PeriodicRetention(TimeSpan.FromHours(1), _clock);
        Run(schedule, Minutes(6), times: 13);
        _fails = false;
        Run(schedule, Minutes(6), times: 13);
        Assert.Equal([(Minutes(60), 1L), (Minutes(66), 1L), (Minutes(72), 2L), (Minutes(78), 3L), (Minutes(138), 13L)], _compactions);
    }

    [Fact]
    public void Paused_compactor_keeps_sampling_and_compacts_when_resumed()
    {
        _isPaused = true;
        var schedule = new PeriodicRetention(TimeSpan.FromHours(1), _clock);
        Run(schedule, Minutes(6), times: 30);
        Assert.Empty(_compactions);
        _isPaused = false;
        Run(schedule, Minutes(6), times: 1);
        Assert.Equal([(Minutes(180), 20L)], _compactions);
    }

    [Fact]
    public void No_compaction_is_requested_while_one_is_running()
    {
        var schedule = new PeriodicRetention(Minutes(10), _clock);
        long? asked = null;
        for (int i = 0; asked is null; i++)
        {
            asked = schedule.Next(i, isPaused: false);
            _clock.Advance(Minutes(1));
        }

        for (int i = 0; i < 100; i++)
        {
            _clock.Advance(Minutes(1));
            Assert.Null(schedule.Next(1000, isPaused: false));
        }

        schedule.Done(asked.Value, succeeded: true);
        Assert.Null(schedule.Next(1000, isPaused: false));
    }

    [Fact]
    public void Revision_retention_compacts_every_five_minutes()
    {
        Run(new RevisionRetention(10, _clock), Minutes(1), times: 31);
        Assert.Equal([(Minutes(10), 1L), (Minutes(15), 6L), (Minutes(20), 11L), (Minutes(25), 16L), (Minutes(30), 21L)], _compactions);
    }

    [Fact]
    public void Revision_retention_also_pauses_retries_and_skips_unchanged_revisions()
    {
        var schedule = new RevisionRetention(10, _clock);
        _isPaused = true;
        Run(schedule, Minutes(1), times: 20);
        Assert.Empty(_compactions);
        (_isPaused, _fails) = (false, true);
        Run(schedule, Minutes(1), times: 10, ticksPerRevision: int.MaxValue);
        (_, _fails) = (true, false);
        Run(schedule, Minutes(1), times: 20, ticksPerRevision: int.MaxValue);
        Assert.Equal([(Minutes(20), 11L), (Minutes(25), 11L), (Minutes(30), 11L)], _compactions);
    }

    private void Run(ICompactionRetention schedule, TimeSpan tick, int times, int ticksPerRevision = 1)
    {
        for (int i = 1; i <= times; i++)
        {
            if (schedule.Next(_revision, _isPaused) is { } revision)
            {
                _compactions.Add((_clock.Elapsed, revision));
                schedule.Done(revision, !_fails);
                Assert.Null(schedule.Next(_revision, _isPaused));
            }

            _clock.Advance(tick);
            _revision += i % ticksPerRevision == 0 ? 1 : 0;
        }
    }
}
