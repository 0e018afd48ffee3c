using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http.Features;

namespace Etcd.Client.Hosting;

/// <summary>Finds the URLs at which others can reach the application's web server, once it has started.</summary>
internal static class ServerAddresses
{
    private const string Abstractions = "Microsoft.AspNetCore.Hosting.Server.Abstractions";

    public static IEnumerable<string> Find(IServiceProvider services, string? host)
    {
        foreach (string address in Listening(services))
        {
            // IIS and HTTP.sys report wildcards as * and +. Kestrel reports local transports as http://unix:/path and http://pipe:/name.
            string text = address.Replace("//*", "//[::]", StringComparison.Ordinal).Replace("//+", "//[::]", StringComparison.Ordinal);
            if (!Uri.TryCreate(text, UriKind.Absolute, out Uri? url) || url.Host is "unix" or "pipe")
                continue;

            string reachable = host ?? (url.Host is "0.0.0.0" or "[::]" ? MachineAddress(allowsIPv6: url.Host == "[::]").ToString() : url.Host);
            yield return new UriBuilder(url) { Host = reachable }.Uri.AbsoluteUri.TrimEnd('/');
        }
    }

    // These public interfaces are bound by name, because a reference would make worker services require the ASP.NET Core runtime.
    private static IEnumerable<string> Listening(IServiceProvider services)
    {
        var serverType = Type.GetType($"Microsoft.AspNetCore.Hosting.Server.IServer, {Abstractions}");
        var featureType = Type.GetType($"Microsoft.AspNetCore.Hosting.Server.Features.IServerAddressesFeature, {Abstractions}");
        if (serverType is null || featureType is null || services.GetService(serverType) is not { } server)
            return [];

        var features = (IFeatureCollection)serverType.GetProperty("Features")!.GetValue(server)!;
        return features[featureType] is { } feature ? (IEnumerable<string>)featureType.GetProperty("Addresses")!.GetValue(feature)! : [];
    }

    // Use an IP address instead of the host name, because other pods cannot resolve a pod's name. Interfaces without a gateway are
    // usually local bridges.
    private static IPAddress MachineAddress(bool allowsIPv6) => (
        from network in NetworkInterface.GetAllNetworkInterfaces()
        where network.OperationalStatus is OperationalStatus.Up or OperationalStatus.Unknown
        let properties = network.GetIPProperties()
        from address in properties.UnicastAddresses.Select(static unicast => unicast.Address)
        let isIPv6 = address.AddressFamily == AddressFamily.InterNetworkV6
        where !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal && (allowsIPv6 || !isIPv6)
        orderby properties.GatewayAddresses.Count == 0, isIPv6
        select address).FirstOrDefault(IPAddress.Loopback);
}
