using Etcd.Configuration;

namespace Etcd.Browser.Settings;

/// <summary>
/// The public keys with which users can seal values. They never come from the store, whose writers could replace them.
/// </summary>
internal static class PublicKeys
{
    public const string VariablePrefix = "ETCD_BROWSER_PUBLIC_KEY_";

    /// <summary>Reads the files again on each call, so that a key rotation needs no restart.</summary>
    /// <exception cref="EtcdConfigurationException">A key file is unusable.</exception>
    public static (string Name, EtcdSealingKey Key)[] Read(IEnumerable<string> files) =>
    [
        .. files.Select(static file => (Path.GetFileNameWithoutExtension(file), EtcdSealingKey.Read(file))),
        .. from string variable in Environment.GetEnvironmentVariables().Keys
           let pem = Environment.GetEnvironmentVariable(variable)
           where variable.StartsWith(VariablePrefix, StringComparison.Ordinal) && !string.IsNullOrEmpty(pem)
           orderby variable
           select (variable[VariablePrefix.Length..], EtcdSealingKey.Parse(pem)),
    ];
}
