using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;
using Microsoft.Extensions.Logging;

namespace Etcd.Client;

/// <summary>
/// Sets and clears <see cref="Endpoint.IsHung"/>. An endpoint counts as hung if it has open calls but sends no bytes, not even
/// in response to a probe, while another endpoint does. So neither a slow call nor a client-side problem counts, and a client's
/// only endpoint is never hung. The detector counts ticks instead of time, because this process may be paused too. It runs only
/// while there is something to observe. Safe for concurrent use.
/// </summary>
internal sealed class HangDetector(EndpointPool pool, EtcdClientOptions options, ILogger log)
{
    private const int HangTicks = 6;
    private const int ProbeTicks = HangTicks / 2;

    private bool _isRunning;

    /// <summary>Call this after entering an endpoint or changing the pool.</summary>
    public void Wake()
    {
        if (Volatile.Read(ref _isRunning) || pool.Count == 1 || options.HangTimeout == Timeout.InfiniteTimeSpan)
            return;
        if (!Interlocked.Exchange(ref _isRunning, true))
            _ = Background.Run(RunAsync);
    }

    private async Task RunAsync()
    {
        ObservedEndpoint[] all = [];
        do
        {
            ObservedEndpoint[] known = all;
            all = [.. pool.All.Select(endpoint => Array.Find(known, one => one.Endpoint == endpoint) ?? new ObservedEndpoint(endpoint))];
            await Task.Delay(options.HangTimeout / HangTicks, options.TimeProvider.ForRetries).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            if (pool.IsDisposed)
                return;
            Tick(all);
        }
        while (all.Length > 1 && Array.Exists(all, one => one.Endpoint.HasCalls || one.SilentTicks != 0));

        Interlocked.Exchange(ref _isRunning, false);
        if (pool.All.Any(endpoint => endpoint.HasCalls))
            Wake();
    }

    private void Tick(ObservedEndpoint[] all)
    {
        // Possible only after the responsive endpoints were removed from the pool.
        bool areAllHung = Array.TrueForAll(all, one => one.Endpoint.IsHung);
        foreach (ObservedEndpoint one in all)
        {
            one.Tick();
            if (one.Endpoint.IsHung && (one.SilentTicks == 0 || areAllHung))
            {
                one.Endpoint.MarkResponsive();
                ClientLog.EndpointBack(log, one.Endpoint.Address.Text);
            }
        }

        bool hasAlternative = Array.Exists(all, one => one.TicksSinceBytes < ProbeTicks);
        bool needsAlternative = Array.Exists(all, one => one.SilentTicks > ProbeTicks && !one.Endpoint.IsHung);
        foreach (ObservedEndpoint one in all)
        {
            if (one.SilentTicks >= HangTicks && hasAlternative && !one.Endpoint.IsHung)
            {
                one.Endpoint.MarkHung();
                ClientLog.EndpointHung(log, one.Endpoint.Address.Text);
            }

            if (one.SilentTicks >= ProbeTicks || (needsAlternative && one.TicksSinceBytes != 0))
                one.Probe();
        }
    }

    /// <summary>The loop's view of one endpoint.</summary>
    private sealed class ObservedEndpoint(Endpoint endpoint)
    {
        private long _bytes = endpoint.ReceivedBytes;
        private long _ticksSinceProbe = ProbeTicks;
        private Task _probe = Task.CompletedTask;

        public Endpoint Endpoint { get; } = endpoint;

        public long TicksSinceBytes { get; private set; } = ProbeTicks;

        /// <summary>
        /// The ticks without received bytes since the endpoint had an open call. It keeps counting if that call is canceled.
        /// </summary>
        public long SilentTicks { get; private set; }

        public void Tick()
        {
            _ticksSinceProbe++;
            TicksSinceBytes++;
            long bytes = Endpoint.ReceivedBytes;
            if (bytes != _bytes)
                (_bytes, TicksSinceBytes, SilentTicks) = (bytes, 0, 0);
            else if (SilentTicks != 0 || Endpoint.HasCalls)
                SilentTicks++;
        }

        public void Probe()
        {
            if (_probe.IsCompleted && _ticksSinceProbe >= ProbeTicks)
                (_probe, _ticksSinceProbe) = (EndpointProbe.RespondsAsync(Endpoint), 0);
        }
    }
}
