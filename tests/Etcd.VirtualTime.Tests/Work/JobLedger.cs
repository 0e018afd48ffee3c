using Cronos;
using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.Client.Tests.Suites;

namespace Etcd.VirtualTime.Tests.Work;

/// <summary>What the jobs of <see cref="WorkModel"/> say they did, outside the store. The schedule's history must agree with it.</summary>
/// <param name="count">Counts a case that was reached.</param>
/// <param name="mayRepeat">Whether interrupted runs start again.</param>
internal sealed class JobLedger(Action<string> count, bool mayRepeat)
{
    private const int HistoryMax = 50;

    private readonly List<Entry> _entries = [];
    private readonly List<(long From, long To)> _erased = [];
    private readonly HashSet<DateTimeOffset> _passed = [];
    private EtcdScheduleStatus? _sample;
    private DateTimeOffset _erasedUntil;

    /// <summary>Notes a restore. It excuses nothing if an instance had seen everything, and had time to react.</summary>
    /// <param name="from">The backup's revision.</param>
    /// <param name="to">The restore's revision.</param>
    /// <param name="next">The backup has all occurrences before this.</param>
    /// <param name="reached">The time of the fastest clock.</param>
    /// <param name="hasWitness">Whether there is such an instance.</param>
    public void Rewound(long from, long to, DateTimeOffset next, DateTimeOffset reached, bool hasWitness)
    {
        count("restores");
        count(hasWitness ? "restores with a witness" : "restores without a witness");
        if (hasWitness)
            return;
        _erased.Add((from, to));
        _passed.RemoveWhere(time => time >= next);
        (_sample, _erasedUntil) = (null, reached);
    }

    /// <summary>Notes the occurrences that have passed since the last call, if one expression applied.</summary>
    public void Sample(EtcdScheduleStatus status)
    {
        if (_sample?.Schedule == status.Schedule)
            _passed.UnionWith(Occurrences(status.Schedule.Split(" (")[0], _sample.NextRun!.Value, status.NextRun!.Value).Where(time => time > _erasedUntil));
        _sample = status;
    }

    public async Task RunAsync(EtcdOccurrence run, string instance, TimeProvider clock, Func<Task> work, bool fails, CancellationToken stopping)
    {
        var entry = new Entry(run, instance, clock.GetUtcNow());
        _entries.Add(entry);
        await work();
        if (fails)
            throw new InvalidOperationException("This instance is broken.");
        if (!stopping.IsCancellationRequested && !run.IsLost)
            entry.Completed = clock.GetUtcNow();
    }

    public void CheckRepeats()
    {
        foreach (Entry entry in _entries)
        {
            count(entry.Run.IsRepeat ? "repeats" : entry.Run.MayBeRepeat ? "uncertain first runs" : "certain first runs");
            foreach (Entry earlier in _entries.Where(other => other.Id == entry.Id && other.Run.FencingRevision < entry.Run.FencingRevision))
            {
                bool isForgotten = earlier.Instance != entry.Instance
                    && _erased.Any(span => span.From < earlier.Run.FencingRevision && earlier.Run.FencingRevision < span.To);
                Assert.True(isForgotten ? entry.Run.MayBeRepeat : mayRepeat && entry.Run.IsRepeat, $"{entry} wrongly repeats {earlier}");
                Assert.False(earlier.Instance == entry.Instance && earlier.Completed < entry.Started, $"{entry} repeats its own success");
                if (!entry.Run.IsRepeat)
                    count("run again after an unnoticed restore");
            }
        }
    }

    /// <summary>Each run has one record, which says no more than the job did, and no less than a survivor knows.</summary>
    public void CheckOutcomes(EtcdScheduleStatus status, string[] survivors, DateTimeOffset until)
    {
        foreach (Entry entry in _entries.Where(entry => entry.Started < until && entry.Run.Time >= Oldest(status)))
        {
            bool survives = survivors.Contains(entry.Instance);
            if (!survives && _erased.Any(span => span.From < entry.Run.FencingRevision && entry.Run.FencingRevision < span.To))
                continue;
            EtcdScheduleRun[] records = [.. status.History.Where(record => Covers(record, entry.Id))];
            Assert.True(
                records is [{ SkippedUntil: null } only] && (!survives || entry.Completed is null || only.Result == EtcdRunResult.Succeeded),
                $"{entry} is not recorded as it ended:\n{string.Join('\n', status.History)}");
        }

        foreach (EtcdScheduleRun record in status.History)
        {
            count($"recorded as {record.Result} {record.SkipReason}");
            Assert.Single(status.History, other => Covers(other, (record.Occurrence, record.IsTriggered)));
            if (record.Result == EtcdRunResult.Succeeded)
                Assert.Contains(_entries, entry => Covers(record, entry.Id) && entry.Instance == record.Instance && entry.Completed is not null);
        }
    }

    /// <summary>Each sampled occurrence has an outcome, as has each time that all deployed expressions share.</summary>
    public void CheckCoverage(EtcdScheduleStatus status, IEnumerable<string> expressions, DateTimeOffset first)
    {
        IEnumerable<DateTimeOffset> owed = expressions.Select(text => Occurrences(text, first, status.NextRun!.Value)).Aggregate(Enumerable.Intersect).Union(_passed);
        foreach (DateTimeOffset time in owed.Where(time => time >= Oldest(status)))
        {
            count("owed occurrences");
            Assert.True(
                status.History.Concat(status.Running).Count(record => Covers(record, (time, false))) == 1,
                $"{time:u} has no single outcome:\n{string.Join('\n', status.History)}");
        }
    }

    private static IEnumerable<DateTimeOffset> Occurrences(string cron, DateTimeOffset from, DateTimeOffset to) => from >= to
        ? []
        : CronExpression.Parse(cron, cron.Split(' ').Length == 6 ? CronFormat.IncludeSeconds : CronFormat.Standard).GetOccurrences(from, to, WorkSuite.Berlin);

    private static DateTimeOffset Oldest(EtcdScheduleStatus status) => status.History.Count < HistoryMax ? default : status.History[^1].Occurrence;

    private static bool Covers(EtcdScheduleRun record, (DateTimeOffset Time, bool IsTriggered) id) =>
        record.IsTriggered == id.IsTriggered && record.Occurrence <= id.Time && id.Time <= (record.SkippedUntil ?? record.Occurrence);

    private sealed record Entry(EtcdOccurrence Run, string Instance, DateTimeOffset Started)
    {
        public (DateTimeOffset Time, bool IsTriggered) Id => (Run.Time.ToUniversalTime(), Run.IsTriggered);

        public DateTimeOffset? Completed { get; set; }
    }
}
