using Etcd.Configuration;

namespace Etcd.Browser.Settings;

/// <summary>The effects of the latest change's keys, and of all keys that an instance reports as not in effect.</summary>
public sealed class KeyEffects(IEnumerable<EtcdKeyEffect> effects)
{
    private readonly ILookup<string, EtcdKeyEffect> _byKey = effects.ToLookup(static effect => effect.Key);

    public static KeyEffects None { get; } = new([]);

    public IEnumerable<EtcdKeyEffect> Of(IEnumerable<EtcdSettingChange> changes) => changes.SelectMany(change => _byKey[change.Key]);

    /// <summary>The effects that a table points out. In a shared layer, it is normal that only some services read a setting.</summary>
    public IEnumerable<EtcdKeyEffect> ProblemsOf(EtcdEffectiveSetting setting)
    {
        IEnumerable<EtcdKeyEffect> all = _byKey[setting.Item.Key.ToString()];
        bool isRead = all.Any(static effect => effect.Effect is EtcdSettingEffect.InEffect or EtcdSettingEffect.NeedsRestart);
        return
            from effect in all
            where effect.Effect is EtcdSettingEffect.Overridden or EtcdSettingEffect.NeedsRestart || (effect.Effect == EtcdSettingEffect.NotRead && !isRead)
            // An application may mount the layer in a section.
            where effect.Setting is null || $":{effect.Setting}".EndsWith($":{setting.Name}", StringComparison.OrdinalIgnoreCase)
            select effect;
    }
}
