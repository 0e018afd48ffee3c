using Etcd.Configuration.Mapping;

namespace Etcd.Configuration.Management;

/// <summary>A setting in one of Microsoft.FeatureManagement's sections.</summary>
/// <param name="Root">What precedes that section, such as the folder of a layer: <c>config:orders:</c>.</param>
/// <param name="Flag">The section of the flag, relative to the prefix.</param>
/// <param name="Entry">The flag's name, or its index in the Microsoft schema's list.</param>
/// <param name="Path">The setting's name within the flag, in upper case; empty for the flag's own value.</param>
/// <param name="IsListed">Whether it is in the Microsoft schema's list.</param>
internal sealed record FlagPart(string Root, string Flag, string Entry, string[] Path, bool IsListed)
{
    /// <summary>Whether the library reads the setting. An application may keep other settings in the section.</summary>
    public bool IsKnown => Path is [] or
    [
        "ENABLEDFOR" or "REQUIREMENTTYPE" or "STATUS" or "ID" or "ENABLED" or "CONDITIONS" or "VARIANTS" or "ALLOCATION" or "TELEMETRY"
            or "DESCRIPTION" or "DISPLAY_NAME",
        ..
    ];

    /// <summary>Whether it is a filter's parameter, which means nothing without the rest of the flag.</summary>
    public bool IsParameter => Path is ["ENABLEDFOR", _, "PARAMETERS", ..] or ["CONDITIONS", "CLIENT_FILTERS", _, "PARAMETERS", ..];

    /// <summary>Whether the setting alone defines a flag: it is a switch, an ID, or the first filter.</summary>
    public bool IsDefining => Path is [] or ["ENABLED" or "ID" or "ENABLEDFOR"] or ["ENABLEDFOR", "0", "NAME"];

    public bool HasIndex => IsListed && Entry.All(char.IsAsciiDigit);

    /// <summary>Returns null for a setting outside those sections. The prefix counts, since it may end in one of them.</summary>
    public static FlagPart? Of(string prefix, string name)
    {
        string above = ":" + KeyPath.ToName(prefix);
        string full = above + name;
        foreach (string schema in (ReadOnlySpan<string>)[FlagValues.MicrosoftSection, FlagValues.DotnetSection])
        {
            int at = full.IndexOf($":{schema}:", StringComparison.OrdinalIgnoreCase);
            int start = at + schema.Length + 2;
            if (at < 0 || start < above.Length)
                continue;
            string[] parts = full[start..].Split(':');
            string[] path = [.. parts.Skip(1).Select(part => part.ToUpperInvariant())];
            return new(full[1..(at + 1)], full[above.Length..(start + parts[0].Length)], parts[0], path, schema == FlagValues.MicrosoftSection);
        }

        return null;
    }

    /// <summary>The id that the setting gives its flag, qualified by the root; null if it gives none.</summary>
    public string? IdOf(string? value) => IsListed && Path is ["ID"] ? Root + value : HasIndex ? null : Root + Entry;
}
