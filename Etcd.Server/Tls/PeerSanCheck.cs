using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using DnsClient;
using Etcd.Server.Diagnostics.ConnectionErrors;
using Etcd.Server.Primitives;
using Etcd.Server.Tls.Trust;

namespace Etcd.Server.Tls;

/// <summary>
/// Checks that a member connects from an address that its certificate names, directly or through a host name (etcd's check of peers,
/// --peer-skip-client-san-verification). A certificate that names no host is accepted from anywhere. Any thread.
/// </summary>
/// <param name="namesOf">Resolves an address to names.</param>
/// <param name="addressesOf">Resolves a name to addresses.</param>
internal sealed class PeerSanCheck(
    Func<IPAddress, CancellationToken, Task<IReadOnlyList<string>>> namesOf, Func<string, CancellationToken, Task<IPAddress[]>> addressesOf)
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(10);

    private DnsLookupCache<string[]>? _records;

    /// <summary>Uses the system's resolver.</summary>
    public static PeerSanCheck OfSystem { get; } = new(HostNames.NamesOfAsync, HostNames.ResolveAsync) { OpenDns = NameServers.OfSystem };

    /// <summary>Creates a DNS client with an empty cache; returns null if there are no DNS servers.</summary>
    public Func<IDnsQuery?> OpenDns { get; init; } = static () => null;

    /// <summary>Why the connection is refused; null if it is not.</summary>
    /// <param name="certificate">The member's certificate.</param>
    /// <param name="remote">The remote address; a unix socket is not checked.</param>
    /// <param name="cancellation">Cancelled when the connection is closed.</param>
    public async Task<string?> RefuseAsync(X509Certificate2 certificate, EndPoint? remote, CancellationToken cancellation)
    {
        X509SubjectAlternativeNameExtension? names = certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().FirstOrDefault();
        IPAddress[] addresses = [.. names?.EnumerateIPAddresses() ?? []];
        string[] hosts = [.. names?.EnumerateDnsNames() ?? []];
        if (remote is not IPEndPoint { Address: var from } || (addresses.Length == 0 && hosts.Length == 0))
            return null;

        from = from.IsIPv4MappedToIPv6 ? from.MapToIPv4() : from;
        if (addresses.Contains(from))
            return null;

        if (hosts.Length == 0)
            return CertificateErrors.ValidFor(addresses.Select(a => a.ToString()), from.ToString());

        (bool found, string? failure) = await IsHostAsync(from, hosts, cancellation);
        return found ? null
            : $"tls: \"{from}\" does not match any of DNSNames [{string.Join(' ', hosts.Select(h => $"\"{h}\""))}]"
                + (failure is null ? "" : $" ({failure})");
    }

    private async Task<(bool Found, string? Failure)> IsHostAsync(IPAddress from, string[] hosts, CancellationToken cancellation)
    {
        string[] wildcards = [.. hosts.Where(h => h.StartsWith("*.", StringComparison.Ordinal)).Select(h => h[1..])];
        string[] names = [.. hosts.Where(h => !h.StartsWith("*.", StringComparison.Ordinal))];
        string? failure = null;
        try
        {
            if (Match(await namesOf(from, cancellation)))
                return (true, null);
        }
        catch (SocketException e)
        {
            failure = ConnectionErrorText.OfLookUp(e, from.ToString());
        }

        // Concurrently, so that a slow lookup does not delay one that matches.
        await foreach (Task<bool> lookup in Task.WhenEach(ResolvesAsync(), HasRecordAsync()))
        {
            if (await lookup)
                return (true, null);
        }

        return (false, failure);

        async Task<bool> ResolvesAsync()
        {
            foreach (string name in names)
            {
                try
                {
                    if ((await addressesOf(name, cancellation)).Contains(from))
                        return true;
                }
                catch (Exception e) when (e is SocketException or ArgumentException)
                {
                    failure = ConnectionErrorText.OfLookUp(e, name);
                }
            }

            return false;
        }

        async Task<bool> HasRecordAsync()
        {
            try
            {
                DnsLookupCache<string[]> records = LazyInitializer.EnsureInitialized(ref _records, () => new(QueryNamesAsync, TimeProvider.System));
                return Match(await records.GetAsync(from.ToString(), null, cancellation));
            }
            catch (Exception e) when (e is SocketException or OperationCanceledException)
            {
                return false;
            }
        }

        bool Match(IEnumerable<string> theirs) => theirs.Select(n => n.TrimEnd('.'))
            .Any(n => names.Contains(n, StringComparer.Ordinal) || wildcards.Any(w => n.EndsWith(w, StringComparison.Ordinal)));
    }

    /// <summary>All PTR records of an address. The system's resolver returns only one, but a pod has one for each of its Services.</summary>
    private async Task<string[]> QueryNamesAsync(string address)
    {
        // Yield, so that the DNS configuration is not read under the caller's lock.
        await Task.Yield();
        using var limit = new CancellationTokenSource(QueryTimeout);
        try
        {
            if (OpenDns() is not { } dns)
                return [];

            IDnsQueryResponse response = await dns.QueryReverseAsync(IPAddress.Parse(address), limit.Token);
            if (!response.HasError || response.Header.ResponseCode == DnsHeaderResponseCode.NotExistentDomain)
                return [.. response.Answers.PtrRecords().Select(r => r.PtrDomainName.Value)];
        }
        catch (Exception e) when (e is DnsResponseException or OperationCanceledException or IOException or UnauthorizedAccessException
            or NetworkInformationException or AggregateException or InvalidOperationException)
        {
            // Treat it like a failing DNS server.
        }

        throw new SocketException((int)SocketError.TryAgain);
    }
}
