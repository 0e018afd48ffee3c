using Microsoft.AspNetCore.Builder;

namespace Etcd.Configuration.Tests.Libraries;

/// <summary>An application as a user would write it, what its clients do, and changes to its settings.</summary>
internal sealed record LibraryCase(string Name)
{
    /// <summary>The stored settings, each as <c>Name=value</c>. <c>{backend}</c> is the address of the <see cref="Backend"/>.</summary>
    public required string[] Settings { get; init; }

    public Action<WebApplicationBuilder> Configure { get; init; } = static _ => { };

    public required Action<WebApplication> Map { get; init; }

    /// <summary>What a client does. The responses must depend on the settings alone, not on earlier visits.</summary>
    public required Func<Visit, Task> Observe { get; init; }

    public required Change[] Changes { get; init; }
}

internal enum ChangeKind
{
    /// <summary>A fresh instance serves its clients, and they notice the change.</summary>
    Good,

    /// <summary>A fresh instance does not start, or does not serve its clients.</summary>
    Refused,

    /// <summary>A typo in a name or a value, which the library may ignore or refuse.</summary>
    Misspelt,
}

/// <summary>Settings that are stored together, each as <c>Name=value</c>. A name alone is a deletion.</summary>
internal sealed record Change(ChangeKind Kind, string[] Settings)
{
    /// <summary>All its readers use monitors, snapshots or feature flags, so it must be reloaded.</summary>
    public bool IsLive { get; private init; }

    /// <summary>Its rollout must commit, because it is live, or a library reads it again after each change.</summary>
    public bool MustCommit { get; private init; }

    /// <summary>Why a check passes although a fresh instance refuses the change. The oracle asserts both.</summary>
    public BlindSpot? BlindSpot { get; private init; }

    /// <summary>Some code keeps a copy of the value while other code reads it again. No provider can see that.</summary>
    public bool IsCopied { get; private init; }

    public static Change Good(params string[] settings) => new(ChangeKind.Good, settings);

    public static Change Live(params string[] settings) => Followed(settings) with { IsLive = true };

    public static Change Followed(params string[] settings) => Good(settings) with { MustCommit = true };

    public static Change Refused(params string[] settings) => new(ChangeKind.Refused, settings);

    public static Change Misspelt(params string[] settings) => new(ChangeKind.Misspelt, settings);

    public Change PassesCheck(BlindSpot because) => this with { BlindSpot = because };

    public Change Copied() => this with { IsCopied = true };

    public override string ToString() => $"{Kind} {string.Join(' ', Settings)}";
}

/// <summary>Refusals that a check cannot observe, because it only runs the options' binding and validators.</summary>
internal enum BlindSpot
{
    ReadByStartupCode,
    ReadByChangeListener,
    RefusedWhenUsed,
}

/// <summary>How an application is hosted. Every case runs with each.</summary>
internal sealed record HostVariant(bool UsesAutofac)
{
    public static HostVariant[] All { get; } = [new(false), new(true)];

    public override string ToString() => UsesAutofac ? "Autofac" : "default container";
}
