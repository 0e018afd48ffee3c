using System.Collections;
using System.Globalization;

namespace Etcd.Configuration.Parsing;

/// <summary>Collects the settings of one document. Each name may occur once.</summary>
/// <param name="allowed">What the outermost value may be.</param>
/// <param name="isFile">
/// Whether an empty property name adds a level, as in .NET's file providers. In the document of an etcd key, it does not.
/// </param>
internal sealed class DocumentSettings(DocumentRoot allowed, bool isFile) : IEnumerable<KeyValuePair<string, string?>>
{
    /// <summary>The maximum number of settings, more than any real configuration has. A short YAML document can expand to billions.</summary>
    public const int CountMax = 100_000;

    /// <summary>The maximum nesting depth of documents, the same as System.Text.Json's default.</summary>
    public const int DepthMax = 64;

    private readonly Dictionary<string, string?> _settings = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The names of the document's lists.</summary>
    public List<string> Lists { get; } = [];

    /// <summary>A description of each YAML tag whose meaning the settings lack. It contains no value.</summary>
    public List<string> IgnoredTags { get; } = [];

    public IEnumerator<KeyValuePair<string, string?>> GetEnumerator() => _settings.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>
    /// Checks the kind of the root value. An unexpected kind would silently remove all settings that the document had before.
    /// </summary>
    /// <param name="top">The kind of the root value.</param>
    /// <param name="found">A description of that kind, for the error message.</param>
    /// <exception cref="FormatException">That kind of root value is not allowed.</exception>
    public void RequireRoot(DocumentRoot top, string found)
    {
        if (top < allowed)
        {
            string expected = allowed == DocumentRoot.Object ? "an object" : "an object or a list";
            throw new FormatException($"it is {found}, but {expected} with settings is expected, or {{}} for none");
        }
    }

    /// <exception cref="FormatException">The name exists already, or there are too many settings.</exception>
    public void Add(string name, string? value)
    {
        if (_settings.Count == CountMax)
            throw new FormatException($"it has more than {CountMax} settings");
        if (!_settings.TryAdd(name, value))
            throw new FormatException($"it has '{name}' twice{(_settings.Keys.Contains(name, StringComparer.Ordinal) ? "" : " (names ignore case)")}");
    }

    /// <summary>The name of an object's property.</summary>
    /// <exception cref="FormatException">A top-level property of a file has no name.</exception>
    public string Property(string above, string name) => name.Length > 0 || !isFile ? SettingName.Join(above, name)
        : above.Length > 0 ? above + ":"
        : throw new FormatException("it has a top-level setting without a name");

    /// <summary>The name of a list element.</summary>
    public static string Element(string above, int index) => SettingName.Join(above, index.ToString(CultureInfo.InvariantCulture));
}
