using System.Diagnostics.CodeAnalysis;
using System.Text;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Management;

namespace Etcd.Configuration;

/// <summary>A heuristic that keeps secrets off screens and out of CI logs. It is not access control.</summary>
public static class EtcdSecrets
{
    /// <summary>The placeholder that replaces a secret.</summary>
    public const string Hidden = "(secret)";

    /// <summary>The placeholder that replaces a sealed value.</summary>
    public const string Sealed = "(sealed)";

    /// <summary>Whether a setting looks like a password, key or token, or like a connection string or document that contains one.</summary>
    /// <param name="name">The setting's name or key.</param>
    /// <param name="value">Its value; null to judge by the name alone.</param>
    public static bool LooksSecret(string name, string? value)
    {
        ArgumentNullException.ThrowIfNull(name);
        return value is null ? SecretNames.Matches(name, null) : Mask(name, value, isLabeledSecret: null) != value;
    }

    /// <summary>
    /// Names the settings that probably hold a secret in plaintext. Unlike <see cref="LooksSecret"/>, this leaves out doubtful cases, such as
    /// <c>RequestIdKey=X-Request-Id</c>.
    /// </summary>
    /// <param name="settings">The settings of one file, by their names.</param>
    public static IReadOnlyList<string> FindPlaintext(IReadOnlyDictionary<string, string?> settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        ILookup<string, string?> values = settings.ToLookup(static s => s.Key, static s => s.Value, StringComparer.OrdinalIgnoreCase);
        return
        [
            .. from setting in settings
               where IsInClear(new(setting.Key, null, setting.Value) { IsLabeledSecret = SecretLabels.Judge(setting.Key, label => values[label]) })
               select setting.Key,
        ];
    }

    /// <summary>The value without its secrets. Every preview, diff and page gets its text from here.</summary>
    /// <param name="name">The setting's name or key.</param>
    /// <param name="value">Its value.</param>
    /// <param name="isLabeledSecret">The verdict of <see cref="SecretLabels"/>; null if its siblings are unknown.</param>
    [return: NotNullIfNotNull(nameof(value))]
    internal static string? Mask(string name, string? value, bool? isLabeledSecret)
    {
        if (value is null or SettingText.PurgedOld or SettingText.PurgedNew || WholeList.IsMarker(value))
            return value;

        // The history's copy of a setting is as secret as the setting.
        name = name.EndsWith(HistoryKeys.ValueSuffix, StringComparison.Ordinal) ? name[..^HistoryKeys.ValueSuffix.Length] : name;
        string masked = MaskText(name, value, isLabeledSecret);
        return masked == value && IsInDocument(name, value) ? Hidden : masked;
    }

    /// <summary>Whether a change may store a secret in plaintext. Masking also hides a value whose label is unknown.</summary>
    internal static bool MayBeInClear(EtcdSettingChange change)
    {
        if (string.IsNullOrWhiteSpace(change.NewValue))
            return false;

        string clear = SecretValues.WithoutSealed(change.NewValue);
        string masked = Mask(change.Key, clear, IsLabeled(change));
        bool hasEmptyPassword = masked.Replace(Hidden, "", StringComparison.Ordinal) == clear;
        return masked != clear && !hasEmptyPassword;
    }

    /// <summary>Whether that is likely enough for a warning or a refusal. The vaguer the name, the more the value must show.</summary>
    internal static bool IsInClear(EtcdSettingChange change)
    {
        if (!MayBeInClear(change) || SecretValues.IsMeasure(change.NewValue!))
            return false;

        string value = SecretValues.WithoutSealed(change.NewValue!);
        if (IsLabeled(change) || SecretNames.IsUnambiguous(change.Key) || SecretValues.HasCredential(value))
            return true;

        return SecretNames.MatchesBeyondTopic(change.Key, value) ? !SecretValues.IsOrdinaryText(value) : SecretValues.MayHaveCredential(value);
    }

    private static bool IsLabeled(EtcdSettingChange change) =>
        change.IsLabeledSecret ?? SecretLabels.IsProbablySecret(change.Key, SecretValues.WithoutSealed(change.NewValue!));

    private static string MaskText(string name, string value, bool? isLabeledSecret)
    {
        if (EtcdSealingKey.IsSealed(value))
            return Sealed;
        if ((isLabeledSecret ?? SecretLabels.MayBeSecret(name, value)) && !bool.TryParse(value, out _))
            return Hidden;
        if (ConnectionStrings.Mask(value, Hidden) is { } parsed && !SecretNames.MatchesBeyondConnection(name, value))
            return parsed;
        return SecretNames.Matches(name, value) || SecretValues.AreIn(value) ? Hidden : value;
    }

    // A document must not show a setting that is masked on its own.
    private static bool IsInDocument(string key, string text)
    {
        // Feature flags, for example, hold JSON without an extension. The log level of System.Text.Json is no document.
        EtcdSettingsFormat? format = EtcdSettingsFile.FormatOf(key);
        if (format is null ? !text.AsSpan().TrimStart().StartsWith('{') : text.All(char.IsLetterOrDigit))
            return false;

        string section = format is null ? key : Path.ChangeExtension(key, null);
        try
        {
            IReadOnlyDictionary<string, string?> settings = EtcdSettingsFile.Parse(Encoding.UTF8.GetBytes(text), format ?? EtcdSettingsFormat.Json);
            return settings.Any(setting => setting.Value is { } value
                && MaskText($"{section}:{setting.Key}", value,
                    SecretLabels.Judge(setting.Key, label => [settings.GetValueOrDefault(label)])) != value);
        }
        catch (EtcdConfigurationException)
        {
            // A malformed document may contain anything. Other text that starts with a brace is usually a template.
            return format is not null;
        }
    }
}
