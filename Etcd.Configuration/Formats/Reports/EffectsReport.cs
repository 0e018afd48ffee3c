using System.Text.Json.Serialization;

namespace Etcd.Configuration.Formats;

/// <summary>The effects in a provider's status report. To stay small, it lists only keys that are not in effect.</summary>
/// <param name="Keys">The keys that are not in effect.</param>
/// <param name="CompleteAfter">Stored keys with a mod revision up to this one may be missing from the list.</param>
/// <param name="OmitsDeletions">Whether deleted keys may be missing from the list.</param>
internal sealed record EffectsReport(IReadOnlyDictionary<string, EffectFinding> Keys, long CompleteAfter = 0, bool OmitsDeletions = false)
{
    /// <param name="key">A key that the provider selects.</param>
    /// <param name="modRevision">0 if it is deleted.</param>
    public EffectFinding Of(string key, long modRevision) => Keys.GetValueOrDefault(key)
        ?? ((modRevision == 0 ? OmitsDeletions : modRevision <= CompleteAfter) ? EffectFinding.Unknown("the instance's report is full") : EffectFinding.InEffect);
}

/// <summary>An effect with its <see cref="EtcdKeyEffect.Detail"/> and <see cref="EtcdKeyEffect.Setting"/>.</summary>
internal sealed record EffectFinding(
    EtcdSettingEffect Effect,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Detail = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Setting = null)
{
    public static EffectFinding InEffect { get; } = new(EtcdSettingEffect.InEffect);

    /// <summary>Orders findings by how much attention they need.</summary>
    [JsonIgnore]
    public int Severity => Effect switch
    {
        EtcdSettingEffect.InEffect => 0,
        EtcdSettingEffect.Overridden => 1,
        EtcdSettingEffect.NotRead => 3,
        EtcdSettingEffect.NeedsRestart => 4,
        _ => 2,
    };

    public static EffectFinding Unknown(string why) => new(EtcdSettingEffect.Unknown, why);

    /// <summary>
    /// Ranks effects for combining the providers of one process. A provider that has the value in effect never outweighs one that
    /// may not.
    /// </summary>
    public static int Precedence(EtcdSettingEffect effect) => effect switch
    {
        EtcdSettingEffect.NeedsRestart => 4,
        EtcdSettingEffect.InEffect => 2,
        EtcdSettingEffect.NotRead => 1,
        EtcdSettingEffect.Overridden => 0,
        _ => 3,
    };
}
