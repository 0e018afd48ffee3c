using Etcd.Configuration.Reloading;

namespace Etcd.Configuration.Validation;

/// <summary>The ways in which an application gets a setting. They differ in how long it keeps the value.</summary>
internal enum ReaderKind
{
    /// <summary>Code that runs before the host is built, or in an application without one.</summary>
    Building,

    /// <summary>Code that runs until the host has started.</summary>
    Starting,

    /// <summary>A change listener, outside options.</summary>
    Listener,

    /// <summary>Code that copies or dumps a section. The provider cannot tell which.</summary>
    Enumerator,

    /// <summary>Any other code outside options.</summary>
    Direct,

    /// <summary>Options that live only for one scope or one use, such as <c>IOptionsSnapshot</c>.</summary>
    Snapshot,

    /// <summary>An instance in a monitor's cache.</summary>
    Monitor,

    /// <summary>The instance of <c>IOptions</c>.</summary>
    Options,

    /// <summary>Options whose holder the stack does not show: the application itself, or a cache without stack trace data.</summary>
    Factory,
}

/// <summary>
/// A reader of settings. Each cached options instance is a separate reader. Readers of any other kind cannot be told apart, so
/// each kind has one shared instance.
/// </summary>
internal sealed class SettingReader(ReaderKind kind, Type? options = null)
{
    private static readonly SettingReader[] ByKind = [.. Enum.GetValues<ReaderKind>().Select(static kind => new SettingReader(kind))];

    public ReaderKind Kind => kind;

    public Type? Options => options;

    /// <summary>The <see cref="SettingsVersion"/> at which its options were last created.</summary>
    public long CreatedAt { get; set; }

    public static SettingReader Of(ReaderKind kind) => ByKind[(int)kind];
}
