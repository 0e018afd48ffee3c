namespace Etcd.Configuration;

/// <summary>
/// The effect of a key's stored value, or of its deletion, in a set of instances. A key has several effects if its instances
/// differ.
/// </summary>
public sealed class EtcdKeyEffect
{
    /// <summary>The full key.</summary>
    public required string Key { get; init; }

    /// <summary>The effect.</summary>
    public required EtcdSettingEffect Effect { get; init; }

    /// <summary>
    /// Depending on the effect: the key or source that overrides it, the nearest name that is read, what keeps the earlier value, or why the
    /// effect is unknown. Null if there is nothing to add. Never a value.
    /// </summary>
    public string? Detail { get; init; }

    /// <summary>For a document, the setting in it that is not in effect; otherwise null.</summary>
    public string? Setting { get; init; }

    /// <summary>The instances; empty if none reports this key.</summary>
    public IReadOnlyList<EtcdInstanceReport> Instances { get; init; } = [];

    /// <summary>The effect in words, such as <c>not read (did you mean Shop:Limit?)</c>.</summary>
    public string Description => (Setting is null ? "" : $"{Setting} is ") + Effect switch
    {
        EtcdSettingEffect.InEffect => "in effect",
        EtcdSettingEffect.Overridden => Detail is null ? "overridden" : $"overridden by {Detail}",
        EtcdSettingEffect.NotRead => Detail is null ? "not read" : $"not read (did you mean {Detail}?)",
        EtcdSettingEffect.NeedsRestart => Detail is null ? "waiting for a restart" : $"waiting for a restart ({Detail})",
        _ => Detail is null ? "unknown" : $"unknown ({Detail})",
    };
}
