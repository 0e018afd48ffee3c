using System.Net;

namespace Etcd.Server.Primitives;

/// <summary>
/// The system's resolver. Outside Windows, the asynchronous methods of <see cref="Dns"/> block a pool thread that cancellation does not free, so
/// redials during a DNS outage would starve the pool. Here each lookup has its own thread. The SDK compiles this file too.
/// </summary>
internal static class HostNames
{
    private static readonly DnsLookupCache<IPAddress[]> Addresses = new(static host => OffPool(() => Dns.GetHostAddresses(host)), TimeProvider.System);
    private static readonly DnsLookupCache<IPHostEntry> Entries = new(static address => OffPool(() => Dns.GetHostEntry(address)), TimeProvider.System);

    /// <inheritdoc cref="ResolveAsync(string, Action{string}, CancellationToken)"/>
    public static Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellation) => ResolveAsync(host, null, cancellation);

    /// <summary>Returns a host's addresses; the last known ones while DNS fails.</summary>
    /// <param name="host">A name or an address.</param>
    /// <param name="onStale">Called with the host if they are the last known ones.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public static Task<IPAddress[]> ResolveAsync(string host, Action<string>? onStale, CancellationToken cancellation) =>
        IPAddress.TryParse(host, out IPAddress? literal) ? Task.FromResult<IPAddress[]>([literal]) : Addresses.GetAsync(host, onStale, cancellation);

    /// <summary>Returns the names of an address; the last known ones while DNS fails.</summary>
    public static async Task<IReadOnlyList<string>> NamesOfAsync(IPAddress address, CancellationToken cancellation)
    {
        IPHostEntry entry = await Entries.GetAsync(address.ToString(), null, cancellation).ConfigureAwait(false);
        return [entry.HostName, .. entry.Aliases];
    }

    private static Task<T> OffPool<T>(Func<T> lookUp)
    {
        try
        {
            return Task.Factory.StartNew(
                lookUp, CancellationToken.None, TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously, TaskScheduler.Default);
        }
        catch (TaskSchedulerException)
        {
            // The system allows no further thread.
            return Task.Run(lookUp);
        }
    }
}
