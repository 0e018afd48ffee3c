using System.Diagnostics.Metrics;

namespace Etcd.Client.Hosting;

/// <summary>
/// Shows services that fail or do not stop in the health check and the metrics. A failure ends the term, so it is shown until the next attempt, on
/// any instance, has had time to fail too. A service that keeps failing soon after its start is therefore always shown by some instance.
/// </summary>
internal sealed partial class LeaderElectionService
{
    private readonly KeyValuePair<string, object?> _tag;
    private readonly Counter<long> _failures;
    private volatile LeaderTerm? _activeTerm;
    private volatile ServiceFailure? _serviceFailure;

    protected override IEnumerable<string> DescribeHealth()
    {
        if (_serviceFailure is { } failure && Time.GetElapsedTime(failure.Timestamp) < failure.ShownFor)
            yield return failure.Message;
        if (_activeTerm?.NotStopping is { } services)
            yield return $"Its services do not stop: {services}.";
    }

    private void ReportServiceFailure(string message, TimeSpan ranFor)
    {
        _serviceFailure = new(message, Time.GetTimestamp(), Options.RetryDelay + ServiceFailures.ShownFor(ranFor, Options.TimeToLive));
        _failures.Add(1, _tag);
    }

    private void Observe(string name, string description, Func<bool> read) =>
        Meter.CreateObservableGauge($"etcd.client.election.{name}", () => new Measurement<int>(read() ? 1 : 0, _tag), "{leader}", description);

    private sealed record ServiceFailure(string Message, long Timestamp, TimeSpan ShownFor);
}
