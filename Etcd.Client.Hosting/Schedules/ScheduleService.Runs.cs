using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Etcd.Client.Hosting;

/// <summary>The runs of a schedule, from the claim to the report of the result.</summary>
internal sealed partial class ScheduleService
{
    private static readonly ActivitySource Source = new(EtcdTelemetry.ActivitySourceName);

    // Run results that may not be in the store yet, each with the identity of the watch under which its run began. They outlive the
    // session.
    private readonly Dictionary<string, (RunReport Report, object? Watch)> _reports = [];

    private string[] _cancelled = [];

    // The most recent attempt to claim a run. It is cleared when that run starts.
    private (string Key, long TriggerRevision)? _claim;

    // Numbers the run keys. Invariant: a key is started at most once, even if an exact restore revives it.
    private long _started;

    private string NextRunKey => $"{_keys.Runs}{Lease}-{_started + 1}";

    private EtcdTxn Claim(ScheduleSnapshot found, StoredSchedule wanted, ScheduleDecision decision, EtcdScheduleRun run)
    {
        _claim = (NextRunKey, decision.TakesTrigger ? found.Trigger!.Value.Revision : 0);
        // A restore can bring back the state key's old revision, so an unchanged state does not prove that no run has started since the
        // view was read. Also require that there is no newer run key.
        long newest = View.All.Select(static known => known.CreateRevision).Max();
        return _store.Write(View, found, wanted.WithRunning(NextRunKey, run), decision)
            .If(EtcdCompare.CreateRevision(EtcdRange.Prefix(_keys.Runs)).LessThan(newest + 1))
            .Then(PutLeased(NextRunKey, WorkJson.Write(run, WorkJson.Default.EtcdScheduleRun)));
    }

    private Dictionary<string, RunReport> CollectReports(ScheduleSnapshot found)
    {
        // The claim succeeded, but was lost before this instance saw it.
        if (_claim is (var claimed, _) && !(claimed == NextRunKey && found.Runs.ContainsKey(claimed))
            && found.State?.Running.GetValueOrDefault(claimed) is { } run)
        {
            _reports[claimed] = (new(run with { Result = EtcdRunResult.Interrupted }, WasCalled: false), null);
            (_claim, _started) = (null, _started + 1);
        }

        // If a run's key disappeared while this instance was watching, the claim was taken away, and fencing may have rejected the
        // job's last writes. Such a run does not count as a success.
        foreach ((string key, (RunReport report, object? watch)) in _reports.ToArray())
        {
            bool isRecorded = found.State?.LastRun == report.Run || found.History.Contains(report.Run);
            if (report.Run.Result == EtcdRunResult.Succeeded && watch == View.WatchIdentity && !found.Runs.ContainsKey(key) && !isRecorded)
                _reports[key] = (report with { Run = report.Run with { Result = EtcdRunResult.Interrupted } }, watch);
        }

        return _reports.Where(entry => WorkItems.GetValueOrDefault(entry.Key)?.HasStopped != false)
            .ToDictionary(static entry => entry.Key, static entry => entry.Value.Report);
    }

    private void StartAndCancel(ScheduleSnapshot found)
    {
        // Remember cancellations locally, because a restore can remove the request while the job is still stopping.
        _cancelled = [.. found.Cancelled.Union(_cancelled.Where(key => WorkItems.ContainsKey(key)))];
        foreach (string key in _cancelled)
            WorkItems.GetValueOrDefault(key)?.Stop();
        if (found.Runs.GetValueOrDefault(NextRunKey) is not { } run)
            return;

        StoredSchedule known = _memory.Known!;
        // A claim that was in flight during a restore can succeed for an occurrence that has run in the meantime.
        run = run with { IsRepeat = run.IsRepeat || known.OutcomeOf(run) is not null };
        WorkItem workItem = Add(View.Find(NextRunKey)!, $"the run of '{Name}' for {run.Occurrence:u}");
        if (_cancelled.Contains(NextRunKey))
            workItem.Stop();
        var occurrence = new EtcdOccurrence(
            workItem, Name, known.Local(run.Occurrence, _timetable), run.IsTriggered,
            run.IsRepeat, _memory.MayHaveRun(run, _claim?.TriggerRevision ?? 0));
        (_claim, _started) = (null, _started + 1);
        object watch = View.WatchIdentity;
        workItem.Start(() => RunAsync(workItem, run, occurrence, watch), endsByItself: true);
    }

    // Runs without holding the Gate lock.
    private async Task RunAsync(WorkItem workItem, EtcdScheduleRun run, EtcdOccurrence occurrence, object watch)
    {
        using Activity? activity = Source.StartActivity($"schedule {Name}", ActivityKind.Internal, parentContext: default, [_metrics.Tag]);
        WorkLog.RunStarts(Log, workItem.Title, workItem.FencingRevision);
        long started = Time.GetTimestamp();
        using var limit = new CancellationTokenSource(_options.Timeout ?? Timeout.InfiniteTimeSpan, Time);
        using CancellationTokenRegistration timeout = limit.Token.Register(workItem.Stop);
        bool isCalled = !workItem.StoppingToken.IsCancellationRequested;
        Exception? error = isCalled ? await RunJobAsync(occurrence, workItem.StoppingToken).ConfigureAwait(false) : null;
        EtcdRunResult result;
        lock (Gate)
        {
            result = error switch
            {
                // A job that returns after it was canceled may have stopped halfway, so that is not a success.
                null when !workItem.IsStopping => EtcdRunResult.Succeeded,
                _ when _cancelled.Contains(workItem.Key.ToString()) => EtcdRunResult.Cancelled,
                _ when limit.IsCancellationRequested => EtcdRunResult.TimedOut,
                // Libraries report a cancellation with various exceptions, so any exception counts as an interruption here.
                _ when workItem.IsStopping => EtcdRunResult.Interrupted,
                OperationCanceledException when workItem.IsEnding => EtcdRunResult.Interrupted,
                _ => EtcdRunResult.Failed,
            };
            run = run with { Result = result, Ended = Time.GetUtcNow(), Error = result == EtcdRunResult.Failed ? error!.GetType().FullName : null };
            _reports[workItem.Key.ToString()] = (new(run, isCalled || result != EtcdRunResult.Interrupted, IsShuttingDown), watch);
        }

        bool wasStopped = result is EtcdRunResult.Interrupted or EtcdRunResult.Cancelled;
        if (!wasStopped)
            CountResult(result == EtcdRunResult.Succeeded);
        TimeSpan duration = Time.GetElapsedTime(started);
        activity?.SetStatus(result == EtcdRunResult.Succeeded ? ActivityStatusCode.Unset : ActivityStatusCode.Error, result.ToString());
        _metrics.RecordDuration(duration, result);
        LogLevel level = result == EtcdRunResult.Succeeded ? LogLevel.Information : wasStopped ? LogLevel.Warning : LogLevel.Error;
        WorkLog.RunEnded(Log, level, workItem.Title, duration, result, error);
    }

    private async Task<Exception?> RunJobAsync(EtcdOccurrence occurrence, CancellationToken stopping)
    {
        try
        {
            AsyncServiceScope scope = Scopes.CreateAsyncScope();
            await using (scope.ConfigureAwait(false))
                await ((IScheduledJob)scope.ServiceProvider.GetRequiredService(_jobType)).RunAsync(occurrence, stopping).ConfigureAwait(false);
            return null;
        }
        catch (Exception e)
        {
            return e;
        }
    }
}
