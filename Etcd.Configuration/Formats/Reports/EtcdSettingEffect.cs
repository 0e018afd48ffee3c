using System.Text.Json.Serialization;

namespace Etcd.Configuration;

/// <summary>A summary of the <see cref="EtcdSettingFact">facts</see> about a stored value in an instance.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<EtcdSettingEffect>))]
public enum EtcdSettingEffect
{
    /// <summary>There are no facts, or its readers have not read it since the change.</summary>
    Unknown,

    /// <summary>The process started with the value.</summary>
    InEffect,

    /// <summary>Another key or configuration source hides it.</summary>
    Overridden,

    /// <summary>The application has never read the setting.</summary>
    NotRead,

    /// <summary>All its readers are startup code, or options that still have an earlier value.</summary>
    NeedsRestart,

    /// <summary>All its readers have got the value since the change. Code may still have a copy of the earlier one.</summary>
    Reloaded,

    /// <summary>Its readers differ.</summary>
    Mixed,
}
