using System.Net;
using DnsClient;

namespace Etcd.Server.Primitives;

/// <summary>The DNS servers configured on this machine.</summary>
internal static class NameServers
{
    private const string UnixConfiguration = "/etc/resolv.conf";
    private const string Keyword = "nameserver";

    /// <summary>
    /// Reads the servers from resolv.conf if it exists. The DNS library looks for them on network interfaces, and finds none if
    /// only the loopback interface is up, as in some containers.
    /// </summary>
    /// <returns>A client for those servers; null if no server is configured.</returns>
    public static IDnsQuery? OfSystem()
    {
        IPAddress[] configured = Parse(ReadConfiguration());
        LookupClient client = configured.Length > 0 ? new LookupClient(configured) : new LookupClient();
        return client.NameServers.Count > 0 ? client : null;
    }

    /// <summary>Adds this machine's search domains to <see cref="OfSystem"/>; null if no server is configured.</summary>
    public static SrvResolver? SrvResolverOfSystem() => OfSystem() is { } dns ? SrvResolver.Parse(dns, ReadConfiguration(), Dns.GetHostName()) : null;

    /// <summary>Parses lines such as <c>nameserver 10.0.0.1</c>.</summary>
    /// <param name="lines">The lines of a resolv.conf.</param>
    internal static IPAddress[] Parse(IEnumerable<string> lines) =>
    [
        .. lines.Select(line => line.Split((char[])[' ', '\t'], StringSplitOptions.RemoveEmptyEntries))
            .Where(words => words.Length > 1 && words[0] == Keyword)
            .Select(words => IPAddress.TryParse(words[1], out IPAddress? address) ? address : null)
            .OfType<IPAddress>(),
    ];

    private static string[] ReadConfiguration() => File.Exists(UnixConfiguration) ? File.ReadAllLines(UnixConfiguration) : [];
}
