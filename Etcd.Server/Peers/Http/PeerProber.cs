using System.Text.Json;
using Etcd.Server.Diagnostics.ConnectionErrors;

namespace Etcd.Server.Peers.Http;

/// <summary>Probes another member at regular intervals, and warns the operator if it does not answer or its clock differs.</summary>
internal sealed class PeerProber(PeerContext context, PeerLink link)
{
    private const string RoundTripperName = "ROUND_TRIPPER_RAFT_MESSAGE";
    private const int AnswerBytesMax = 4096;

    // The weight of the newest round trip, as in TCP (RFC 6298).
    private const double Weight = 0.125;

    private static readonly TimeSpan HealthyReportInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan UnhealthyReportInterval = TimeSpan.FromSeconds(5);

    // A larger clock difference is logged: leases and certificates depend on clocks.
    private static readonly TimeSpan ClockDifferenceMax = TimeSpan.FromSeconds(1);

    // Only RunAsync uses the fields below. The round trip is smoothed, and null before the first successful probe.
    private TimeSpan? _roundTrip;

    // How far this member's clock is ahead of the other one's, according to the last probe.
    private TimeSpan _clockDifference;

    // The error of the last probe; null if it succeeded.
    private string? _error;

    /// <summary>Runs until stopped.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        long reported = context.Clock.GetTimestamp();
        TimeSpan reportInterval = UnhealthyReportInterval;
        while (!stopping.IsCancellationRequested)
        {
            await Task.Delay(context.Options.ProbeInterval, context.Clock, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (stopping.IsCancellationRequested)
                return;

            await ProbeAsync(stopping);

            if (context.Clock.GetElapsedTime(reported) >= reportInterval && !stopping.IsCancellationRequested)
            {
                reported = context.Clock.GetTimestamp();
                reportInterval = Report() ? HealthyReportInterval : UnhealthyReportInterval;
            }
        }
    }

    /// <summary>
    /// Identifies the process that responds at the member's URL now; null if there is no response, or it has no process header.
    /// </summary>
    public async Task<string?> AskProcessAsync(CancellationToken cancellation)
    {
        try
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            limit.CancelAfter(context.Options.DialTimeout);
            using HttpRequestMessage request = context.Http.NewRequest(HttpMethod.Get, link.Urls.Pick(), PeerPaths.Probing);
            request.Headers.TryAddWithoutValidation(PeerHeaders.Process, context.Http.Process);
            using HttpResponseMessage answer = await context.Http.Probes.SendAsync(request, limit.Token);
            return answer.Headers.TryGetValues(PeerHeaders.Process, out IEnumerable<string>? names) ? names.First() : null;
        }
        catch (Exception e) when (e is HttpRequestException or IOException
            or OperationCanceledException or FormatException or ObjectDisposedException)
        {
            return null;
        }
    }

    private async Task ProbeAsync(CancellationToken stopping)
    {
        string url = link.Urls.Pick();
        try
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            limit.CancelAfter(context.Options.DialTimeout + context.Options.StreamTimeout);
            using HttpRequestMessage request = context.Http.NewRequest(HttpMethod.Get, url, PeerPaths.Probing);
            long started = context.Clock.GetTimestamp();
            using HttpResponseMessage answer = await context.Http.Probes.SendAsync(request, limit.Token);
            byte[] body = await PeerResponseReader.ReadAsync(answer, AnswerBytesMax, limit.Token);
            TimeSpan roundTrip = context.Clock.GetElapsedTime(started);
            using var health = JsonDocument.Parse(body);
            if (!answer.IsSuccessStatusCode || !health.RootElement.GetProperty("OK").GetBoolean())
                throw new HttpRequestException("unhealthy");

            _clockDifference = context.Clock.GetUtcNow() - health.RootElement.GetProperty("Now").GetDateTimeOffset() - (roundTrip / 2);
            _roundTrip = _roundTrip is { } smoothed ? (smoothed * (1 - Weight)) + (roundTrip * Weight) : roundTrip;
            _error = null;
            link.ResetStuckStreams();
        }
        catch (Exception e) when (e is HttpRequestException or IOException or JsonException or OperationCanceledException
            or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            _error = ConnectionErrorText.OfRequest(e, url);
        }
    }

    /// <summary>Logs problems. Returns whether the member is healthy.</summary>
    private bool Report()
    {
        TimeSpan roundTrip = _roundTrip ?? TimeSpan.Zero;
        if (_error is not null)
            PeerLogMessages.Unhealthy(context.Log, RoundTripperName, link.Member.ToString(), roundTrip.ToString(), _error);

        if (_clockDifference.Duration() > ClockDifferenceMax)
            PeerLogMessages.ClockDrift(context.Log, RoundTripperName, link.Member.ToString(), _clockDifference.ToString(), roundTrip.ToString());

        link.Traffic.RoundTrip.Observe(roundTrip);
        return _error is null;
    }
}
