namespace Etcd.Configuration.Sealing;

/// <summary>The part of a status report that tells which sealed values a provider can open.</summary>
/// <param name="Keys">The IDs of its private keys.</param>
/// <param name="Used">The IDs of the keys that its settings and its candidate need.</param>
/// <param name="Mapping">For each layer <c>FORMAT:SECTION</c>; null if the application's code names the settings.</param>
internal sealed record SealingReport(string[] Keys, string[] Used, string[]? Mapping)
{
    public static string[]? MappingOf(EtcdConfigurationSource source) =>
        source is { MapName: null, KeyDelimiter: "/" } && source.Selections.All(static s => s is { Parser: null, AsyncParser: null })
            ? [.. source.Selections.Select(static s => $"{s.Format}:{s.Section}")]
            : null;

    /// <summary>Rebuilds an instance's selections. Without a mapping, each key's extension decides.</summary>
    public static EtcdConfigurationSource SourceOf(EtcdInstanceReport report)
    {
        var source = new EtcdConfigurationSource();
        foreach ((int index, string layer) in report.Layers.Index())
        {
            (EtcdValueFormat format, string? section) =
                report.Sealing?.Mapping?.ElementAtOrDefault(index)?.Split(':', 2) is [var name, var rest] && Enum.TryParse(name, out EtcdValueFormat known)
                    ? (known, rest.Length == 0 ? null : rest)
                    : (EtcdValueFormat.ByExtension, null);
            _ = layer is "" or [.., '/'] ? source.AddPrefix(layer, format, section) : source.AddKey(layer, format, section);
        }

        return source;
    }
}
