namespace Etcd.Configuration;

/// <summary>The format of a key's value.</summary>
public enum EtcdValueFormat
{
    /// <summary>UTF-8 text: the key is one setting.</summary>
    Raw,

    /// <summary>A JSON document: its properties become settings below the key, as in appsettings.json.</summary>
    Json,

    /// <summary>A YAML document: its entries become settings below the key.</summary>
    Yaml,

    /// <summary>
    /// Depends on the key's extension: .json is JSON, .yaml and .yml are YAML, anything else is text. The setting's name omits these extensions.
    /// </summary>
    ByExtension,
}
