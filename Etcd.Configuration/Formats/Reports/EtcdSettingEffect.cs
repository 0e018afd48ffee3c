using System.Text.Json.Serialization;

namespace Etcd.Configuration;

/// <summary>The effect of a stored value in an instance.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<EtcdSettingEffect>))]
public enum EtcdSettingEffect
{
    /// <summary>The instance cannot tell.</summary>
    Unknown,

    /// <summary>The application has read the value.</summary>
    InEffect,

    /// <summary>Another key or configuration source hides it.</summary>
    Overridden,

    /// <summary>The application has never read the setting.</summary>
    NotRead,

    /// <summary>The application has read the setting once, and keeps the earlier value.</summary>
    NeedsRestart,
}
