using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Etcd.Client;
using Medallion.Threading;

namespace Etcd.DistributedLock;

/// <summary>Creates locks, reader-writer locks and semaphores that are held in etcd. Safe for concurrent use.</summary>
/// <remarks>
/// A lock has the key <c>locks/NAME</c>, so it also excludes <see cref="IEtcdLocks"/> and <c>etcdctl lock locks/NAME</c>. None is reentrant, and the
/// three kinds are independent of each other, even under the same name. Waiters are served in the order of their arrival.
/// </remarks>
/// <example>
/// <code>
/// IDistributedLockProvider provider = new EtcdDistributedSynchronizationProvider(new EtcdLocks(client));
/// await using (await provider.AcquireLockAsync("report"))
///     await WriteReportAsync();
/// </code>
/// </example>
public sealed class EtcdDistributedSynchronizationProvider
    : IDistributedLockProvider, IDistributedReaderWriterLockProvider, IDistributedSemaphoreProvider
{
    private readonly IEtcdLocks _locks;
    private readonly string? _prefix;

    /// <summary>Creates a provider.</summary>
    /// <param name="locks">Holds the locks. Their time to live is set there.</param>
    /// <param name="prefix">
    /// Precedes every name and is never hashed, so that a grant such as <c>[service]/</c> covers all names; null (the default) for none.
    /// Instances with different prefixes do not exclude each other.
    /// </param>
    public EtcdDistributedSynchronizationProvider(IEtcdLocks locks, string? prefix = null)
    {
        ArgumentNullException.ThrowIfNull(locks);
        (_locks, _prefix) = (locks, prefix);
    }

    /// <summary>
    /// Returns a name that is safe as one segment of a key. An unsafe name gets a hash, so that different names stay different.
    /// </summary>
    /// <param name="name">Any text.</param>
    /// <returns>The same text if it is not empty and contains no slash.</returns>
    public static string GetSafeName(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (name.Length != 0 && !name.Contains('/', StringComparison.Ordinal))
            return name;
        return name.Replace('/', '_') + "-" + Base64Url.EncodeToString(SHA256.HashData(Encoding.UTF8.GetBytes(name)));
    }

    /// <summary>Creates a lock that one process holds at a time. Sends no request.</summary>
    /// <param name="name">The lock's name; see <see cref="GetSafeName"/>.</param>
    public IDistributedLock CreateLock(string name) => new EtcdDistributedLock(_prefix + GetSafeName(name), _locks);

    /// <summary>Creates a lock for many readers or one writer. Sends no request.</summary>
    /// <param name="name">The lock's name; see <see cref="GetSafeName"/>.</param>
    public IDistributedReaderWriterLock CreateReaderWriterLock(string name) =>
        new EtcdDistributedReaderWriterLock(_prefix + GetSafeName(name), _locks);

    /// <summary>Creates a semaphore. Sends no request.</summary>
    /// <param name="name">The semaphore's name; see <see cref="GetSafeName"/>.</param>
    /// <param name="maxCount">How many can hold it at a time. All its users must pass the same number.</param>
    public IDistributedSemaphore CreateSemaphore(string name, int maxCount)
    {
        string safe = _prefix + GetSafeName(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(maxCount, 1);
        return new EtcdDistributedSemaphore(safe, maxCount, _locks);
    }
}
