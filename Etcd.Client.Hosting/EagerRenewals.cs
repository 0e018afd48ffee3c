using OpenTelemetry;

namespace Etcd.Client.Hosting;

/// <summary>
/// A session renews its lease after each third of the time to live, so an outage may begin when a third is already used up. These renewals leave
/// nearly all of it. Each of them also counts for the session.
/// </summary>
internal static class EagerRenewals
{
    // The lease is renewed this often in a time to live: once a second at the default.
    // The default 12 s then cover an 8 s outage, after 1 s since the last renewal, 1 s for clock drift and 2 s to stop the services.
    private const int Renewals = 12;

    // A renewal that takes longer than this part of the time to live is given up, so that the next one can go to another endpoint.
    private const int RenewalTimeoutPart = 6;

    // Timers are limited to about 49 days.
    private static readonly TimeSpan LongestWait = TimeSpan.FromDays(1);

    /// <returns>True once <paramref name="ending"/> has fired; false if the lease is gone.</returns>
    public static async Task<bool> RunAsync(EtcdSession session, TimeSpan timeToLive, TimeProvider time, CancellationToken ending)
    {
        TimeSpan interval = timeToLive / Renewals;
        while (true)
        {
            await Task.Delay(interval < LongestWait ? interval : LongestWait, time, ending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (ending.IsCancellationRequested)
                return true;
            if (!await TryRenewAsync(session, timeToLive, time, ending).ConfigureAwait(false))
                return false;
        }
    }

    /// <returns>False if the lease is gone.</returns>
    private static async Task<bool> TryRenewAsync(EtcdSession session, TimeSpan timeToLive, TimeProvider time, CancellationToken ending)
    {
        // One span per second would bury the application's own.
        using IDisposable quiet = SuppressInstrumentationScope.Begin();
        using var limit = new CancellationTokenSource(timeToLive / RenewalTimeoutPart, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, ending);
        try
        {
            EtcdLeaseKeeper keeper = await session.Client.Leases.KeepAliveAsync(session.LeaseId, either.Token).ConfigureAwait(false);
            await keeper.DisposeAsync().ConfigureAwait(false);
            return true;
        }
        catch (EtcdLeaseNotFoundException)
        {
            return false;
        }
        catch (Exception)
        {
            // The next renewal follows soon, and the caller stops its services before it is too late.
            return true;
        }
    }
}
