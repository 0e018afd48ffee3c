using System.Text;
using Etcd.Configuration;

namespace Etcd.Browser.Settings;

internal static class Secrets
{
    /// <summary>Whether to mask a key's whole text. A document must not show a setting that the table masks.</summary>
    public static bool AreIn(string key, string? text)
    {
        try
        {
            return EtcdSecrets.LooksSecret(key, text) || (text is not null && EtcdSettingsFile.FormatOf(key) is { } format
                && EtcdSettingsFile.Parse(Encoding.UTF8.GetBytes(text), format).Any(static s => EtcdSecrets.LooksSecret(s.Key, s.Value)));
        }
        catch (EtcdConfigurationException)
        {
            // A malformed document may contain anything.
            return true;
        }
    }
}
