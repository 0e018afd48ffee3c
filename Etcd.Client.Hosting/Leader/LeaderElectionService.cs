using Microsoft.Extensions.DependencyInjection;

namespace Etcd.Client.Hosting;

/// <summary>
/// Campaigns while the application runs, and runs the election's services while this instance leads. The services are told to stop before the
/// leadership can be lost, and the leadership is released only after they have stopped. So the services of two instances never run at the same time,
/// unless one exceeds its stop timeout or the leader's key is deleted, which gives no notice.
/// </summary>
internal sealed partial class LeaderElectionService : SessionService, IEtcdLeaderElection
{
    private readonly LeaderServiceFactory[] _factories;
    private volatile EtcdLeadership? _leadership;
    private CancellationTokenSource? _term;
    private bool _wasRefused;

    /// <param name="key">The name as it was registered.</param>
    /// <param name="options">The validated options.</param>
    /// <param name="services">The application's services.</param>
    public LeaderElectionService(string key, EtcdLeaderElectionOptions options, IServiceProvider services)
        : base($"the election '{WorkNames.Expand(key, ServiceNames.Of(services))}'", options, services)
    {
        (Name, Options, _factories) =
            (ServiceNames.Expand(key, services), options, [.. services.GetKeyedServices<LeaderServiceFactory>(key).Distinct()]);
        _tag = new("etcd.election.name", Name);
        _failures = Meter.CreateCounter<long>("etcd.client.election.failures", "{failure}", "Failures of leader services.");
        Observe("leading", "Whether this instance leads.", () => IsLeader);
        Observe("failing", "Whether a leader service on this instance fails or does not stop.", () => DescribeHealth().Any());
    }

    public string Name { get; }

    public EtcdLeaderElectionOptions Options { get; }

    public bool IsLeader => Leadership is not null;

    public EtcdLeadership? Leadership => _leadership is { IsLost: false } held ? held : null;

    public ValueTask<EtcdKeyValue?> GetLeaderAsync(CancellationToken cancellationToken) =>
        EtcdElection.GetLeaderAsync(Client, Name, cancellationToken);

    public IAsyncEnumerable<EtcdKeyValue> ObserveAsync(CancellationToken cancellationToken) =>
        EtcdElection.ObserveAsync(Client, Name, cancellationToken);

    protected override async Task<bool> ParticipateAsync(EtcdSession session)
    {
        // Other users of the shared lease may have kept a session that cannot be renewed. Wait until it recovers or is lost.
        while (session.Remaining <= Options.StopTimeout && !session.IsLost)
            await Task.Delay(TickInterval, Time, ShuttingDown).ConfigureAwait(false);
        if (session.IsLost)
            return true;
        // Another user of the lease may have opened the session, so only a read proves that this election has recovered.
        if (IsFailing)
            await GetLeaderAsync(ShuttingDown).ConfigureAwait(false);
        if (ReportSuccess())
            HostingLog.TakesPartAgain(Log, Name);
        using var ending = new CancellationTokenSource();
        Task following = FollowMembersAsync(session.LeaseId, ending.Token);
        try
        {
            EtcdLeadership leadership = await new EtcdElection(session, Name).CampaignAsync(Options.Candidate, ShuttingDown).ConfigureAwait(false);
            await using (leadership.ConfigureAwait(false))
                return await LeadAsync(leadership).ConfigureAwait(false);
        }
        finally
        {
            await Task.WhenAll(ending.CancelAsync(), following).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // The startup may be waiting for a leader in ways that are invisible here, such as a task that a leader service completes. But
    // while another instance leads, campaigning early would only put this instance ahead of those that have finished starting.
    protected override async Task<bool> MayBlockStartupAsync(CancellationToken cancellation)
    {
        try
        {
            return await GetLeaderAsync(cancellation).ConfigureAwait(false) is null;
        }
        catch (Exception e)
        {
            // After a permanent error, campaign anyway, so that the campaign reports the error.
            return e is EtcdException { IsTransient: false };
        }
    }

    protected override bool Owns(EtcdKey key, EtcdLeaseId lease) => key == MemberKey(lease) || key == $"{Name}/{lease.Value:x}";

    protected override void OnCutOff(TimeSpan remaining)
    {
        lock (Gate)
        {
            if (_term is not { IsCancellationRequested: false })
                return;
            ReportCutOff();
            HostingLog.MayBeLost(Log, Name, TimeSpan.FromSeconds(Math.Round(remaining.TotalSeconds)));
            _ = _term.CancelAsync();
        }
    }

    protected override string LogFailure(Exception error, bool isOutage, bool isRepeat)
    {
        if (isRepeat)
            HostingLog.FailedAgain(Log, Name, error.Message);
        else if (isOutage)
            HostingLog.CutOff(Log, Name, error.Message);
        else
            HostingLog.CandidacyFailed(Log, Name, Options.RetryDelay, error);
        return error.Message;
    }

    // Without "lease-", the key would end in a bare lease ID, and the lock inspector would list it as a lock.
    private EtcdKey MemberKey(EtcdLeaseId lease) => $"{WorkMember.OfElection(Name)}lease-{lease}";

    /// <returns>True unless a service has failed.</returns>
    private async Task<bool> LeadAsync(EtcdLeadership leadership)
    {
        // The host stops its services one at a time, so a running job could delay this one's turn until the process is killed.
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(ShuttingDown, leadership.LostToken);
        lock (Gate)
        {
            if (leadership.Remaining <= Options.StopTimeout)
                return true;
            // Set before the services start: they may ask whether this instance leads.
            (_leadership, _term) = (leadership, ending);
        }

        HostingLog.Leads(Log, Name, leadership.FencingRevision);
        using var term = new LeaderTerm(this, leadership, Scopes.CreateAsyncScope(), ending.Token);
        long started = Time.GetTimestamp();
        _activeTerm = term;
        CountRunning(1);
        try
        {
            bool succeeded = await term.RunAsync(_factories).ConfigureAwait(false);
            if (term.Failure is { } failure)
                ReportServiceFailure(failure, Time.GetElapsedTime(started));
            CountResult(succeeded);
            return succeeded;
        }
        finally
        {
            CountRunning(-1);
            lock (Gate)
                (_leadership, _term) = (null, null);
            // Stop the term on the thread pool. This code may be running on the canceling thread, which has yet to notify the services.
            await Task.WhenAll(ending.CancelAsync(), Task.Run(term.StopAsync, CancellationToken.None)).ConfigureAwait(false);
            _activeTerm = null;
            HostingLog.HasLed(Log, Name);
        }
    }

    // Publishes this instance's service name and watches for name clashes. The name has its own key, because the candidate's value
    // belongs to the application. The election also works without that key.
    private async Task FollowMembersAsync(EtcdLeaseId lease, CancellationToken ending)
    {
        EtcdValue member = WorkJson.Write(WithServiceInfo(new WorkMember()), WorkJson.Default.WorkMember);
        string prefix = WorkMember.OfElection(Name);
        while (true)
        {
            try
            {
                await Client.Kv.PutAsync(MemberKey(lease), member, new() { Lease = lease }, ending).ConfigureAwait(false);
                await new WorkView(Gate, CheckNameClash).FollowAsync(Client, EtcdRange.Prefix(prefix), WaitAsync, ending).ConfigureAwait(false);
            }
            catch (EtcdException e) when (e.Code == Grpc.Core.StatusCode.PermissionDenied)
            {
                if (!_wasRefused)
                    HostingLog.CannotDetectClash(Log, Name, prefix);
                _wasRefused = true;
                return;
            }
            catch (EtcdException)
            {
                await WaitAsync(ending).ConfigureAwait(false);
            }
        }

        Task WaitAsync(CancellationToken cancellation) => Task.Delay(TickInterval, Time, cancellation);
    }
}
