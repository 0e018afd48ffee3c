using Etcd.Configuration.Parsing;

namespace Etcd.Configuration.Management;

/// <summary>Sections of a configuration. A section contains its own value and all settings below it. Names ignore case.</summary>
internal sealed class SectionSet(IEnumerable<string> sections)
{
    private readonly HashSet<string> _sections = new(sections, StringComparer.OrdinalIgnoreCase);

    public bool Contains(string name) => OutermostOf(name) is not null;

    /// <summary>The outermost section that contains a setting; null if none does.</summary>
    public string? OutermostOf(string name) => SettingName.ParentsOf(name).Append(name).FirstOrDefault(_sections.Contains);
}
