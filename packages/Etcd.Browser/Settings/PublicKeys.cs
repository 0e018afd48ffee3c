using Etcd.Configuration;

namespace Etcd.Browser.Settings;

/// <summary>The keys for which people can seal. They never come from the store, whose writers could replace them.</summary>
internal static class PublicKeys
{
    public const string VariablePrefix = "ETCD_BROWSER_PUBLIC_KEY_";

    /// <summary>Reads them anew, so that a rotation needs no restart.</summary>
    /// <exception cref="EtcdConfigurationException">One is unusable.</exception>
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
