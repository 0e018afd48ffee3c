namespace Etcd.Client.Hosting;

/// <summary>The sessions of a group. Work is told to stop before its lease can expire, and a lease is revoked only after its work has stopped or is lost.</summary>
internal abstract partial class WorkService
{
    private EtcdLeaseId _lastLease;

    protected sealed override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        _hostStopping = stoppingToken;
        using var leaving = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, _applicationStopping);
        using CancellationTokenRegistration stop = leaving.Token.Register(() => StopAll());
        while (!IsLeaving)
        {
            try
            {
                await EndLastSessionAsync(leaving.Token).ConfigureAwait(false);
                EtcdSession session = await Client.Leases.CreateSessionAsync(Options.TimeToLive, leaving.Token).ConfigureAwait(false);
                _lastLease = session.LeaseId;
                await using (session.ConfigureAwait(false))
                    await TakePartAsync(session).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                if (!IsLeaving)
                    Report(e);
                await IdleAsync(PauseAsync(leaving.Token)).ConfigureAwait(false);
            }
        }

        await IdleAsync(StopAll()).ConfigureAwait(false);
    }

    // A cluster that comes back from an outage resets all TTLs, so the keys of a lost session would block their work for that long.
    private async Task EndLastSessionAsync(CancellationToken cancellation)
    {
        try
        {
            if (!_lastLease.IsNone)
                await Client.Leases.RevokeAsync(_lastLease, null, cancellation).ConfigureAwait(false);
        }
        catch (EtcdException e) when (!e.IsTransient)
        {
            // It has ended already. If it must not be revoked, it expires.
        }

        _lastLease = default;
    }

    private async Task TakePartAsync(EtcdSession session)
    {
        var view = new WorkView(Gate, () => Lose(work => !work.Holds(View.Find(work.Key))));
        lock (Gate)
            (_session, _view) = (session, view);
        using var ending = new CancellationTokenSource();
        using CancellationTokenRegistration loss = session.LostToken.Register(() => Lose(static _ => true));
        Task following = view.FollowAsync(Client, _range, PauseAsync, ending.Token);
        Task renewing = EagerRenewals.RunAsync(session, Options.TimeToLive, Time, ending.Token);
        Task guarding = StopInTimeAsync(session, ending.Token);
        _ = Task.WhenAny(following, renewing).ContinueWith(_ => Wake(), TaskScheduler.Default);
        try
        {
            await StepAsync(session, following, renewing).ConfigureAwait(false);
        }
        finally
        {
            lock (Gate)
                IsConnected = false;
            if (!renewing.IsCompleted)
                await IdleAsync(StopAll(exceptLost: true).WaitAsync(Options.TimeToLive, Time, session.LostToken)).ConfigureAwait(false);
            Lose(static _ => true);
            await ending.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(following, renewing, guarding).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // Apart from the steps, which may be waiting for a response. If the lease survives, the stopped work is released and claimed again.
    private async Task StopInTimeAsync(EtcdSession session, CancellationToken ending)
    {
        bool wasCutOff = false;
        while (!session.IsLost)
        {
            TimeSpan remaining = session.Remaining;
            bool isCutOff = remaining <= Options.StopTimeout;
            if (isCutOff)
                _ = StopAll();
            if (isCutOff && !wasCutOff)
            {
                WorkLog.CutOff(Log, _title, remaining);
                lock (Gate)
                    _hindrance = ("outage", "Its lease cannot be renewed.");
            }

            wasCutOff = isCutOff;
            TimeSpan wait = isCutOff ? Options.TimeToLive / PlansPerTimeToLive : remaining - Options.StopTimeout + TimeSpan.FromMilliseconds(1);
            await Task.Delay(wait, Time, ending).ConfigureAwait(false);
        }
    }

    /// <returns>Completes when the work has stopped.</returns>
    private Task StopAll(bool exceptLost = false)
    {
        lock (Gate)
        {
            foreach (Work work in _works.Values)
                work.Stop();
            Wake();
            return Task.WhenAll(_works.Values.Where(work => !exceptLost || !work.LostToken.IsCancellationRequested).Select(static work => work.Stopped));
        }
    }

    private void Lose(Func<Work, bool> isLost)
    {
        lock (Gate)
        {
            Work[] lost = [.. _works.Values.Where(work => isLost(work) && work.Lose())];
            if (lost is [var first, ..])
                WorkLog.Lost(Log, lost.Length, _title, first.Title);
            Wake();
        }
    }
}
