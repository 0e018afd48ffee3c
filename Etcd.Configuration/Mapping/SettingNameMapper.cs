using Etcd.Client;
using Etcd.Configuration.Parsing;

namespace Etcd.Configuration.Mapping;

/// <summary>A selection prepared for the provider: its range, and the mapping of keys to names. Immutable.</summary>
internal sealed class SettingNameMapper
{
    private readonly EtcdKeySelection _selection;
    private readonly string _delimiter;
    private readonly string _prefix;

    public SettingNameMapper(EtcdKeySelection selection, string delimiter)
    {
        _selection = selection;
        _delimiter = delimiter;
        _prefix = Folder(selection, delimiter);
        Range = selection.IsSingle ? EtcdRange.Single(_prefix) : EtcdRange.Prefix(_prefix);
    }

    public EtcdRange Range { get; }

    public Func<EtcdKeyValue, IEnumerable<KeyValuePair<string, string?>>>? Parser => _selection.Parser;

    public Func<EtcdKeyValue, CancellationToken, ValueTask<IEnumerable<KeyValuePair<string, string?>>>>? AsyncParser => _selection.AsyncParser;

    public bool HasParser => Parser is not null || AsyncParser is not null;

    /// <summary>The single key, or the prefix including its final delimiter.</summary>
    public string Layer => _prefix;

    /// <summary>Whether a key looks like a settings file, but is read as text or ends up in a section called appsettings.</summary>
    public bool Misreads(string key) => !HasParser && KeyExtension.FormatOf(key) != EtcdValueFormat.Raw
        && (FormatOf(key) == EtcdValueFormat.Raw
            ? !(_selection.IsSingle && _selection.Section is not null)
            : !_selection.IsSingle && key.Split(_delimiter)[^1].StartsWith("appsettings.", StringComparison.OrdinalIgnoreCase));

    /// <summary>The format of a key's value.</summary>
    public EtcdValueFormat FormatOf(string key) => _selection.Format == EtcdValueFormat.ByExtension
        ? KeyExtension.FormatOf(key)
        : _selection.Format;

    /// <summary>
    /// What the outermost value of a key's document may be. Below a prefix with one format for all, each key is a setting of its own, of any kind.
    /// A single key, or one with an extension, is a whole file of settings.
    /// </summary>
    public DocumentRoot AllowedRootOf(string key) => !_selection.IsSingle && _selection.Format != EtcdValueFormat.ByExtension
        ? DocumentRoot.Any
        : NameOf(key).Length == 0 ? DocumentRoot.Object : DocumentRoot.Collection;

    /// <summary>The name of the setting for a key, or the section of the settings in its document.</summary>
    public string NameOf(string key)
    {
        string relative = _selection.IsSingle ? NameOfSingle(key) : key[_prefix.Length..];
        if (_selection.Format == EtcdValueFormat.ByExtension)
            relative = KeyExtension.Remove(relative);
        return SettingName.Join(_selection.Section ?? "", KeyPath.ToName(relative, _delimiter));
    }

    /// <summary>As <see cref="NameOf"/>, but without the application's section, which someone who seals a value cannot see.</summary>
    public string NameInLayer(string key) => new SettingNameMapper(_selection with { Section = null }, _delimiter).NameOf(key);

    /// <summary>Whether this range contains the other.</summary>
    public bool Covers(SettingNameMapper other) =>
        Range == other.Range || (!_selection.IsSingle && other._prefix.StartsWith(_prefix, StringComparison.Ordinal));

    private static string Folder(EtcdKeySelection selection, string delimiter)
    {
        string name = selection.Name;
        bool isComplete = selection.IsSingle || name.Length == 0 || name.EndsWith(delimiter, StringComparison.Ordinal);
        return isComplete ? name : name + delimiter;
    }

    // A document names its settings itself, and a section replaces the name.
    private string NameOfSingle(string key)
    {
        bool isNamed = _selection.Section is not null || HasParser || FormatOf(key) != EtcdValueFormat.Raw;
        return isNamed ? "" : key.Split(_delimiter)[^1];
    }
}
