namespace Etcd.Configuration;

/// <summary>
/// What a set of instances has observed about a key's stored value, or about its deletion. A key has several effects if its
/// instances differ.
/// </summary>
public sealed class EtcdKeyEffect
{
    /// <summary>The full key.</summary>
    public required string Key { get; init; }

    /// <summary>The summary of the facts.</summary>
    public required EtcdSettingEffect Effect { get; init; }

    /// <summary>All facts that apply.</summary>
    public IReadOnlyList<EtcdSettingFact> Facts { get; init; } = [];

    /// <summary>The detail of the fact that needs the most attention.</summary>
    public string? Detail { get; init; }

    /// <summary>For a document, the setting that this fact is about; otherwise null.</summary>
    public string? Setting { get; init; }

    /// <summary>The instances; empty if none reports this key.</summary>
    public IReadOnlyList<EtcdInstanceReport> Instances { get; init; } = [];

    /// <summary>The facts in words, such as <c>not read (did you mean Shop:Limit?)</c>.</summary>
    public string Description =>
        (Effect == EtcdSettingEffect.Mixed ? "mixed: " : "") + string.Join("; ", Facts.DefaultIfEmpty(new(EtcdSettingFactKind.Unknown)));
}
