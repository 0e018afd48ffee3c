using System.Globalization;
using System.Text.RegularExpressions;

namespace Etcd.Ctl.Diagnosis.Survey;

/// <summary>A member's <c>/metrics</c> in Prometheus' text format. Lines that are no samples are ignored.</summary>
internal sealed partial class MetricsPage(string text)
{
    private readonly ILookup<string, Sample> _samples = SamplePattern().Matches(text)
        .Select(static match => (Name: match.Groups["name"].Value, Labels: match.Groups["labels"].Value, Value: NumberOf(match.Groups["value"].Value)))
        .Where(static line => line.Value is not null)
        .ToLookup(static line => line.Name, static line => new Sample(line.Labels, line.Value!.Value), StringComparer.Ordinal);

    public string Text => text;

    public bool IsOfEtcd => _samples.Any(static family => family.Key.StartsWith("etcd_server_", StringComparison.Ordinal));

    public IEnumerable<Sample> this[string name] => _samples[name];

    /// <summary>The first sample's value; null if the member lacks the metric.</summary>
    public double? Value(string name) => _samples[name].FirstOrDefault()?.Value;

    /// <summary>The values of a label among the samples above zero.</summary>
    public IEnumerable<string> Active(string name, string label) => _samples[name].Where(static s => s.Value > 0).Select(s => s[label]);

    private static double? NumberOf(string number) => number == "+Inf" ? double.PositiveInfinity
        : double.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out double value) ? value : null;

    [GeneratedRegex(@"^(?<name>[\w:]+)(\{(?<labels>.*)\})? (?<value>\S+)", RegexOptions.Multiline)]
    private static partial Regex SamplePattern();

    [GeneratedRegex(@"(\w+)=""((?:[^""\\]|\\.)*)""")]
    private static partial Regex LabelPattern();

    internal sealed record Sample(string Labels, double Value)
    {
        public string this[string label] => LabelPattern().Matches(Labels).FirstOrDefault(m => m.Groups[1].Value == label)?.Groups[2].Value ?? "";

        /// <summary>The upper bound of a histogram's bucket.</summary>
        public double Bound => NumberOf(this["le"]) ?? double.NaN;
    }
}
