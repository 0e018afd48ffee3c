using System.Text.Json.Serialization;

namespace Etcd.Configuration;

/// <summary>Something that an instance has observed about a stored value. It says nothing about what code does with the value.</summary>
/// <param name="Kind">What was observed.</param>
/// <param name="Detail">As <see cref="EtcdSettingFactKind"/> describes for each kind; null if there is nothing to add. Never a value.</param>
/// <param name="Setting">For a document, the setting in it that the fact is about; otherwise null.</param>
public sealed record EtcdSettingFact(
    EtcdSettingFactKind Kind,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Detail = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Setting = null)
{
    /// <summary>The fact in words, such as <c>not read (did you mean Shop:Limit?)</c>.</summary>
    public override string ToString() => (Setting is null ? "" : $"{Setting}: ") + (Kind, Detail) switch
    {
        (EtcdSettingFactKind.StartedWith, _) => "in effect",
        (EtcdSettingFactKind.Rebuilt, _) => $"{Detail} was built since the change",
        (EtcdSettingFactKind.ReadAgain, _) => "read since the change",
        (EtcdSettingFactKind.OldValue, null) => "startup code read the old value",
        (EtcdSettingFactKind.OldValue, _) => $"{Detail} still has the old value",
        (EtcdSettingFactKind.NotReadAgain, null) => "not read directly since the change",
        (EtcdSettingFactKind.NotReadAgain, _) => $"{Detail} was not built since the change",
        (EtcdSettingFactKind.NotRead, null) => "not read",
        (EtcdSettingFactKind.NotRead, _) => $"not read (did you mean {Detail}?)",
        (EtcdSettingFactKind.Overridden, _) => Detail is null ? "overridden" : $"overridden by {Detail}",
        _ => Detail is null ? "unknown" : $"unknown ({Detail})",
    };
}

/// <summary>The kinds of <see cref="EtcdSettingFact"/>.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<EtcdSettingFactKind>))]
public enum EtcdSettingFactKind
{
    /// <summary>There are no facts. The detail says why.</summary>
    Unknown,

    /// <summary>The process started with this value, and nothing has read another one.</summary>
    StartedWith,

    /// <summary>The options in the detail were built with this value.</summary>
    Rebuilt,

    /// <summary>Code outside options has read this value, or has listed the section from which it was deleted.</summary>
    ReadAgain,

    /// <summary>The options in the detail still have another value. Without a detail, startup code has read another value.</summary>
    OldValue,

    /// <summary>The options in the detail, or else code outside options, read the setting before the change but not since.</summary>
    NotReadAgain,

    /// <summary>Nothing has asked for the setting. The detail is a similar name that is read.</summary>
    NotRead,

    /// <summary>The key or configuration source in the detail hides it.</summary>
    Overridden,
}
