using Microsoft.Extensions.Logging;

namespace Etcd.Client.Hosting;

/// <summary>
/// The base class of schedules and partition groups, whose instances share work through leased keys. It keeps a view of the
/// group's keys and commits one transaction at a time, which <see cref="Plan"/> derives from that view. Work starts only once
/// the view shows its key, and is lost when the key disappears from the view, so a write with an unknown outcome needs no
/// special handling. All state, including that of subclasses, is guarded by <see cref="SessionService.Gate"/>.
/// </summary>
internal abstract partial class WorkService : SessionService
{
    private readonly EtcdRange _range;
    private readonly Dictionary<EtcdKey, WorkItem> _workItems = [];
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private EtcdSession? _session;
    private WorkView? _view;
    private volatile bool _isUsed;

    /// <param name="title">Names the group in log messages.</param>
    /// <param name="prefix">The prefix of the group's keys.</param>
    /// <param name="options">The validated options.</param>
    /// <param name="services">The application's services.</param>
    protected WorkService(string title, string prefix, EtcdWorkOptions options, IServiceProvider services)
        : base(title, options, services) => (_range, Options) = (EtcdRange.Prefix(prefix), options);

    public EtcdWorkOptions Options { get; }

    /// <summary>The work that is running or still has its key, including what an earlier session left running.</summary>
    protected IReadOnlyDictionary<EtcdKey, WorkItem> WorkItems => _workItems;

    /// <summary>Whether this instance has a session, and has planned on its view.</summary>
    protected bool IsConnected { get; private set; }

    /// <summary>The group's keys. Valid in <see cref="Plan"/>.</summary>
    protected WorkView View => _view!;

    /// <summary>The session's lease. Valid in <see cref="Plan"/>.</summary>
    protected EtcdLeaseId Lease => _session!.LeaseId;

    /// <summary>Whether new work may be claimed and started. Valid in <see cref="Plan"/>.</summary>
    protected bool MayWork => !IsShuttingDown && !IsCutOff;

    private bool IsCutOff => _session!.Remaining <= Options.StopTimeout;

    /// <summary>Causes a new plan. Any thread may call it.</summary>
    public void Wake() => Volatile.Read(ref _changed).TrySetResult();

    /// <summary>Notes that the application has asked for this work, so its startup may be waiting for it.</summary>
    protected void NoteUse() => _isUsed = true;

    // A startup that waits for a signal from its own job cannot be told apart from a slow one, such as a migration. So after a long
    // startup, the service joins anyway.
    protected sealed override Task<bool> MayBlockStartupAsync(CancellationToken cancellation) => Task.FromResult(_isUsed || IsStartupLong);

    protected sealed override IEnumerable<string> DescribeHealth() => (IsFailing ? [] : IsConnected ? FindProblems() : ["Not connected."]).Concat(
        _workItems.Values.Select(static workItem => workItem.Problem is { } problem ? $"{workItem.Title}: {problem}." : null).OfType<string>().Take(5));

    protected sealed override string LogFailure(Exception error, bool isOutage, bool isRepeat)
    {
        string message = error is EtcdAuthException ? $"{error.Message} (it needs to read and write the prefix {_range.Start})" : error.Message;
        LogLevel level = isRepeat ? LogLevel.Debug : isOutage ? LogLevel.Warning : LogLevel.Error;
        WorkLog.Hindered(Log, level, Title, message, error is EtcdException or WorkBlockedException ? null : error);
        return message;
    }

    /// <summary>Starts and stops work as the view requires.</summary>
    /// <returns>The next write; null if there is nothing to write.</returns>
    /// <exception cref="WorkBlockedException">This instance cannot take part.</exception>
    protected abstract WorkStep? Plan();

    /// <summary>The group's problems as of the last plan, for the health check.</summary>
    protected abstract IEnumerable<string> FindProblems();

    /// <summary>Adds the work for a key of this session, which the caller then starts. It is already cancelled unless <see cref="MayWork"/>.</summary>
    protected WorkItem Add(EtcdKeyValue key, string title)
    {
        var workItem = new WorkItem(key, title, _session!, this);
        _workItems.Add(key.Key, workItem);
        if (!MayWork)
            workItem.Stop();
        return workItem;
    }

    protected EtcdOp PutLeased(EtcdKey key, EtcdValue value) => EtcdOp.Put(key, value, new EtcdPutOptions { Lease = Lease });

    /// <summary>Plans and commits until this instance has left the group.</summary>
    /// <param name="session">The session.</param>
    /// <param name="following">The task that keeps the view current. It ends only with a failure.</param>
    private async Task StepAsync(EtcdSession session, Task following)
    {
        while (true)
        {
            var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Interlocked.Exchange(ref _changed, changed);
            _idlePeriod = null;
            if (session.IsLost)
                throw new WorkBlockedException("Its lease has expired or was revoked.");
            if (following.IsCompleted)
                await following.ConfigureAwait(false);

            WorkStep? step;
            TimeSpan wait;
            long plannedAt;
            lock (Gate)
            {
                DateTimeOffset now = Time.GetUtcNow();
                (step, plannedAt) = (TryPlan(), View.Revision);
                if (View.RereadIfStalled(Options.TimeToLive / 2, Time))
                    WorkLog.WatchStalled(Log, Title, Options.TimeToLive / 2);
                // Keys that could not be released here are removed after the session. A view that is behind may not show a claim yet.
                bool isDone = IsFailing || IsCutOff ? _workItems.Values.All(static workItem => workItem.HasStopped) : _workItems.Count == 0 && !View.IsBehind;
                if (IsShuttingDown && isDone && !MustRecord)
                    return;
                wait = step is null ? IdleTimeAfterPlan(now) : TickInterval;
            }

            // A failed condition means that the view is behind, so a change is on its way.
            if (step is null || !await CommitAsync(step, plannedAt, session.LostToken).ConfigureAwait(false))
                await IdleAsync(changed.Task.WaitAsync(wait, Time), changed.Task).ConfigureAwait(false);
        }
    }

    private WorkStep? TryPlan()
    {
        if (View.Failure is { } failure)
            ReportFailure(failure);
        if (View.Failure is not null || !View.IsCurrent)
            return null;
        foreach (WorkItem workItem in _workItems.Values.Where(workItem => workItem.HasStopped && (workItem.IsLost || !workItem.Holds(View.Find(workItem.Key)))).ToArray())
            _workItems.Remove(workItem.Key);
        try
        {
            WorkStep? step = Plan();
            IsConnected = true;
            if (View.WatchFailure is { } refusal)
                ReportFailure(refusal);
            else if (step is null && !IsCutOff && ReportSuccess())
                WorkLog.TakesPartAgain(Log, Title);
            return step;
        }
        catch (WorkBlockedException e)
        {
            ReportFailure(e);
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
        catch (EtcdLeaseNotFoundException)
        {
            // Ending the session also notifies the other users of the lease.
            await _session!.DisposeAsync().ConfigureAwait(false);
            throw;
        }
        catch (EtcdException e)
        {
            // A full store rejects new claims, but work that already has its key continues.
            ReportFailure(e);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(lost, HostStopping);
            await IdleAsync(RetryDelayAsync(either.Token)).ConfigureAwait(false);
            return false;
        }
    }
}
