using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting;

/// <summary>
/// Chooses the advertised address if no flag does and the member listens on all addresses (0.0.0.0): the address by which this machine reaches
/// others, as in etcd. URLs set by flags stay as they are; etcd replaces them if they equal its defaults, and then may not start.
/// </summary>
internal static class AdvertisedHost
{
    private const string AllAddresses = "0.0.0.0";

    /// <summary>Fills in the advertised URLs that no flag sets.</summary>
    /// <param name="options">The flags.</param>
    /// <param name="set">The flags that were set, by whatever means.</param>
    /// <param name="detect">Finds the address; null if there is none.</param>
    /// <param name="log">Receives the chosen address.</param>
    /// <returns>The options with the URLs filled in.</returns>
    public static ServerOptions Provide(ServerOptions options, IReadOnlySet<string> set, Func<IPAddress?> detect, ILogger log)
    {
        EtcdUrl? peer = set.Contains("initial-advertise-peer-urls") || IsListed(options) ? null : OnAllAddresses(options.ListenPeerUrls);
        EtcdUrl? client = set.Contains("advertise-client-urls") ? null : OnAllAddresses(options.ListenClientUrls);
        if (peer is null && client is null)
            return options;

        if (detect() is not { } host)
        {
            HostingLogMessages.NoDefaultHost(log, "could not find default route");
            return options;
        }

        HostingLogMessages.DefaultHost(log, host.ToString());
        return options with
        {
            InitialAdvertisePeerUrls = peer is null ? options.InitialAdvertisePeerUrls : [At(host, peer)],
            AdvertiseClientUrls = client is null ? options.AdvertiseClientUrls : [At(host, client)],
        };
    }

    /// <summary>The address of the interface with a route to other networks, IPv4 if it has one; null if there is none.</summary>
    public static IPAddress? Detect()
    {
        try
        {
            IPInterfaceProperties[] ways =
            [
                .. NetworkInterface.GetAllNetworkInterfaces()
                    .Where(n => n.OperationalStatus is OperationalStatus.Up or OperationalStatus.Unknown).Select(n => n.GetIPProperties()),
            ];
            return Detect(ways, AddressFamily.InterNetwork) ?? Detect(ways, AddressFamily.InterNetworkV6);
        }
        catch (NetworkInformationException)
        {
            // The system does not let this process list its interfaces.
            return null;
        }
    }

    private static IPAddress? Detect(IPInterfaceProperties[] ways, AddressFamily family) => ways
        .Where(w => w.GatewayAddresses.Any(g => g.Address.AddressFamily == family))
        .SelectMany(w => w.UnicastAddresses)
        .Select(a => a.Address)
        .FirstOrDefault(a => a.AddressFamily == family && !a.IsIPv6LinkLocal);

    private static EtcdUrl? OnAllAddresses(IReadOnlyList<EtcdUrl> urls) => urls is [{ Host: AllAddresses } first, ..] ? first : null;

    /// <summary>Whether --initial-cluster lists this member at its default URL.</summary>
    private static bool IsListed(ServerOptions options) => options.InitialCluster.Length > 0
        && InitialCluster.Of(options).Members.TryGetValue(options.Name, out string[]? urls)
        && urls.SequenceEqual(options.InitialAdvertisePeerUrls.Select(u => u.Text));

    private static EtcdUrl At(IPAddress host, EtcdUrl listener) => EtcdUrl.Parse($"{listener.Scheme}://{new IPEndPoint(host, listener.Port)}");
}
