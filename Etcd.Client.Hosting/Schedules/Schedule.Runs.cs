using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Etcd.Client.Hosting;

/// <summary>The runs of a schedule, from the claim to the recorded result.</summary>
internal sealed partial class Schedule
{
    private static readonly ActivitySource Source = new(EtcdTelemetry.ActivitySourceName);

    // This instance's runs, each with its result once it has one.
    private readonly Dictionary<EtcdKey, EtcdScheduleRun> _runs = [];

    // Those that were cancelled before their job was called.
    private readonly HashSet<EtcdKey> _uncalled = [];

    // Numbers the run keys. Invariant: a key is started at most once, even if an exact restore revives it.
    private long _started;

    private int RunsMax => _options.Overlap == EtcdOverlapPolicy.Allow ? OverlappingRunsMax : 1;

    private EtcdKey NextRunKey => $"{_keys.Runs}{Lease}-{_started + 1}";

    private EtcdScheduleRun NewRun(DateTimeOffset occurrence, DateTimeOffset now) => new(occurrence, Options.Instance, now);

    private WorkStep Claim(ScheduleState state, EtcdScheduleRun run)
    {
        EtcdKey key = NextRunKey;
        // A restore can bring back the state's revision, so that alone does not prove that no run has started since the view.
        long newest = View.All.Select(static known => known.CreateRevision).Max();
        return new(Write(state with { Running = new(state.Running) { [key.ToString()] = run } })
            .If(EtcdCompare.CreateRevision(EtcdRange.Prefix(_keys.Runs)).LessThan(newest + 1))
            .Then(PutLeased(key, WorkJson.Write(run, WorkJson.Default.EtcdScheduleRun))));
    }

    private void StartClaimed(EtcdKeyValue[] runs)
    {
        foreach (EtcdKey ended in _runs.Keys.Where(key => !Works.ContainsKey(key)).ToArray())
        {
            _runs.Remove(ended);
            _uncalled.Remove(ended);
        }

        if (runs.FirstOrDefault(key => key.Key == NextRunKey) is not { } claimed || WorkJson.Read(claimed, WorkJson.Default.EtcdScheduleRun) is not { } run)
            return;
        _started++;
        _runs[claimed.Key] = run;
        Work work = Add(claimed, $"the run of '{Name}' for {run.Occurrence:u}");
        work.Start(() => RunAsync(work, run), endsByItself: true);
    }

    // Not under the gate.
    private async Task RunAsync(Work work, EtcdScheduleRun run)
    {
        using Activity? activity = Source.StartActivity($"schedule {Name}", ActivityKind.Internal, parentContext: default, [_tag]);
        WorkLog.RunStarts(Log, work.Title, work.FencingRevision);
        long started = Time.GetTimestamp();
        using var limit = new CancellationTokenSource(_options.Timeout ?? Timeout.InfiniteTimeSpan, Time);
        using CancellationTokenRegistration timeout = limit.Token.Register(work.Stop);
        Exception? error = await RunJobAsync(work, run).ConfigureAwait(false);
        EtcdRunResult result = error switch
        {
            // A job that returns after its cancellation may have left a loop halfway.
            null when !work.StoppingToken.IsCancellationRequested => EtcdRunResult.Succeeded,
            _ when limit.IsCancellationRequested => EtcdRunResult.TimedOut,
            // Libraries report a cancellation in their own ways.
            _ when work.IsEnding => EtcdRunResult.Interrupted,
            _ => EtcdRunResult.Failed,
        };

        if (result != EtcdRunResult.Interrupted)
            CountResult(result == EtcdRunResult.Succeeded);
        TimeSpan duration = Time.GetElapsedTime(started);
        lock (Gate)
            _runs[work.Key] = run with { Result = result, Ended = Time.GetUtcNow(), Error = result == EtcdRunResult.Failed ? error!.GetType().FullName : null };
        activity?.SetStatus(result == EtcdRunResult.Succeeded ? ActivityStatusCode.Unset : ActivityStatusCode.Error, result.ToString());
        _durations.Record(duration.TotalSeconds, _tag, ResultTag(result));
        LogLevel level = result switch { EtcdRunResult.Succeeded => LogLevel.Information, EtcdRunResult.Interrupted => LogLevel.Warning, _ => LogLevel.Error };
        WorkLog.RunEnded(Log, level, work.Title, duration, result, error);
    }

    private async Task<Exception?> RunJobAsync(Work work, EtcdScheduleRun run)
    {
        try
        {
            if (work.StoppingToken.IsCancellationRequested)
            {
                lock (Gate)
                    _uncalled.Add(work.Key);
                return new OperationCanceledException(work.StoppingToken);
            }

            var occurrence = new EtcdOccurrence(work, TimeZoneInfo.ConvertTime(run.Occurrence, _timetable.Zone), run.IsTriggered, run.IsRepeat);
            AsyncServiceScope scope = Scopes.CreateAsyncScope();
            await using (scope.ConfigureAwait(false))
                await ((IScheduledJob)scope.ServiceProvider.GetRequiredService(_jobType)).RunAsync(occurrence, work.StoppingToken).ConfigureAwait(false);
            return null;
        }
        catch (Exception e)
        {
            return e;
        }
    }

    /// <summary>Writes the result of a run that has ended here, under its fence.</summary>
    private WorkStep? Finish(EtcdKeyValue[] runs, DateTimeOffset now)
    {
        foreach (EtcdKeyValue key in runs.Where(key => key.Lease == Lease))
        {
            if (!Works.TryGetValue(key.Key, out Work? work) || !work.Holds(key))
                return WorkStep.Delete(key);
            if (!work.HasStopped)
                continue;
            EtcdScheduleRun run = _runs[key.Key];
            ScheduleState state = Ended(Including(_state ?? new(_timetable.Text, _timetable.After(now), []), run), key.Key.ToString(), run, isOrderly: IsLeaving);
            // Whatever the policy, an occurrence that nobody has begun goes to another instance.
            if (_uncalled.Contains(key.Key) && run.Result == EtcdRunResult.Interrupted)
                state = state with { LastRun = _state?.LastRun, Repeats = [.. _state?.Repeats ?? [], run] };
            return new(Write(state).If(work.StillHeld).Then(EtcdOp.Delete(key.Key)), () => _results.Add(1, _tag, ResultTag(run.Result)));
        }

        return null;
    }

    private WorkStep? RecordCrash(ScheduleState state)
    {
        if (state.Running.FirstOrDefault(entry => View.Find(entry.Key) is null or { Lease.IsNone: true }) is not ({ } key, { } run))
            return null;
        return new(Write(Ended(state, key, run with { Result = EtcdRunResult.Interrupted }, isOrderly: false)), () =>
        {
            _results.Add(1, _tag, ResultTag(EtcdRunResult.Interrupted));
            WorkLog.RunCrashed(Log, Name, run.Occurrence, run.Instance);
        });
    }

    // Only a shutdown repeats a repeat: a job that crashes its process would take down one instance after another.
    private ScheduleState Ended(ScheduleState state, string key, EtcdScheduleRun run, bool isOrderly) => state with
    {
        Running = state.Running.Where(entry => entry.Key != key).ToDictionary(),
        LastRun = run,
        Repeats = run.Result == EtcdRunResult.Interrupted && (isOrderly || !run.IsRepeat) && _options.Interruption == EtcdInterruptionPolicy.RunAgain
            ? [.. state.Repeats ?? [], run with { IsRepeat = true }]
            : state.Repeats,
    };

    private static KeyValuePair<string, object?> ResultTag(EtcdRunResult result) => new("etcd.schedule.result", result.ToString());
}
