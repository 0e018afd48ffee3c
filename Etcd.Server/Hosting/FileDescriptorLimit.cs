using Etcd.Server.Api.Metrics;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Hosting;

/// <summary>
/// The limit of open files (<c>ulimit -n</c>), and the share that clients get. Each connection is a file, and a member that cannot open its own files
/// fails. Only Linux reports the limit; elsewhere client connections are not limited, as in etcd.
/// </summary>
internal static class FileDescriptorLimit
{
    // .NET keeps each library open, twice. 210 were seen with all features in use.
    private const int OfRuntime = 250;

    // For the log, the other members, snapshots, and a store of the default quota. The number is etcd's (reservedInternalFDNum).
    private const int OfMember = 150;

    // The minimum for clients, for a process that shares its file limit with other code.
    private const int ConnectionsMin = 16;

    /// <summary>The limit; null if there is none or it is unknown.</summary>
    public static int? Current => ProcessMetrics.DescriptorsMax() is { } files and < int.MaxValue ? (int)files : null;

    /// <summary>How many connections clients may open; null for no limit.</summary>
    public static int? ConnectionsMax(ServerOptions options) => Current is { } files ? ConnectionsMax(options, files) : null;

    /// <summary>
    /// How many connections clients may open under a given file limit. A quota above the advised maximum takes at most half of their
    /// share.
    /// </summary>
    public static int ConnectionsMax(ServerOptions options, int files) =>
        (int)Math.Max(Math.Max(files - FilesFor(QuotaOf(options)), (files - Required(options)) / 2), ConnectionsMin);

    /// <summary>Refuses to start if no files are left for clients, as etcd does.</summary>
    /// <param name="options">The flags; the quota bounds the number of store files.</param>
    /// <exception cref="IOException">The limit is too low.</exception>
    public static void EnsureEnough(ServerOptions options)
    {
        int least = Required(options) + ConnectionsMin;
        if (Current is { } files && files < least)
            throw new IOException($"file descriptor limit of etcd process is too low; please set higher: it is {files}, but must be at least {least} (ulimit -n)");
    }

    // A quota above the advised maximum says little about the real size, so it does not prevent a start.
    private static int Required(ServerOptions options) => (int)FilesFor(Math.Min(QuotaOf(options), Limits.QuotaBytesAdvisedMax));

    private static long QuotaOf(ServerOptions options) => options.QuotaBackendBytes < 0 ? long.MaxValue : options.QuotaBackendBytes;

    // While another member's store replaces this one, both exist.
    private static long FilesFor(long storeBytes) =>
        OfRuntime + OfMember + (Math.Max(storeBytes - Limits.QuotaBytesDefault, 0) / StoreFormat.FileBytes * 2);
}
