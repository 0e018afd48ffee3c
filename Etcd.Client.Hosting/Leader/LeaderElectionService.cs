using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpenTelemetry;

namespace Etcd.Client.Hosting;

/// <summary>
/// Campaigns while the application runs, and runs the election's services while this instance leads. The services are told to stop before the
/// leadership can be lost, and the leadership is released only after they have stopped. So the services of two instances never run at the same time,
/// unless one exceeds its stop timeout or the leader's key is deleted, which gives no notice.
/// </summary>
internal sealed class LeaderElectionService(
    LeaderElectionState state, IServiceScopeFactory scopes, IEnumerable<LeaderServiceFactory> factories, TimeProvider time, ILogger log)
    : BackgroundService
{
    private static readonly TimeSpan TimerPrecision = TimeSpan.FromMilliseconds(1);

    // Timers are limited to about 49 days, but a leadership may last for years.
    private static readonly TimeSpan LongestWait = TimeSpan.FromDays(1);

    // The leader renews its lease this often in a time to live: once a second at the default.
    // The default 12 s then cover an 8 s outage, after 1 s since the last renewal, 1 s for clock drift and 2 s to stop the services.
    private const int Renewals = 12;

    // A renewal that takes longer than this part of the time to live is given up, so that the next one can go to another endpoint.
    private const int RenewalTimeoutPart = 6;

    private readonly CandidacyLog _candidacy = new(state.Name, log);

    private EtcdLeaseId _lastLease;

    private EtcdLeaderElectionOptions Options => state.Options;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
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
        try
        {
            return await term.RunAsync(factories).ConfigureAwait(false);
        }
        finally
        {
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

    // The session renews its lease after each third of the time to live, so an outage may begin when a third is already used up. These renewals leave
    // nearly all of it. Each of them also counts for the session.
    private async Task RenewAsync(EtcdSession session, CancellationTokenSource ending)
    {
        TimeSpan interval = Options.TimeToLive / Renewals;
        while (true)
        {
            await Task.Delay(interval < LongestWait ? interval : LongestWait, time, ending.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (ending.IsCancellationRequested)
                return;
            if (!await TryRenewAsync(session, ending.Token).ConfigureAwait(false))
                await ending.CancelAsync().ConfigureAwait(false);
        }
    }

    /// <returns>False if the lease is gone.</returns>
    private async Task<bool> TryRenewAsync(EtcdSession session, CancellationToken ending)
    {
        // One span per second would bury the application's own.
        using IDisposable quiet = SuppressInstrumentationScope.Begin();
        using var limit = new CancellationTokenSource(Options.TimeToLive / RenewalTimeoutPart, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, ending);
        try
        {
            EtcdLeaseKeeper keeper = await state.Client.Leases.KeepAliveAsync(session.LeaseId, either.Token).ConfigureAwait(false);
            await keeper.DisposeAsync().ConfigureAwait(false);
            return true;
        }
        catch (EtcdLeaseNotFoundException)
        {
            return false;
        }
        catch (Exception)
        {
            // The next renewal follows soon, and EndInTimeAsync stops the services before it is too late.
            return true;
        }
    }
}
