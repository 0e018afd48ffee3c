using Etcd.Configuration.Mapping;

namespace Etcd.Configuration.Reloading;

/// <summary>The options of a source that concern the core. Each has the meaning of the source's property of that name.</summary>
internal sealed record LoadOptions(
    IReadOnlyList<EtcdKeySelection> Selections, string KeyDelimiter, bool Optional, bool ReloadOnChange, TimeProvider TimeProvider, Func<string> User)
{
    public SettingNameMapper[] Keys { get; } = [.. Selections.Select(selection => new SettingNameMapper(selection, KeyDelimiter))];

    /// <summary>The prefixes and single keys, lowest precedence first.</summary>
    public IReadOnlyList<string> Layers => field ??= Array.ConvertAll(Keys, static keys => keys.Layer);

    /// <summary>The selected keys, for logs and metrics.</summary>
    public string Name { get; } = string.Join(",", Selections.Select(static selection => selection.Name));
}
