using Etcd.Protocol.Hosting;
using Etcd.Protocol.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Etcd.Client.Hosting;

/// <summary>
/// Campaigns while the application runs, and runs the election's services while this instance leads. The services are told to stop before the
/// leadership can be lost, and the leadership is released only after they have stopped. So the services of two instances never run at the same time,
/// unless one exceeds its stop timeout or the leader's key is deleted, which gives no notice.
/// </summary>
internal sealed class LeaderElectionService(
    LeaderElectionState state, IServiceScopeFactory scopes, IEnumerable<LeaderServiceFactory> factories, TimeProvider time, ILogger log, IWorkObserver? observer)
    : BackgroundService
{
    private static readonly TimeSpan TimerPrecision = TimeSpan.FromMilliseconds(1);

    // Timers are limited to about 49 days, but a leadership may last for years.
    private static readonly TimeSpan LongestWait = TimeSpan.FromDays(1);

    private readonly CandidacyLog _candidacy = new(state.Name, log);

    private readonly string _title = $"the election '{state.Name}'";

    private EtcdLeaseId _lastLease;

    private EtcdLeaderElectionOptions Options => state.Options;

    public override Task StartAsync(CancellationToken cancellationToken) => time.Track(() => base.StartAsync(cancellationToken));

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        observer?.OnRunning(_title, 0);
        while (!stoppingToken.IsCancellationRequested && !state.ApplicationStopping.IsCancellationRequested)
        {
            if (await CampaignAsync(stoppingToken).ConfigureAwait(false))
                continue;
            await Task.Delay(Options.RetryDelay, time, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <returns>Whether there was no failure, so that the next campaign can start immediately.</returns>
    private async Task<bool> CampaignAsync(CancellationToken stopping)
    {
        try
        {
            await EndLastSessionAsync(stopping).ConfigureAwait(false);
            EtcdSession session = await state.Client.Leases.CreateSessionAsync(Options.TimeToLive, stopping).ConfigureAwait(false);
            _lastLease = session.LeaseId;
            await using (session.ConfigureAwait(false))
            {
                _candidacy.Succeeded();
                EtcdLeadership leadership = await new EtcdElection(session, state.Name)
                    .CampaignAsync(Options.Candidate, stopping).ConfigureAwait(false);
                await using (leadership.ConfigureAwait(false))
                    return await LeadAsync(session, leadership, stopping).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            return true;
        }
        catch (Exception e)
        {
            _candidacy.Failed(e, Options.RetryDelay);
            return false;
        }
    }

    // During an outage, a session cannot be ended. A cluster that comes back grants all leases their whole time to live again, so without this the next
    // leadership would wait for this instance's last one.
    private async Task EndLastSessionAsync(CancellationToken stopping)
    {
        if (_lastLease.IsNone)
            return;
        try
        {
            await state.Client.Leases.RevokeAsync(_lastLease, null, stopping).ConfigureAwait(false);
        }
        catch (EtcdException e) when (!e.IsTransient)
        {
            // It has ended or expired already. If it must not be revoked, it expires.
        }

        _lastLease = default;
    }

    /// <returns>Whether no service has failed.</returns>
    private async Task<bool> LeadAsync(EtcdSession session, EtcdLeadership leadership, CancellationToken stopping)
    {
        HostingLog.Leads(log, state.Name, leadership.FencingRevision);
        // Set before the services start: they may ask whether this instance leads.
        state.Leadership = leadership;
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(stopping, leadership.LostToken);
        using var term = new LeaderTerm(state, leadership, scopes.CreateAsyncScope(), time, log, ending.Token);
        var watching = Task.WhenAll(EndInTimeAsync(leadership, ending), RenewAsync(session, ending));
        observer?.OnRunning(_title, 1);
        try
        {
            bool succeeded = await term.RunAsync(factories).ConfigureAwait(false);
            observer?.OnResult(_title, succeeded);
            return succeeded;
        }
        finally
        {
            observer?.OnRunning(_title, -1);
            state.Leadership = null;
            Task cancelling = ending.CancelAsync();
            // Not on the cancelling thread, which has yet to tell the services.
            await Task.Run(term.StopAsync, CancellationToken.None).ConfigureAwait(false);
            await Task.WhenAll(cancelling, watching).ConfigureAwait(false);
            HostingLog.HasLed(log, state.Name);
        }
    }

    // A renewal may extend the time meanwhile, so check again after each wait.
    private async Task EndInTimeAsync(EtcdLeadership leadership, CancellationTokenSource ending)
    {
        while (!ending.IsCancellationRequested)
        {
            TimeSpan remaining = leadership.Remaining;
            TimeSpan left = remaining - Options.StopTimeout;
            if (left <= TimeSpan.Zero)
            {
                _candidacy.CutOff(remaining);
                await ending.CancelAsync().ConfigureAwait(false);
                return;
            }

            TimeSpan wait = left < LongestWait ? left + TimerPrecision : LongestWait;
            await Task.Delay(wait, time, ending.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task RenewAsync(EtcdSession session, CancellationTokenSource ending)
    {
        if (!await EagerRenewals.RunAsync(session, Options.TimeToLive, time, ending.Token).ConfigureAwait(false))
            await ending.CancelAsync().ConfigureAwait(false);
    }
}
