namespace Etcd.Configuration.Management;

/// <summary>The settings of a file, with what their names and values cannot express.</summary>
internal sealed class FileSettings(IEnumerable<KeyValuePair<string, string?>> settings)
    : Dictionary<string, string?>(settings, StringComparer.OrdinalIgnoreCase)
{
    /// <summary>The sections that the file writes as lists; null if its format has no syntax for them.</summary>
    public IReadOnlyCollection<string>? Lists { get; init; }

    /// <summary>What the file may mean differently than it is read. They contain no values.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];
}
