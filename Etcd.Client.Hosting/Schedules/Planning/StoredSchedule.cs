namespace Etcd.Client.Hosting;

/// <summary>The keys of a schedule that outlive its instances. Immutable.</summary>
/// <param name="State">The state.</param>
/// <param name="Summary">The summary.</param>
/// <param name="Pause">The last request to pause or resume.</param>
/// <param name="History">The outcomes, oldest occurrence first. Invariant: at most one covers an occurrence.</param>
internal sealed record StoredSchedule(ScheduleState State, ScheduleSummary Summary, SchedulePause? Pause, EtcdScheduleRun[] History)
{
    public bool IsPaused => Pause is { IsPaused: true };

    /// <summary>The runs that are in progress, or wait to start again.</summary>
    public IEnumerable<EtcdScheduleRun> Unfinished => State.Running.Values.Concat(State.Repeats ?? []);

    /// <summary>The times that identify the triggered runs.</summary>
    public IEnumerable<DateTimeOffset> Triggered => History.Concat(Unfinished).Where(static run => run.IsTriggered).Select(static run => run.Occurrence);

    public static bool IsSameOccurrence(EtcdScheduleRun a, EtcdScheduleRun b) => a.Occurrence == b.Occurrence && a.IsTriggered == b.IsTriggered;

    /// <summary>The recorded run of the same occurrence.</summary>
    public EtcdScheduleRun? OutcomeOf(EtcdScheduleRun run) => History.FirstOrDefault(other => other.SkippedUntil is null && IsSameOccurrence(other, run));

    /// <summary>Converts an occurrence to local time, with the time zone rules of the instance that computed it.</summary>
    public DateTimeOffset Local(DateTimeOffset time, Timetable timetable) =>
        Summary.Last == time ? Summary.Last.Value : Summary.Next == time ? Summary.Next.Value : timetable.Local(time);

    /// <summary>How many of an instance's runs have failed since it joined or last succeeded.</summary>
    public int FailuresOf(string instance, DateTimeOffset? joined) => Enumerable.Reverse(History)
        .Where(run => run.Instance == instance && !(run.Started < joined))
        .TakeWhile(static run => run.Result != EtcdRunResult.Succeeded)
        .Count(static run => run.Result is EtcdRunResult.Failed or EtcdRunResult.TimedOut);

    /// <summary>How many runs have succeeded since an instance's last failure.</summary>
    public int SuccessesSinceFailureOf(string instance) => Enumerable.Reverse(History)
        .TakeWhile(run => run.Instance != instance || run.Result is not (EtcdRunResult.Failed or EtcdRunResult.TimedOut))
        .Count(static run => run.Result == EtcdRunResult.Succeeded);

    /// <summary>
    /// Counts an instance's failures, plus the crashes from before it joined. Those count because a process that the
    /// job has killed may come back under another name.
    /// </summary>
    public int PenaltyOf(string instance, DateTimeOffset? joined) =>
        FailuresOf(instance, joined) + History.Count(run => run is { Result: EtcdRunResult.Unknown, SkippedUntil: null } && run.Started < joined);

    public StoredSchedule WithNext(DateTimeOffset next) =>
        this with { State = State with { Next = next.ToUniversalTime() }, Summary = Summary with { Next = next } };

    /// <summary>Marks all occurrences up to this one, which is in local time, as claimed or skipped.</summary>
    public StoredSchedule AdvancedPast(DateTimeOffset last, Timetable timetable) =>
        (this with { State = State with { Last = last.ToUniversalTime() }, Summary = Summary with { Last = last } }).WithNext(timetable.Following(last));

    public StoredSchedule WithRunning(string key, EtcdScheduleRun run) => this with { State = State with { Running = new(State.Running) { [key] = run } } };

    public StoredSchedule WithoutRunning(string key) =>
        this with { State = State with { Running = State.Running.Where(entry => entry.Key != key).ToDictionary() } };

    public StoredSchedule WithRepeat(EtcdScheduleRun run) => this with { State = State with { Repeats = [.. State.Repeats ?? [], run] } };

    /// <summary>
    /// Records skipped occurrences after the state's Last. If they continue a span, that span is extended.
    /// </summary>
    public StoredSchedule WithSpan(EtcdScheduleRun span)
    {
        EtcdScheduleRun? before = History.LastOrDefault(other => other.SkipReason == span.SkipReason && other.SkippedUntil == State.Last);
        return Replacing(before, [before is null ? span : before with { SkippedUntil = span.SkippedUntil }]) with
        {
            State = State with { LastSkipped = span.Result == EtcdRunResult.Skipped ? span.SkippedUntil : State.LastSkipped },
        };
    }

    /// <summary>
    /// Records the outcome of a run. The result does not depend on the order of the calls, so instances never undo each
    /// other's writes.
    /// </summary>
    /// <returns>This object if the occurrence has an outcome that takes precedence.</returns>
    public StoredSchedule WithOutcome(EtcdScheduleRun run, Timetable timetable)
    {
        if (OutcomeOf(run) is { } known)
            return Precedence(run).CompareTo(Precedence(known)) > 0 ? Replacing(known, [run]) : this;

        // After a restore, an instance that did not know of the run may have skipped it. That span is split.
        EtcdScheduleRun? span = History.FirstOrDefault(other => !run.IsTriggered && other.Occurrence <= run.Occurrence && run.Occurrence <= other.SkippedUntil);
        List<EtcdScheduleRun> parts = [run];
        if (span?.Occurrence < run.Occurrence)
            parts.Add(span with { SkippedUntil = timetable.Latest(timetable.Local(span.Occurrence), run.Occurrence.AddTicks(-1)).ToUniversalTime() });
        if (span?.SkippedUntil is { } until && until > run.Occurrence)
            parts.Add(span with { Occurrence = Times.Min(timetable.After(run.Occurrence), until).ToUniversalTime() });
        return Replacing(span, parts);
    }

    /// <summary>Drops the oldest outcomes and the repeats that are no longer needed, and notes the last success.</summary>
    public StoredSchedule Normalized()
    {
        IEnumerable<DateTimeOffset?> successes = History.Where(static run => run.Result == EtcdRunResult.Succeeded).Select(static run => run.Ended);
        return this with
        {
            History = [.. History.TakeLast(ScheduleKeys.HistoryMax)],
            State = State with { Repeats = State.Repeats?.Where(IsStillNeeded).ToArray() },
            Summary = Summary with { LastSuccess = successes.Append(Summary.LastSuccess).Max() },
        };
    }

    public bool IsSameAs(StoredSchedule other) =>
        (State with { Running = other.State.Running, Repeats = other.State.Repeats }, Summary, Pause) == (other.State, other.Summary, other.Pause)
        && State.Running.Keys.ToHashSet().SetEquals(other.State.Running.Keys)
        && (State.Repeats ?? []).SequenceEqual(other.State.Repeats ?? [])
        && History.SequenceEqual(other.History);

    public static EtcdScheduleRun[] Sorted(IEnumerable<EtcdScheduleRun> runs) => [.. runs.OrderBy(static run => (run.Occurrence, run.IsTriggered))];

    private static (bool, bool, DateTimeOffset, bool, bool) Precedence(EtcdScheduleRun run) =>
        (run.Result == EtcdRunResult.Succeeded, run.IsRepeat, run.Started, run.Result != EtcdRunResult.Unknown, run.Result == EtcdRunResult.Cancelled);

    private bool IsStillNeeded(EtcdScheduleRun repeat) => !State.Running.Values.Any(run => IsSameOccurrence(run, repeat))
        && (OutcomeOf(repeat) is not { } known || (known.Started <= repeat.Started && known.Result is EtcdRunResult.Interrupted or EtcdRunResult.Unknown));

    public StoredSchedule Replacing(EtcdScheduleRun? old, IEnumerable<EtcdScheduleRun> added) =>
        this with { History = Sorted(History.Where(run => run != old && !added.Any(other => IsSameOccurrence(run, other))).Concat(added)) };
}
