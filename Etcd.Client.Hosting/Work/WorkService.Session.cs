namespace Etcd.Client.Hosting;

/// <summary>The service's lifetime under one session: it follows the keys, and stops work whose lease or key is lost.</summary>
internal abstract partial class WorkService
{
    private bool _wasCutOff;

    protected sealed override async Task<bool> ParticipateAsync(EtcdSession session)
    {
        var view = new WorkView(Gate, changed =>
        {
            Lose(workItem => !workItem.Holds(changed.Find(workItem.Key)));
            CheckNameClash(changed);
        });
        lock (Gate)
            (_session, _view) = (session, view);
        using var ending = new CancellationTokenSource();
        using CancellationTokenRegistration loss = session.LostToken.Register(() => Lose(static _ => true));
        Task following = view.FollowAsync(Client, _range, ShowAndPauseAsync, ending.Token);
        _ = following.ContinueWith(_ => Wake(), TaskScheduler.Default);
        try
        {
            await StepAsync(session, following).ConfigureAwait(false);
            return true;
        }
        finally
        {
            lock (Gate)
                IsConnected = false;
            await IdleAsync(StopAll(exceptLost: true).WaitAsync(Options.TimeToLive, Time, session.LostToken)).ConfigureAwait(false);
            Lose(static _ => true);
            await Task.WhenAll(ending.CancelAsync(), following).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Task ShowAndPauseAsync(CancellationToken cancellation)
        {
            Wake();
            return RetryDelayAsync(cancellation);
        }
    }

    protected sealed override bool Owns(EtcdKey key, EtcdLeaseId lease) => _range.Contains(key);

    // If the lease survives, the stopped work is released and claimed again.
    protected sealed override void OnCutOff(TimeSpan remaining)
    {
        _ = StopAll();
        if (_wasCutOff)
            return;
        _wasCutOff = true;
        WorkLog.CutOff(Log, Title, remaining);
        lock (Gate)
            ReportCutOff();
    }

    /// <returns>Completes when the work has stopped.</returns>
    private Task StopAll(bool exceptLost = false)
    {
        lock (Gate)
        {
            foreach (WorkItem workItem in _workItems.Values)
                workItem.Stop();
            Wake();
            return Task.WhenAll(_workItems.Values.Where(workItem => !exceptLost || !workItem.LostToken.IsCancellationRequested).Select(static workItem => workItem.Stopped));
        }
    }

    private void Lose(Func<WorkItem, bool> isLost)
    {
        lock (Gate)
        {
            WorkItem[] lost = [.. _workItems.Values.Where(workItem => isLost(workItem) && workItem.Lose())];
            if (lost is [var first, ..])
                WorkLog.Lost(Log, lost.Length, Title, first.Title);
            Wake();
        }
    }
}
