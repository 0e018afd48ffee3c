using System.Diagnostics.Metrics;
using Etcd.Server.Primitives;

namespace Etcd.Server.Api.Metrics;

/// <summary>
/// Publishes a member's metrics to OpenTelemetry, as instruments of the meter <see cref="MeterName"/>. The instruments read the same
/// counters as /metrics, on collection. Only histograms must record each value, and they do so only while there is a listener.
/// </summary>
internal sealed class MemberMeter : IDisposable
{
    public const string MeterName = "Etcd.Server";

    // From 0.1 ms to 6.5 s, each twice the one before: a read from memory, and a request that waits for an election.
    private static readonly InstrumentAdvice<double> Buckets =
        new() { HistogramBucketBoundaries = [.. Enumerable.Range(0, 17).Select(static i => Math.Round(0.0001 * (1 << i), 4))] };

    private readonly Meter _meter;

    /// <summary>Creates the instruments.</summary>
    /// <param name="self">This member, a tag on every instrument.</param>
    /// <param name="figures">Its metrics; those without a name in OpenTelemetry are ignored.</param>
    /// <param name="grpc">The calls to measure.</param>
    public MemberMeter(MemberId self, IEnumerable<Metric> figures, GrpcMetrics grpc)
    {
        _meter = new Meter(new MeterOptions(MeterName) { Tags = [new("etcd.member.id", self.ToString())] });
        foreach (Metric metric in figures.Where(static f => f.Instrument is not null))
            Add(metric);

        grpc.CallDurations = _meter.CreateHistogram(
            "rpc.server.call.duration", "s", "Duration of clients' calls, by method and result.", tags: null, Buckets);
    }

    /// <inheritdoc/>
    public void Dispose() => _meter.Dispose();

    private void Add(Metric metric)
    {
        string name = metric.Instrument!;
        bool isFraction = metric.Unit == "1";
        switch (metric.Type)
        {
            case MetricKind.Histogram:
                Histogram<double> histogram = _meter.CreateHistogram(name, metric.Unit, metric.Help, tags: null, Buckets);
                Connect(metric, histogram);
                metric.WhenAdded?.Invoke(() => Connect(metric, histogram));
                break;
            case MetricKind.Counter:
                _meter.CreateObservableCounter(name, () => Whole(metric), metric.Unit, metric.Help);
                break;
            case MetricKind.Gauge when isFraction:
                _meter.CreateObservableGauge(name, () => metric.Samples.Select(static s => new Measurement<double>(s.Value, Tags(s))), metric.Unit, metric.Help);
                break;
            default:
                _meter.CreateObservableGauge(name, () => Whole(metric), metric.Unit, metric.Help);
                break;
        }
    }

    private static void Connect(Metric metric, Histogram<double> histogram)
    {
        foreach (Sample sample in metric.Samples)
            sample.Histogram!.CopyTo(histogram, Tags(sample));
    }

    private static IEnumerable<Measurement<long>> Whole(Metric metric) =>
        metric.Samples.Select(static s => new Measurement<long>((long)s.Value, Tags(s)));

    private static KeyValuePair<string, object?>[] Tags(in Sample sample) =>
        [.. sample.Labels.Where(static l => l.Name != "version").Select(static l => KeyValuePair.Create(Tag(l.Name), (object?)l.Value))];

    /// <summary>Converts a label name to a tag name. Some labels keep their name, because they are already published under it.</summary>
    private static string Tag(string label) => label switch
    {
        "type" or "op" => "etcd.operation",
        "success" => "etcd.success",
        "To" => "etcd.peer.id",
        _ => label,
    };
}
