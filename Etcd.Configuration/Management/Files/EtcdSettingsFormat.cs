namespace Etcd.Configuration;

/// <summary>The format of a settings file.</summary>
public enum EtcdSettingsFormat
{
    /// <summary>JSON as in appsettings.json, with comments and trailing commas.</summary>
    Json,

    /// <summary>One YAML document, with anchors and merge keys.</summary>
    Yaml,

    /// <summary>A .env file: <c>NAME=value</c> lines with <c>__</c> between sections. Variables in values are not expanded.</summary>
    Env,
}
