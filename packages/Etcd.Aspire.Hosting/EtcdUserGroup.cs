namespace Aspire.Hosting;

/// <summary>A group of people whose tokens have a given claim. They share one etcd user, which has no password.</summary>
public sealed class EtcdUserGroup
{
    /// <summary>The user's name: letters, digits and hyphens, converted to lowercase.</summary>
    public required string UserName { get; init; }

    /// <summary>The claim's name; "groups" by default.</summary>
    public string Claim { get; init; } = "groups";

    /// <summary>The value that the claim must have or list.</summary>
    public required string Value { get; init; }

    /// <summary>
    /// The services whose settings they may edit and roll out, and whose instances, locks and schedules they may see and operate. They also
    /// read the shared settings layers. A service is named as its settings layer is, such as "Orders".
    /// </summary>
    /// <remarks>
    /// The settings prefix, the environments and the lock prefixes are those of the service's <c>WithEtcdService</c>. If it may use all locks,
    /// or is not in this AppHost, its owners get the locks whose names begin with its own and a slash.
    /// </remarks>
    public IReadOnlyList<string> Owns { get; init; } = [];

    /// <summary>The services to which they have read-only access: they may read everything that an owner can.</summary>
    public IReadOnlyList<string> Views { get; init; } = [];

    /// <summary>The prefixes that they may read.</summary>
    public IReadOnlyList<string> Read { get; init; } = [];

    /// <summary>The prefixes that they may also write.</summary>
    public IReadOnlyList<string> ReadWrite { get; init; } = [];

    /// <summary>Prefixes of settings, such as "config/", that they may edit and roll out.</summary>
    public IReadOnlyList<string> EditSettings { get; init; } = [];
}
