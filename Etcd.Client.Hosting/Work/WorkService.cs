using System.Diagnostics.Metrics;
using Etcd.Protocol.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Etcd.Client.Hosting;

/// <summary>
/// Takes part in a group of instances that share work. It keeps a session and a view of the group's keys, and commits one transaction at a time, as
/// <see cref="Plan"/> derives it from the view. Work starts only once the view shows its key, and is lost when the view no longer does. So a write
/// whose outcome is unknown needs no special handling. All state, also that of subclasses, is guarded by <see cref="Gate"/>.
/// </summary>
internal abstract partial class WorkService : BackgroundService, IHealthCheck
{
    // Plans are repeated this often in a time to live, which notices timeouts and changes of the clock. It costs no request.
    private const int PlansPerTimeToLive = 12;

    private readonly string _title;
    private readonly IWorkObserver? _observer;
    private readonly EtcdRange _range;
    private readonly CancellationToken _applicationStopping;
    private readonly Dictionary<EtcdKey, Work> _works = [];
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private CancellationToken _hostStopping;
    private EtcdSession? _session;
    private WorkView? _view;

    // The kind of the failure that was reported last, and its message; null while all is well.
    private (string Kind, string Message)? _hindrance;

    /// <param name="title">Names the group in log messages.</param>
    /// <param name="prefix">The prefix of the group's keys.</param>
    /// <param name="options">The validated options.</param>
    /// <param name="services">The application's services.</param>
    protected WorkService(string title, string prefix, EtcdWorkOptions options, IServiceProvider services)
    {
        (_title, _range, Options) = (title, EtcdRange.Prefix(prefix), options);
        _applicationStopping = services.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? default;
        Client = options.ClientKey is { } key ? services.GetRequiredKeyedService<IEtcdClient>(key) : services.GetRequiredService<IEtcdClient>();
        Scopes = services.GetRequiredService<IServiceScopeFactory>();
        Time = services.GetService<TimeProvider>() ?? TimeProvider.System;
        Log = services.GetRequiredService<ILoggerFactory>().CreateLogger("Etcd.Client.Hosting");
        _observer = services.GetService<IWorkObserver>();
        CountRunning(0);
    }

    public EtcdWorkOptions Options { get; }

    public TimeProvider Time { get; }

    public ILogger Log { get; }

    public bool IsLeaving => _hostStopping.IsCancellationRequested || _applicationStopping.IsCancellationRequested;

    protected Lock Gate { get; } = new();

    protected IEtcdClient Client { get; }

    protected IServiceScopeFactory Scopes { get; }

    protected Meter Meter { get; } = new(EtcdTelemetry.MeterName);

    /// <summary>The work that is running or still has its key, including what an earlier session left running.</summary>
    protected IReadOnlyDictionary<EtcdKey, Work> Works => _works;

    /// <summary>Whether this instance has a session, and has planned on its view.</summary>
    protected bool IsConnected { get; private set; }

    /// <summary>Whether its last attempt to read or write the group's keys failed.</summary>
    protected bool IsHindered => _hindrance is not null;

    /// <summary>The group's keys. Valid in <see cref="Plan"/>.</summary>
    protected WorkView View => _view!;

    /// <summary>The session's lease. Valid in <see cref="Plan"/>.</summary>
    protected EtcdLeaseId Lease => _session!.LeaseId;

    /// <summary>Whether new work may be claimed and started. Valid in <see cref="Plan"/>.</summary>
    protected bool MayWork => !IsLeaving && !IsCutOff;

    /// <summary>How soon to plan again, if that is sooner than usual.</summary>
    protected virtual TimeSpan NextPlanIn => TimeSpan.MaxValue;

    private bool IsCutOff => _session!.Remaining <= Options.StopTimeout;

    /// <summary>Causes a new plan. Any thread may call it.</summary>
    public void Wake() => Volatile.Read(ref _changed).TrySetResult();

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken)
    {
        string[] problems;
        lock (Gate)
        {
            IEnumerable<string> own = _works.Values.Select(static work => work.Problem is { } problem ? $"{work.Title}: {problem}." : null).OfType<string>();
            problems = [.. _hindrance is { } hindrance ? [hindrance.Message] : IsConnected ? FindProblems() : ["Not connected."], .. own.Take(5)];
        }

        return Task.FromResult(problems is [] ? HealthCheckResult.Healthy() : new(context.Registration.FailureStatus, string.Join(' ', problems)));
    }

    public override void Dispose()
    {
        base.Dispose();
        Meter.Dispose();
        _clockHold?.Dispose();
    }

    /// <summary>Starts and stops work as the view requires.</summary>
    /// <returns>The next write; null if there is nothing to write.</returns>
    /// <exception cref="WorkBlockedException">This instance cannot take part.</exception>
    protected abstract WorkStep? Plan();

    /// <summary>What the health check reports about the group, as of the last plan.</summary>
    protected abstract IEnumerable<string> FindProblems();

    /// <summary>Adds the work for a key of this session, which the caller then starts. It is already cancelled unless <see cref="MayWork"/>.</summary>
    protected Work Add(EtcdKeyValue key, string title)
    {
        var work = new Work(key, title, _session!, this);
        _works.Add(key.Key, work);
        if (!MayWork)
            work.Stop();
        return work;
    }

    protected void CountRunning(int change) => _observer?.OnRunning(_title, change);

    protected void CountResult(bool succeeded) => _observer?.OnResult(_title, succeeded);

    protected EtcdOp PutLeased(EtcdKey key, EtcdValue value) => EtcdOp.Put(key, value, new EtcdPutOptions { Lease = Lease });

    /// <summary>Plans and commits until this instance has left the group.</summary>
    /// <param name="session">The session.</param>
    /// <param name="following">Ends only with a failure.</param>
    /// <param name="renewing">Ends if the lease is gone.</param>
    private async Task StepAsync(EtcdSession session, Task following, Task renewing)
    {
        while (true)
        {
            var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Interlocked.Exchange(ref _changed, changed);
            if (session.IsLost || renewing.IsCompleted)
                throw new WorkBlockedException("Its lease has expired or was revoked.");
            if (following.IsCompleted)
                await following.ConfigureAwait(false);

            WorkStep? step;
            TimeSpan wait;
            long plannedAt;
            lock (Gate)
            {
                (step, plannedAt) = (TryPlan(), View.Revision);
                if (View.RereadIfStalled(Options.TimeToLive / 2, Time))
                    WorkLog.WatchStalled(Log, _title, Options.TimeToLive / 2);
                // Leaving ends with a revoke, which also deletes the keys that could not be released. A view that is behind may hide a claim.
                if (IsLeaving && (_hindrance is not null || IsCutOff ? _works.Values.All(static work => work.HasStopped) : _works.Count == 0 && !View.IsBehind))
                    return;
                wait = TimeSpan.FromTicks(Math.Clamp(NextPlanIn.Ticks, TimeSpan.TicksPerMillisecond, Options.TimeToLive.Ticks / PlansPerTimeToLive));
            }

            // A failed condition means that the view is behind, so a change is on its way.
            if (step is null || !await CommitAsync(step, plannedAt, session.LostToken).ConfigureAwait(false))
                await IdleAsync(changed.Task.WaitAsync(wait, Time), changed.Task).ConfigureAwait(false);
        }
    }

    private WorkStep? TryPlan()
    {
        if (View.Failure is { } failure)
            Report(failure);
        if (View.Failure is not null || !View.IsCurrent)
            return null;
        foreach (Work work in _works.Values.Where(work => work.HasStopped && (work.IsLost || !work.Holds(View.Find(work.Key)))).ToArray())
            _works.Remove(work.Key);
        try
        {
            WorkStep? step = Plan();
            IsConnected = true;
            if (View.WatchFailure is { } refusal)
                Report(refusal);
            else if (step is null && !IsCutOff)
                ReportSuccess();
            return step;
        }
        catch (WorkBlockedException e)
        {
            Report(e);
            return null;
        }
    }

    /// <returns>Whether it succeeded.</returns>
    private async Task<bool> CommitAsync(WorkStep step, long plannedAt, CancellationToken lost)
    {
        try
        {
            EtcdTxnResult result = await Client.Kv.CommitAsync(step.Transaction, new() { Timeout = Options.TimeToLive / 2 }, lost).ConfigureAwait(false);
            lock (Gate)
            {
                if (!result.Succeeded)
                {
                    View.ExpectChangeSince(plannedAt);
                    return false;
                }

                View.Expect(result.Revision);
                step.Committed?.Invoke();
            }

            return true;
        }
        catch (OperationCanceledException) when (lost.IsCancellationRequested)
        {
            return false;
        }
        catch (EtcdException e) when (e is not EtcdLeaseNotFoundException)
        {
            // A full store refuses new claims, but the work that has its keys continues.
            Report(e);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(lost, _hostStopping);
            await IdleAsync(PauseAsync(either.Token)).ConfigureAwait(false);
            return false;
        }
    }

    private Task PauseAsync(CancellationToken cancellation) => Task.Delay(Options.RetryDelay, Time, cancellation);

    // An outage is logged once, however many attempts fail.
    private void Report(Exception error)
    {
        bool isOutage = error is EtcdException { IsTransient: true };
        string kind = isOutage ? "outage" : error.Message;
        string message = error is EtcdAuthException ? $"{error.Message} (it needs to read and write the prefix {_range.Start})" : error.Message;
        lock (Gate)
        {
            LogLevel level = kind == _hindrance?.Kind ? LogLevel.Debug : isOutage ? LogLevel.Warning : LogLevel.Error;
            _hindrance = (kind, message);
            WorkLog.Hindered(Log, level, _title, message, error is EtcdException or WorkBlockedException ? null : error);
        }
    }

    private void ReportSuccess()
    {
        if (_hindrance is not null && !IsLeaving)
            WorkLog.TakesPartAgain(Log, _title);
        _hindrance = null;
    }
}
