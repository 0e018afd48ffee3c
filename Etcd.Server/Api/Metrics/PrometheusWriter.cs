using System.Text;
using Etcd.Server.Primitives;

namespace Etcd.Server.Api.Metrics;

/// <summary>
/// Prometheus' text format, version 0.0.4: families sorted by name, each with its help and type first. For one page; not thread-safe.
/// </summary>
internal sealed class PrometheusWriter
{
    public const string ContentType = "text/plain; version=0.0.4; charset=utf-8";

    private readonly SortedDictionary<string, StringBuilder> _families = new(StringComparer.Ordinal);
    private StringBuilder _current = new();
    private string _head = "";

    /// <summary>The names of all families, including those without samples, which the page omits.</summary>
    public IEnumerable<string> Families => _families.Keys;

    /// <summary>Writes a metric, if it has a Prometheus name.</summary>
    public void Write(Metric metric)
    {
        if (metric.Name is not { } name)
            return;

        Begin(name, metric.Help, metric.Type.ToString().ToLowerInvariant());
        foreach (Sample sample in metric.Samples)
        {
            if (sample.Histogram is { } histogram)
            {
                Write(name, histogram, sample.Labels);
            }
            else
            {
                Line(name, sample.Labels, null, sample.Value);
            }
        }
    }

    /// <summary>Writes a counter with one sample.</summary>
    public void Counter(string name, string help, double value) => Write(new Metric(MetricKind.Counter, name, help, () => [new(value)]));

    /// <summary>Writes a gauge with one sample.</summary>
    public void Gauge(string name, string help, double value) => Write(new Metric(MetricKind.Gauge, name, help, () => [new(value)]));

    public override string ToString()
    {
        var page = new StringBuilder();
        foreach (StringBuilder family in _families.Values)
            page.Append(family);

        return page.ToString();
    }

    private void Write(string name, DurationHistogram histogram, (string Name, string Value)[] labels)
    {
        // Read once, so that its parts are consistent.
        IReadOnlyList<long> counts = histogram.Counts;
        long below = 0;
        for (int i = 0; i < counts.Count; i++)
        {
            below += counts[i];
            Line(name + "_bucket", labels, i < histogram.Bounds.Count ? GoNumber.Format(histogram.Bounds[i]) : "+Inf", below);
        }

        Line(name + "_sum", labels, null, histogram.Sum);
        Line(name + "_count", labels, null, below);
    }

    private void Begin(string name, string help, string type)
    {
        _current = new StringBuilder();
        _families.Add(name, _current);
        // Written with the first sample, because the page omits families without samples.
        _head = $"# HELP {name} {help}\n# TYPE {name} {type}\n";
    }

    private void Line(string name, (string Name, string Value)[] labels, string? bound, double value)
    {
        _current.Append(_head).Append(name);
        _head = "";
        char before = '{';
        (string Name, string Value)[] sorted = [.. labels];
        Array.Sort(sorted, static (a, b) => string.CompareOrdinal(a.Name, b.Name));
        foreach ((string label, string text) in sorted)
            Label(ref before, label, text);

        if (bound is not null)
            Label(ref before, "le", bound);

        _current.Append(before == ',' ? "} " : " ").Append(GoNumber.Format(value)).Append('\n');
    }

    private void Label(ref char before, string name, string value)
    {
        _current.Append(before).Append(name).Append("=\"");
        foreach (char c in value)
        {
            _ = c switch
            {
                '\\' => _current.Append(@"\\"),
                '"' => _current.Append("\\\""),
                '\n' => _current.Append(@"\n"),
                _ => _current.Append(c),
            };
        }

        _current.Append('"');
        before = ',';
    }
}
