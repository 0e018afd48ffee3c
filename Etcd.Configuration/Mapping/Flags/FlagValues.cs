using Etcd.Configuration.Parsing;

namespace Etcd.Configuration.Mapping;

/// <summary>Reads feature flags as people type them. Microsoft.FeatureManagement itself accepts only true and false.</summary>
internal static class FlagValues
{
    /// <summary>The section of the .NET schema, with flags by name.</summary>
    public const string DotnetSection = "FeatureManagement";

    /// <summary>The section of the Microsoft schema, a list of flags that each have an id.</summary>
    public const string MicrosoftSection = "feature_management:feature_flags";

    /// <summary>Whether a name is in a section of flags, or is one.</summary>
    public static bool IsFlag(string name) => IsWithin(DotnetSection, name) || IsWithin(MicrosoftSection, name);

    /// <summary>Whether a setting turns a flag on or off.</summary>
    public static bool IsSwitch(string name) => PathOf(name) switch
    {
        [_] => true,
        [_, string property] => property.Equals("enabled", StringComparison.OrdinalIgnoreCase),
        _ => false,
    };

    public static bool? ParseSwitch(string text) => text.Trim().Trim('"', '\'').ToUpperInvariant() switch
    {
        "TRUE" or "ON" or "YES" or "1" or "ENABLED" => true,
        "FALSE" or "OFF" or "NO" or "0" or "DISABLED" => false,
        _ => null,
    };

    /// <summary>Normalizes a switch and expands a flag that is a JSON object. Returns any other setting unchanged.</summary>
    /// <exception cref="FormatException">The flag is invalid.</exception>
    public static IEnumerable<KeyValuePair<string, string?>> Read(string name, string? value)
    {
        if (string.IsNullOrEmpty(value))
            return [new(name, value)];
        // The library would throw on every evaluation of the flag.
        if (PathOf(name.ToUpperInvariant()) is [_, "REQUIREMENTTYPE"] or [_, "CONDITIONS", "REQUIREMENT_TYPE"]
            && value.Trim().ToUpperInvariant() is not ("ANY" or "ALL" or "0" or "1"))
        {
            throw new FormatException($"'{name}' must be Any or All");
        }

        if (!IsSwitch(name) || bool.TryParse(value, out _))
            return [new(name, value)];
        if (ParseSwitch(value) is { } on)
            return [new(name, on.ToString())];
        return value.TrimStart().StartsWith('{')
            ? JsonValues.Read(value).SelectMany(s => Read(SettingName.Join(name, s.Key), s.Value))
            : throw new FormatException($"the feature flag '{name}' must be true, false, on, off, yes, no, 1, 0 or a JSON object");
    }

    private static bool IsWithin(string section, string name) =>
        name.StartsWith(section, StringComparison.OrdinalIgnoreCase) && (name.Length == section.Length || name[section.Length] == ':');

    private static string[]? PathOf(string name) =>
        (SettingName.Below(DotnetSection, name) ?? SettingName.Below(MicrosoftSection, name))?.Split(':');
}
