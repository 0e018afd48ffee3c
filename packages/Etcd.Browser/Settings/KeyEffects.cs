using Etcd.Browser.Settings.Flags;
using Etcd.Configuration;

namespace Etcd.Browser.Settings;

/// <summary>The effects of the latest change's keys, and of all keys that an instance reports on.</summary>
public sealed class KeyEffects(IEnumerable<EtcdKeyEffect> effects)
{
    private readonly ILookup<string, EtcdKeyEffect> _byKey = effects.ToLookup(static effect => effect.Key);

    public static KeyEffects None { get; } = new([]);

    /// <summary>The effects of one key's or one flag's change. A flag that is off works although nobody reads its filters.</summary>
    public IEnumerable<EtcdKeyEffect> Of(IEnumerable<EtcdSettingChange> changes)
    {
        EtcdKeyEffect[] all = [.. changes.SelectMany(change => _byKey[change.Key])];
        HashSet<(string, string)> readers =
        [
            .. from effect in all
               where effect.Effect is EtcdSettingEffect.InEffect or EtcdSettingEffect.Reloaded
               from r in effect.Instances
               select (r.Service, r.Instance),
        ];
        return all.Where(e => e.Effect != EtcdSettingEffect.NotRead || !e.Instances.All(r => readers.Contains((r.Service, r.Instance))));
    }

    /// <summary>A flag that is off counts as unread only if none of its settings is read.</summary>
    public IEnumerable<EtcdKeyEffect> ProblemsOf(StoredFlag flag)
    {
        bool hasIdleFilters = !flag.Definition.IsOn && !flag.Settings.All(setting => ProblemsOf(setting).Any());
        return flag.Settings.SelectMany(ProblemsOf).Where(effect => effect.Effect != EtcdSettingEffect.NotRead || !hasIdleFilters);
    }

    /// <summary>The effects that a table points out. In a shared layer, it is normal that only some services read a setting.</summary>
    public IEnumerable<EtcdKeyEffect> ProblemsOf(EtcdEffectiveSetting setting)
    {
        IEnumerable<EtcdKeyEffect> all = _byKey[setting.Item.Key.ToString()];
        bool isRead =
            all.Any(static effect => effect.Effect is not (EtcdSettingEffect.NotRead or EtcdSettingEffect.Overridden or EtcdSettingEffect.Unknown));
        return
            from effect in all
            where effect.Effect is EtcdSettingEffect.Overridden or EtcdSettingEffect.NeedsRestart or EtcdSettingEffect.Mixed
                || (effect.Effect == EtcdSettingEffect.NotRead && !isRead)
            // An application may mount the layer in a section.
            where effect.Setting is null || $":{effect.Setting}".EndsWith($":{setting.Name}", StringComparison.OrdinalIgnoreCase)
            select effect;
    }
}
