using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Etcd.Server.Diagnostics.ConnectionErrors;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;
using SrvRecord = DnsClient.Protocol.SrvRecord;

namespace Etcd.Server.Lifecycle.Discovery;

/// <summary>
/// Reads the initial members from DNS (--discovery-srv): SRV records of <c>_etcd-server-ssl._tcp.DOMAIN</c> give https peer URLs, those of
/// <c>_etcd-server._tcp.DOMAIN</c> http ones. This member is the one whose record resolves to its advertised address. The others are named by numbers
/// until they publish their names.
/// </summary>
/// <param name="dns">Sends the DNS queries.</param>
/// <param name="log">The log.</param>
internal sealed class SrvDiscovery(SrvResolver dns, ILogger log)
{
    /// <summary>Finds the members.</summary>
    /// <param name="options">The domain, and this member's name and URLs.</param>
    /// <param name="cancellation">Cancels the queries.</param>
    /// <returns>The members, in the format of --initial-cluster.</returns>
    /// <exception cref="ClusterStartException">There are no such records, or this member is not among them.</exception>
    public async Task<string> FindAsync(ServerOptions options, CancellationToken cancellation)
    {
        Dictionary<IPEndPoint, EtcdUrl> own = await OwnAddressesAsync(options, cancellation);
        string suffix = options.DiscoverySrvName.Length > 0 ? "-" + options.DiscoverySrvName : "";
        var members = new List<string>();
        var problems = new List<string>();
        foreach ((string scheme, string service) in new[] { ("https", "etcd-server-ssl" + suffix), ("http", "etcd-server" + suffix) })
        {
            try
            {
                List<string> found = await FindAsync(options, scheme, service, own, cancellation);
                DiscoveryLogMessages.Records(log, scheme, service, options.Name, options.DiscoverySrv, found);
                members.AddRange(found);
            }
            catch (ClusterStartException e)
            {
                DiscoveryLogMessages.NoRecords(log, service, options.DiscoverySrv, e.Message);
                problems.Add($"error querying DNS SRV records for _{service} {e.Message}");
            }
        }

        if (members.Count == 0)
            throw new ClusterStartException($"error setting up initial cluster: {string.Join("; ", problems)}");

        return members.Any(m => m.StartsWith(options.Name + "=", StringComparison.Ordinal))
            ? string.Join(',', members)
            : throw new ClusterStartException(
                $"error setting up initial cluster: cannot find local etcd member \"{options.Name}\" in SRV records: "
                + $"none leads to {string.Join(", ", own.Values)}");
    }

    private async Task<List<string>> FindAsync(
        ServerOptions options, string scheme, string service, Dictionary<IPEndPoint, EtcdUrl> own, CancellationToken cancellation)
    {
        (SrvRecord[] records, string? error) = await dns.LookUpAsync($"_{service}._tcp.{options.DiscoverySrv}", cancellation);
        if (error is not null)
            throw new ClusterStartException(error);

        var members = new List<string>();
        ClusterStartException? mismatch = null;
        ClusterStartException? unresolved = null;
        int unnamed = 0;
        foreach (SrvRecord record in records)
        {
            string host = record.Target.Value.TrimEnd('.');
            try
            {
                var address = new IPEndPoint(await AddressAsync(host, cancellation), record.Port);
                EtcdUrl? advertised = own.GetValueOrDefault(address);
                string url = $"{scheme}://{host}:{record.Port}";
                string name = advertised is null ? (unnamed++).ToString(CultureInfo.InvariantCulture) : options.Name;
                if (advertised is not null && advertised.Scheme != scheme)
                {
                    mismatch = new ClusterStartException(
                        $"bootstrap at {url} from DNS for {service} has scheme mismatch with expected peer {advertised}");
                    continue;
                }

                members.Add($"{name}={url}");
            }
            catch (SocketException e)
            {
                unresolved = new ClusterStartException(ConnectionErrorText.OfLookUp(e, host));
            }
        }

        return members.Count > 0 ? members : throw mismatch ?? unresolved!;
    }

    private static async Task<Dictionary<IPEndPoint, EtcdUrl>> OwnAddressesAsync(ServerOptions options, CancellationToken cancellation)
    {
        var own = new Dictionary<IPEndPoint, EtcdUrl>();
        foreach (EtcdUrl url in options.InitialAdvertisePeerUrls.Where(u => !u.IsUnix))
        {
            try
            {
                own[new IPEndPoint(await AddressAsync(url.Host, cancellation), url.Port)] = url;
            }
            catch (SocketException e)
            {
                throw new ClusterStartException(
                    $"error setting up initial cluster: --initial-advertise-peer-urls: {ConnectionErrorText.OfLookUp(e, url.Host)}");
            }
        }

        return own;
    }

    // Like Go, prefers IPv4.
    private static async Task<IPAddress> AddressAsync(string host, CancellationToken cancellation)
    {
        IPAddress[] addresses = await HostNames.ResolveAsync(host, cancellation);
        return addresses.FirstOrDefault(a => a.AddressFamily == AddressFamily.InterNetwork)
            ?? addresses.FirstOrDefault() ?? throw new SocketException((int)SocketError.HostNotFound);
    }
}
