namespace Etcd.Configuration.Parsing;

/// <summary>Names of settings: parts separated by ':'.</summary>
internal static class SettingName
{
    /// <summary>Joins two names; either may be empty.</summary>
    public static string Join(string above, string below) =>
        above.Length == 0 ? below : below.Length == 0 ? above : string.Concat(above, ":", below);

    /// <summary>Returns a name relative to a section; null if it is not inside the section.</summary>
    public static string? Below(string section, string name) =>
        name.Length > section.Length && name[section.Length] == ':' && name.StartsWith(section, StringComparison.OrdinalIgnoreCase)
            ? name[(section.Length + 1)..]
            : null;
}
