namespace Aspire.Hosting;

/// <summary>The people whose tokens have a claim. They share a user, which has no password.</summary>
public sealed class EtcdUserGroup
{
    /// <summary>The user's name: letters, digits and hyphens, converted to lowercase.</summary>
    public required string UserName { get; init; }

    /// <summary>The claim's name; "groups" by default.</summary>
    public string Claim { get; init; } = "groups";

    /// <summary>The value that the claim must have or list.</summary>
    public required string Value { get; init; }

    /// <summary>The prefixes that they may read.</summary>
    public IReadOnlyList<string> Read { get; init; } = [];

    /// <summary>The prefixes that they may also write.</summary>
    public IReadOnlyList<string> ReadWrite { get; init; } = [];

    /// <summary>Prefixes of settings, such as "config/", that they may edit and roll out.</summary>
    public IReadOnlyList<string> EditSettings { get; init; } = [];
}
