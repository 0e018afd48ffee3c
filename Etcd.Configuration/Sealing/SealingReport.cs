using System.Text.Json.Serialization;
using Etcd.Configuration.Mapping;

namespace Etcd.Configuration.Sealing;

/// <summary>How a provider reads a layer. The format is a text, so that a later release can add one.</summary>
internal sealed record LayerMapping(string Layer, string Format, string? Section);

/// <summary>The part of a status report that tells which sealed values a provider can open.</summary>
/// <param name="Keys">The IDs of its private keys.</param>
/// <param name="Used">The IDs of the keys that its settings and its candidate need.</param>
/// <param name="Mapping">Its selections; empty if all are plain text without a section, and null if the application's code names the settings.</param>
/// <param name="Lost">The IDs of the keys whose file has become unusable. They work until a restart.</param>
internal sealed record SealingReport(
    string[] Keys, string[] Used, LayerMapping?[]? Mapping, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string[]? Lost = null)
{
    public static LayerMapping[]? MappingOf(EtcdConfigurationSource source) =>
        source is not { MapName: null, KeyDelimiter: "/" } || source.SelectKeys().Any(static s => s.HasParser) ? null
        : source.Selections.All(static s => s is { Format: EtcdValueFormat.Raw, Section: null }) ? []
        : [.. source.Selections.Select(static s => new LayerMapping(new SelectedKeys(s, "/").Layer, $"{s.Format}", s.Section))];

    /// <summary>Rebuilds an instance's selections. If it does not tell a format, each key's extension decides.</summary>
    public static SelectedKeys[] SelectionsOf(EtcdInstanceReport report)
    {
        IEnumerable<LayerMapping> layers = report.Sealing?.Mapping is [_, ..] mapping
            ? mapping.OfType<LayerMapping>().Where(m => report.Layers.Contains(m.Layer))
            : report.Layers.Select(layer => new LayerMapping(layer, report.Sealing?.Mapping is null ? "" : nameof(EtcdValueFormat.Raw), null));
        var source = new EtcdConfigurationSource();
        foreach ((string layer, string name, string? section) in layers)
        {
            EtcdValueFormat format = Enum.TryParse(name, out EtcdValueFormat known) ? known : EtcdValueFormat.ByExtension;
            _ = layer is "" or [.., '/'] ? source.AddPrefix(layer, format, section) : source.AddKey(layer, format, section);
        }

        return source.SelectKeys();
    }
}
