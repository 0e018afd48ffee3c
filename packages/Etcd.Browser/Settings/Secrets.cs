using System.Text;
using Etcd.Configuration;

namespace Etcd.Browser.Settings;

internal static class Secrets
{
    /// <summary>Whether to mask a setting, whose value may itself be a document.</summary>
    public static bool AreIn(EtcdEffectiveSetting setting) => AreIn(setting.Layer + setting.Name, setting.Value);

    /// <summary>Whether to mask a key's whole text. A document must not show a setting that the table masks.</summary>
    public static bool AreIn(string key, string? text) => text is not null && (EtcdSecrets.LooksSecret(key, text) || AreInDocument(key, text));

    private static bool AreInDocument(string key, string text)
    {
        // Feature flags, for example, hold JSON without an extension.
        EtcdSettingsFormat? format = EtcdSettingsFile.FormatOf(key);
        if (format is null && !text.AsSpan().TrimStart().StartsWith('{'))
            return false;

        string section = format is null ? key : Path.ChangeExtension(key, null);
        try
        {
            return EtcdSettingsFile.Parse(Encoding.UTF8.GetBytes(text), format ?? EtcdSettingsFormat.Json)
                .Any(setting => EtcdSecrets.LooksSecret($"{section}:{setting.Key}", setting.Value));
        }
        catch (EtcdConfigurationException)
        {
            // A malformed document may contain anything. Other text that starts with a brace is usually a template.
            return format is not null;
        }
    }
}
