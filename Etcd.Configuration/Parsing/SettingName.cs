namespace Etcd.Configuration.Parsing;

/// <summary>Names of settings: parts separated by ':'.</summary>
internal static class SettingName
{
    /// <summary>Joins two names; either may be empty.</summary>
    public static string Join(string above, string below) =>
        above.Length == 0 ? below : below.Length == 0 ? above : string.Concat(above, ":", below);

    /// <summary>The sections that contain a name, outermost first: "a" and "a:b" for "a:b:c".</summary>
    public static IEnumerable<string> ParentsOf(string name)
    {
        for (int end = name.IndexOf(':', StringComparison.Ordinal); end >= 0; end = name.IndexOf(':', end + 1))
            yield return name[..end];
    }

    /// <summary>Returns a name relative to a section; null if it is not inside the section.</summary>
    public static string? Below(string section, string name) =>
        name.Length > section.Length && name[section.Length] == ':' && name.StartsWith(section, StringComparison.OrdinalIgnoreCase)
            ? name[(section.Length + 1)..]
            : null;
}
