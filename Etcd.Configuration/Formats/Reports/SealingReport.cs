using System.Text.Json.Serialization;

namespace Etcd.Configuration.Formats;

/// <summary>How a provider reads a layer. The format is a text, so that a later release can add one.</summary>
internal sealed record LayerMapping(string Layer, string Format, string? Section);

/// <summary>The part of a status report that tells which sealed values a provider can open.</summary>
/// <param name="Keys">The IDs of its private keys.</param>
/// <param name="Used">The IDs of the keys that its settings and its candidate need.</param>
/// <param name="Mapping">Its selections; empty if all are plain text without a section, and null if the application's code names the settings.</param>
/// <param name="Lost">The IDs of the keys whose file has become unusable. They work until a restart.</param>
/// <param name="Problem">Why its key file or its provider of keys fails.</param>
internal sealed record SealingReport(
    string[] Keys,
    string[] Used,
    LayerMapping?[]? Mapping,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string[]? Lost = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Problem = null);
