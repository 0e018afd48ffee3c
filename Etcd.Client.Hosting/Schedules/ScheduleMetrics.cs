using System.Diagnostics.Metrics;

namespace Etcd.Client.Hosting;

/// <summary>The metrics of a schedule. The gauges come from its stored state, so all instances report them, also after a restart.</summary>
internal sealed class ScheduleMetrics
{
    private readonly Counter<long> _results;
    private readonly Counter<long> _skips;
    private readonly Histogram<double> _durations;

    public ScheduleMetrics(Meter meter, string name, Timetable timetable, TimeProvider time, Func<StoredSchedule?> read)
    {
        Tag = new("etcd.schedule.name", name);
        _results = meter.CreateCounter<long>("etcd.client.schedule.runs", "{run}", "Runs whose result this instance recorded.");
        _skips = meter.CreateCounter<long>("etcd.client.schedule.skips", "{skip}", "Times that this instance skipped one or more occurrences.");
        _durations = meter.CreateHistogram(
            "etcd.client.schedule.run.duration",
            unit: "s",
            description: "Duration of this instance's runs.",
            advice: new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.1, 1, 10, 60, 300, 1800, 3600, 14400] });
        Gauge("etcd.client.schedule.overdue", "s", "How long the next occurrence has been due.", stored => SecondsSince(stored.State.Next));
        Gauge("etcd.client.schedule.last_success", "s", "When a run last succeeded, in Unix time; 0 if none has.", stored =>
            LastSuccess(stored, time.GetUtcNow())?.ToUnixTimeSeconds() ?? 0);
        Gauge("etcd.client.schedule.behind", "s", "How long ago the first occurrence after the last success was due.", stored =>
            Math.Max(SecondsSince(FirstWithoutSuccess(stored, LastSuccess(stored, time.GetUtcNow()), timetable)), SecondsClaimedAhead(stored)));
        Gauge("etcd.client.schedule.paused", "{schedule}", "1 while the schedule is paused, else 0.", static stored => stored.IsPaused ? 1 : 0);

        double SecondsSince(DateTimeOffset due) => Math.Max(0, (time.GetUtcNow() - due).TotalSeconds);

        // If an instance with a fast clock has claimed a future occurrence, nothing runs and nothing is overdue until then.
        double SecondsClaimedAhead(StoredSchedule stored) => (stored.State.Last - time.GetUtcNow())?.TotalSeconds ?? 0;

        void Gauge(string instrument, string unit, string description, Func<StoredSchedule, double> measure) => meter.CreateObservableGauge(
            instrument, IEnumerable<Measurement<double>> () => read() is { } stored ? [new(measure(stored), Tag)] : [], unit, description);
    }

    public KeyValuePair<string, object?> Tag { get; }

    public void Count(EtcdScheduleRun outcome)
    {
        if (outcome.SkipReason is { } reason)
            _skips.Add(1, Tag, new("etcd.schedule.reason", reason));
        else
            _results.Add(1, Tag, ResultTag(outcome.Result == EtcdRunResult.Unknown ? EtcdRunResult.Interrupted : outcome.Result));
    }

    public void RecordDuration(TimeSpan duration, EtcdRunResult result) => _durations.Record(duration.TotalSeconds, Tag, ResultTag(result));

    // Ignore future times: a success recorded by a fast clock would otherwise hide all failures until that time.
    private static DateTimeOffset? LastSuccess(StoredSchedule stored, DateTimeOffset now) => stored.History
        .Where(static run => run.Result == EtcdRunResult.Succeeded).Select(run => run.Ended <= now ? run.Ended : run.Occurrence)
        .Append(stored.Summary.LastSuccess).Where(success => success <= now).Max();

    // Prefer the recorded runs, because the timetable may have changed since. Occurrences that were skipped because of a new
    // timetable do not count as missed.
    private static DateTimeOffset FirstWithoutSuccess(StoredSchedule stored, DateTimeOffset? success, Timetable timetable)
    {
        DateTimeOffset first = stored.History.Concat(stored.Unfinished)
            .Where(run => !run.IsTriggered && run.SkipReason != SkipReasons.Redefined && !((run.SkippedUntil ?? run.Occurrence) <= success))
            .Select(run => run.Occurrence <= success ? timetable.After(success.Value) : run.Occurrence)
            .Append(stored.State.Next).Min();
        bool isTrimmed = stored.History.Length >= ScheduleKeys.HistoryMax && !(stored.History[0].Occurrence <= success);
        return isTrimmed ? Times.Min(first, timetable.After(success ?? stored.Summary.Since)) : first;
    }

    private static KeyValuePair<string, object?> ResultTag(EtcdRunResult result) => new("etcd.schedule.result", result.ToString());
}
