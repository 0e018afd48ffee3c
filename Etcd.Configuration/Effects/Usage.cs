using System.Collections.Immutable;

namespace Etcd.Configuration.Effects;

internal enum HostPhase
{
    /// <summary>There is no host yet, and there may never be one.</summary>
    Building,
    Starting,
    Running,
}

/// <summary>A value that the application got; null if this provider had none.</summary>
internal sealed record Read(string? Value, HostPhase Phase);

/// <summary>How the application has used one name. Immutable. Each method returns the same instance if it has nothing new to record.</summary>
internal sealed record Usage
{
    public static Usage None { get; } = new();

    /// <summary>The latest read outside options.</summary>
    public Read? Direct { get; private init; }

    /// <summary>A direct read from before the host was built, unless a change listener has repeated it.</summary>
    public Read? Early { get; private init; }

    /// <summary>The latest read for a monitor or a snapshot.</summary>
    public Read? Bound { get; private init; }

    /// <summary>The value that each <c>IOptions</c> keeps.</summary>
    public ImmutableDictionary<Type, string?> Kept { get; private init; } = ImmutableDictionary<Type, string?>.Empty;

    /// <summary>Whether its section was copied or dumped. The provider cannot tell which.</summary>
    public bool IsEnumerated { get; init; }

    /// <summary>The provider's version when its children were last listed outside options; 0 for never.</summary>
    public long ListedAt { get; private init; }

    /// <summary>The same for a monitor or a snapshot.</summary>
    public long BoundAt { get; private init; }

    /// <summary>Whether it had no children when they were listed at startup, outside options; null if they were not.</summary>
    public bool? WasEmptyAtStartup { get; private init; }

    /// <summary>Whether its children were listed after startup, outside options.</summary>
    public bool IsListedLater { get; private init; }

    /// <summary>The <c>IOptions</c> that listed its children.</summary>
    public (Type Options, bool WasEmpty)? ListKeeper { get; private init; }

    public bool IsRead => Direct is not null || Bound is not null || !Kept.IsEmpty;

    public Usage AfterRead(string? value, HostPhase phase, OptionsBinding? binding, bool isListener)
    {
        if (binding?.Keeper is { } options)
            return Kept.TryGetValue(options, out string? kept) && kept == value ? this : this with { Kept = Kept.SetItem(options, value) };
        if (binding is not null)
            return Bound is not null && Bound.Value == value ? this : this with { Bound = new(value, phase) };
        if (Direct is not null && Direct.Value == value && Direct.Phase == phase && !(isListener && Early is not null))
            return this;
        var read = new Read(value, phase);
        return this with { Direct = read, Early = isListener ? null : phase == HostPhase.Building ? read : Early };
    }

    public Usage AfterListing(bool isEmpty, long version, HostPhase phase, OptionsBinding? binding) =>
        binding?.Keeper is { } options ? (ListKeeper == (options, isEmpty) ? this : this with { ListKeeper = (options, isEmpty) })
        : binding is not null ? (BoundAt == version ? this : this with { BoundAt = version })
        : phase == HostPhase.Running ? (ListedAt == version && IsListedLater ? this : this with { ListedAt = version, IsListedLater = true })
        : ListedAt == version && WasEmptyAtStartup == isEmpty ? this : this with { ListedAt = version, WasEmptyAtStartup = isEmpty };
}
