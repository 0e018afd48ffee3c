namespace Etcd.DistributedLock;

/// <summary>The names in <see cref="Etcd.Client.IEtcdLocks"/> that one of the library's names stands for.</summary>
/// <param name="Text">The name that every release uses.</param>
/// <param name="InService">
/// For a name that begins with <c>[service]/</c>, the one that a service's grant covers; otherwise null. The grant cannot cover <paramref name="Text"/>,
/// whose slash is hashed away.
/// </param>
internal sealed record LockName(string Text, string? InService)
{
    private const string ServicePrefix = "[service]/";

    public static LockName Of(string name, string? prefix) => new(
        prefix + EtcdDistributedSynchronizationProvider.GetSafeName(name),
        string.IsNullOrEmpty(prefix) && name.StartsWith(ServicePrefix, StringComparison.OrdinalIgnoreCase)
            ? ServicePrefix + EtcdDistributedSynchronizationProvider.GetSafeName(name[ServicePrefix.Length..])
            : null);
}
