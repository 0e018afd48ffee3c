using System.Globalization;
using System.Text.RegularExpressions;

namespace Etcd.Configuration.Management;

/// <summary>
/// Classifies a value whose real name is in a sibling setting, its label: <c>{ "RequestHeader": "X-Api-Key", "Set": "..."
/// }</c>, or the argument after <c>--password</c>. If the label is unknown, as for a single key or a label in another layer,
/// the value may be a secret.
/// </summary>
internal static partial class SecretLabels
{
    private const RegexOptions AnyCase = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture;

    private static readonly string[] Labels =
    [
        "Name", "Key", "Variable", "Header", "HeaderName", "Header_Name", "RequestHeader", "ResponseHeader", "ResponseTrailer",
        "Parameter", "ParameterName", "ParameterKey", "QueryValueParameter",
    ];

    [GeneratedRegex(@"(?<=:)((?<field>set|append|(header_?|parameter)?values?)(:[0-9]+)?|(?<=(args|arguments|command):)(?<index>[1-9][0-9]{0,3}))\z", AnyCase)]
    private static partial Regex Labeled { get; }

    [GeneratedRegex("transform|header", AnyCase)]
    private static partial Regex Header { get; }

    [GeneratedRegex(@"\A(true|false|[0-9]{0,3}(\.[0-9]{1,3})?|--[a-z-]+)\z", AnyCase)]
    private static partial Regex Trivial { get; }

    /// <summary>Whether a setting's label names a secret; null if the setting needs no label, or if the label is missing.</summary>
    /// <param name="name">The setting's name.</param>
    /// <param name="valuesOf">The values of another setting, such as the old and the new one.</param>
    public static bool? Judge(string name, Func<string, IEnumerable<string?>> valuesOf)
    {
        if (Labeled.Match(name) is not { Success: true } match)
            return null;

        string[] siblings = match.Groups["field"].Success ? Labels : [$"{int.Parse(match.Groups["index"].Value, CultureInfo.InvariantCulture) - 1}"];
        string[] labels = [.. siblings.SelectMany(sibling => valuesOf(name[..match.Index] + sibling)).OfType<string>()];
        return labels.Length == 0 ? null : labels.Any(static label => SecretNames.Matches(label, null));
    }

    /// <summary>Gives each effective setting, and those that it overrides, the verdict of its labels in all layers.</summary>
    public static EtcdEffectiveSetting[] Judge(IReadOnlyList<EtcdEffectiveSetting> settings)
    {
        ILookup<string, string?> values = settings.SelectMany(Chain).ToLookup(static s => s.Name, static s => s.Value, StringComparer.OrdinalIgnoreCase);
        return [.. settings.Select(setting => Judge(setting.Name, name => values[name]) is { } verdict ? With(setting, verdict) : setting)];

        static IEnumerable<EtcdEffectiveSetting> Chain(EtcdEffectiveSetting? setting) => setting is null ? [] : Chain(setting.Overrides).Append(setting);

        static EtcdEffectiveSetting With(EtcdEffectiveSetting setting, bool verdict) =>
            setting with { IsLabeledSecret = verdict, Overrides = setting.Overrides is { } lower ? With(lower, verdict) : null };
    }

    /// <summary>Gives each change of a folder the verdict of its labels before and after.</summary>
    public static EtcdSettingChange[] Judge(FolderSnapshot before, IReadOnlyList<EtcdSettingChange> changes)
    {
        ILookup<string, string?> after = changes.ToLookup(c => before.NameOf(c.Key), static c => c.NewValue, StringComparer.OrdinalIgnoreCase);
        return [.. changes.Select(change => change with { IsLabeledSecret = Judge(before.NameOf(change.Key), ValuesOf) })];

        IEnumerable<string?> ValuesOf(string name) => after[name].Append(before.Settings.GetValueOrDefault(name));
    }

    /// <summary>Whether a value could be a secret, depending on a label that is unknown.</summary>
    public static bool MayBeSecret(string name, string value) =>
        Labeled.IsMatch(name.Replace('/', ':').Replace("__", ":", StringComparison.Ordinal)) && !Trivial.IsMatch(value);

    /// <summary>
    /// Whether a value is probably a secret although its label is unknown. A header's value is usually stored apart from its name
    /// for that reason.
    /// </summary>
    public static bool IsProbablySecret(string name, string value) => Header.IsMatch(name) && MayBeSecret(name, value);

    /// <summary>Whether the assignments in a text of any syntax have both the label of a secret and a value for it.</summary>
    public static bool AreIn((string Name, string Value)[] pairs) =>
        pairs.Any(static pair => Labels.Contains(pair.Name, StringComparer.OrdinalIgnoreCase) && SecretNames.Matches(pair.Value, null))
        && pairs.Any(static pair => MayBeSecret(":" + pair.Name, pair.Value.Trim()));
}
