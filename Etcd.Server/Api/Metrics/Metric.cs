using Etcd.Server.Primitives;

namespace Etcd.Server.Api.Metrics;

/// <summary>A metric's type, as named in Prometheus' text format.</summary>
internal enum MetricKind
{
    Gauge,
    Counter,
    Histogram,
}

/// <summary>
/// The single definition of one metric of a member. <see cref="PrometheusWriter"/> writes it to /metrics, and <see cref="MemberMeter"/>
/// publishes it to OpenTelemetry. It keeps no state: its value is read from counters that exist anyway.
/// </summary>
/// <param name="type">Its type.</param>
/// <param name="name">Its name on /metrics; null if it is not exported there.</param>
/// <param name="help">Its help text.</param>
/// <param name="read">Reads its current samples. Thread-safe.</param>
internal sealed class Metric(MetricKind type, string? name, string help, Func<IEnumerable<Sample>> read)
{
    public MetricKind Type { get; } = type;

    public string? Name { get; } = name;

    public string Help { get; } = help;

    public IEnumerable<Sample> Samples => read();

    /// <summary>Its name in OpenTelemetry; null if it is not exported there.</summary>
    public string? Instrument { get; private set; }

    /// <summary>Its unit in OpenTelemetry (UCUM). Durations and shares are fractions; everything else is a whole number.</summary>
    public string Unit { get; private set; } = "";

    /// <summary>
    /// For a histogram whose samples are created on first use: registers a callback that runs after each new sample is created.
    /// </summary>
    public Action<Action>? WhenAdded { get; init; }

    /// <summary>Also exports the metric to OpenTelemetry, under this name and unit.</summary>
    public Metric As(string instrument, string unit)
    {
        Instrument = instrument;
        Unit = unit;
        return this;
    }
}

/// <summary>A value or a histogram, with its labels.</summary>
internal readonly struct Sample
{
    public Sample(double value, params (string Name, string Value)[] labels)
    {
        Value = value;
        Labels = labels;
    }

    public Sample(DurationHistogram histogram, params (string Name, string Value)[] labels)
    {
        Histogram = histogram;
        Labels = labels;
    }

    public double Value { get; }

    public DurationHistogram? Histogram { get; }

    public (string Name, string Value)[] Labels { get; }
}
