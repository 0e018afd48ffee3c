using Etcd.Client;

namespace Etcd.Configuration;

/// <summary>A setting and the layer that it comes from; see <see cref="EtcdConfigurationSource.ExplainAsync"/>.</summary>
/// <param name="Name">The setting's name, such as <c>Shop:Price</c>.</param>
/// <param name="Value">The setting's value.</param>
/// <param name="Layer">The selected prefix or key, such as <c>config/common/</c>.</param>
/// <param name="Item">The key that holds the setting, alone or as part of a document.</param>
public sealed record EtcdEffectiveSetting(string Name, string? Value, string Layer, EtcdKeyValue Item)
{
    /// <summary>The same setting in the nearest lower layer that has it; null if there is none.</summary>
    public EtcdEffectiveSetting? Overrides { get; init; }

    /// <summary>Why the key cannot be parsed; null if it can. Providers reject such a revision; for a feature flag, only with validation.</summary>
    public string? Problem { get; init; }

    internal bool? IsLabeledSecret { get; init; }

    /// <summary>Returns the value for display, without secrets; see <see cref="EtcdSecrets"/>.</summary>
    public string? MaskValue() => EtcdSecrets.Mask(Layer + Name, Value, IsLabeledSecret);

    /// <summary>For a sealed value, its name within each layer that contains its key; otherwise null.</summary>
    internal string[]? SealedNames { get; init; }

    /// <summary>Returns the name and the layer. The value is omitted because it may be a secret.</summary>
    public override string ToString() => $"{Name} from '{Layer}'";
}
