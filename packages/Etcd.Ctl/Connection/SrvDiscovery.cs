using DnsClient.Protocol;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Server.Primitives;

namespace Etcd.Ctl.Connection;

/// <summary>
/// Finds the members in DNS (--discovery-srv): SRV records of <c>_etcd-client-ssl._tcp.DOMAIN</c> give https addresses, those of
/// <c>_etcd-client._tcp.DOMAIN</c> http ones.
/// </summary>
internal static class SrvDiscovery
{
    /// <summary>The endpoints that DNS discovery finds; empty if the flags do not ask for discovery.</summary>
    /// <exception cref="CommandFailedException">There are no such records.</exception>
    public static IReadOnlyList<string> Find(Invocation call, GlobalFlags flags, CancellationToken cancellation)
    {
        string domain = call.Get(flags.DiscoveryDomain);
        if (domain.Length == 0)
            return [];

        SrvResolver dns = NameServers.SrvResolverOfSystem()
            ?? throw new CommandFailedException(ExitCodes.Error, "--discovery-srv needs DNS, and no name server is configured on this machine");
        return Find(dns, domain, call.Get(flags.DiscoveryName), call.Get(flags.InsecureDiscovery), call.Terminal.Error, cancellation);
    }

    /// <summary>Queries a name server.</summary>
    /// <param name="dns">The name server.</param>
    /// <param name="domain">The domain.</param>
    /// <param name="name">The suffix of the service name; may be empty.</param>
    /// <param name="acceptsInsecure">Whether to accept endpoints without TLS.</param>
    /// <param name="error">Receives a warning for each endpoint that is ignored.</param>
    /// <param name="cancellation">Cancels the lookup.</param>
    public static IReadOnlyList<string> Find(
        SrvResolver dns, string domain, string name, bool acceptsInsecure, ByteOutput error, CancellationToken cancellation)
    {
        string suffix = name.Length > 0 ? "-" + name : "";
        var found = new List<string>();
        var problems = new List<string>();
        foreach ((string scheme, string service) in new[] { ("https", "etcd-client-ssl" + suffix), ("http", "etcd-client" + suffix) })
        {
            (SrvRecord[] records, string? problem) = dns.LookUpAsync($"_{service}._tcp.{domain}", cancellation).GetAwaiter().GetResult();
            found.AddRange(records.Select(r => $"{scheme}://{r.Target.Value.TrimEnd('.')}:{r.Port}"));
            if (problem is not null)
                problems.Add(problem);
        }

        if (found.Count == 0)
            throw new CommandFailedException(ExitCodes.Error, $"dns lookup errors: {string.Join(" and ", problems)}");

        return acceptsInsecure ? found : [.. found.Where(e => IsSecure(e, error))];
    }

    private static bool IsSecure(string endpoint, ByteOutput error)
    {
        bool isSecure = endpoint.StartsWith("https:", StringComparison.Ordinal);
        if (!isSecure)
            error.WriteLine($"ignoring discovered insecure endpoint {GoText.Quote(endpoint)}");

        return isSecure;
    }
}
