namespace Etcd.Configuration.Management;

/// <summary>The settings of a file, with additional information that their names and values cannot express.</summary>
internal sealed class FileSettings(IEnumerable<KeyValuePair<string, string?>> settings)
    : Dictionary<string, string?>(settings, StringComparer.OrdinalIgnoreCase)
{
    /// <summary>The sections that the file writes as lists; null if its format has no syntax for them.</summary>
    public IReadOnlyCollection<string>? Lists { get; init; }

    /// <summary>If files were merged, the settings that come from those without list syntax.</summary>
    public HashSet<string> Flat { get; init; } = new(StringComparer.OrdinalIgnoreCase);

    public static FileSettings Copy(IReadOnlyDictionary<string, string?> settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        return settings is FileSettings file ? new(file) { Lists = file.Lists, Flat = file.Flat, Warnings = file.Warnings } : new(settings);
    }

    /// <summary>Whether a setting comes from a source without list syntax, where a part of a list or flag may be a patch.</summary>
    public static bool IsFlat(IReadOnlyDictionary<string, string?> settings, string name) =>
        settings is not FileSettings { Lists: not null } file || file.Flat.Contains(name);

    /// <summary>Warnings about parts of the file that may be read differently than their author meant. They contain no values.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];
}
