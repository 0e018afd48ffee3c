using Etcd.Client;
using Etcd.Configuration.Parsing;

namespace Etcd.Configuration.Mapping;

/// <summary>A selection prepared for the provider: its range, and the mapping of keys to names. Immutable.</summary>
internal sealed class SettingNameMapper(EtcdKeySelection selection, string delimiter)
{
    public EtcdRange Range { get; } = RangeOf(selection, Folder(selection, delimiter));

    public Func<EtcdKeyValue, IEnumerable<KeyValuePair<string, string?>>>? Parser => selection.Parser;

    public Func<EtcdKeyValue, CancellationToken, ValueTask<IEnumerable<KeyValuePair<string, string?>>>>? AsyncParser => selection.AsyncParser;

    public bool HasParser => Parser is not null || AsyncParser is not null;

    /// <summary>The single key, or the prefix including its final delimiter.</summary>
    public string Layer { get; } = Folder(selection, delimiter);

    /// <summary>Whether a key looks like a settings file, but is read as text or ends up in a section called appsettings.</summary>
    public bool Misreads(string key) => !HasParser && KeyExtension.FormatOf(key) != EtcdValueFormat.Raw
        && (FormatOf(key) == EtcdValueFormat.Raw
            ? !(selection.IsSingle && selection.Section is not null)
            : !selection.IsSingle && key.Split(delimiter)[^1].StartsWith("appsettings.", StringComparison.OrdinalIgnoreCase));

    /// <summary>The format of a key's value.</summary>
    public EtcdValueFormat FormatOf(string key) => selection.Format == EtcdValueFormat.ByExtension
        ? KeyExtension.FormatOf(key)
        : selection.Format;

    /// <summary>
    /// What the outermost value of a key's document may be. Below a prefix with one format for all, each key is a setting of its own, of any kind.
    /// A single key, or one with an extension, is a whole file of settings.
    /// </summary>
    public DocumentRoot AllowedRootOf(string key) => !selection.IsSingle && selection.Format != EtcdValueFormat.ByExtension
        ? DocumentRoot.Any
        : NameOf(key).Length == 0 ? DocumentRoot.Object : DocumentRoot.Collection;

    /// <summary>The name of the setting for a key, or the section of the settings in its document.</summary>
    public string NameOf(string key)
    {
        string relative = selection.IsSingle ? NameOfSingle(key) : key[Layer.Length..];
        if (selection.Format == EtcdValueFormat.ByExtension)
            relative = KeyExtension.Remove(relative);
        return SettingName.Join(selection.Section ?? "", KeyPath.ToName(relative, delimiter));
    }

    /// <summary>As <see cref="NameOf"/>, but without the application's section, which someone who seals a value cannot see.</summary>
    public string NameInLayer(string key) => new SettingNameMapper(selection with { Section = null }, delimiter).NameOf(key);

    /// <summary>Whether this range contains the other.</summary>
    public bool Covers(SettingNameMapper other) =>
        Range == other.Range || (!selection.IsSingle && other.Layer.StartsWith(Layer, StringComparison.Ordinal));

    private static EtcdRange RangeOf(EtcdKeySelection selection, string layer) =>
        selection.IsSingle ? EtcdRange.Single(layer) : EtcdRange.Prefix(layer);

    private static string Folder(EtcdKeySelection selection, string delimiter)
    {
        string name = selection.Name;
        bool isComplete = selection.IsSingle || name.Length == 0 || name.EndsWith(delimiter, StringComparison.Ordinal);
        return isComplete ? name : name + delimiter;
    }

    // A document names its settings itself, and a section replaces the name.
    private string NameOfSingle(string key)
    {
        bool isNamed = selection.Section is not null || HasParser || FormatOf(key) != EtcdValueFormat.Raw;
        return isNamed ? "" : key.Split(delimiter)[^1];
    }
}
