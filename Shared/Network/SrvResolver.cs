using DnsClient;
using DnsClient.Protocol;

namespace Etcd.Server.Primitives;

/// <summary>Looks up SRV records as Go's resolver does. The DNS library takes every name as absolute.</summary>
/// <param name="dns">Sends the queries.</param>
/// <param name="search">The domains that complete a name without a trailing dot.</param>
/// <param name="ndots">A name with at least this many dots is tried by itself first, and any other last.</param>
internal sealed class SrvResolver(IDnsQuery dns, string[] search, int ndots)
{
    private const string NotFound = "no such host";
    private const string NdotsOption = "ndots:";
    private const int NdotsMax = 15;

    /// <summary>Parses lines such as <c>search svc.cluster.local cluster.local</c> and <c>options ndots:5</c>, of which the last ones count.</summary>
    /// <param name="dns">Sends the queries.</param>
    /// <param name="lines">The lines of a resolv.conf.</param>
    /// <param name="hostName">This machine's name, whose domain is the default search list.</param>
    public static SrvResolver Parse(IDnsQuery dns, IEnumerable<string> lines, string hostName)
    {
        string[] search = [];
        int ndots = 1;
        foreach (string[] words in lines.Select(line => line.Split((char[])[' ', '\t'], StringSplitOptions.RemoveEmptyEntries)))
        {
            if (words is ["search", .. var domains])
                search = [.. domains.Where(d => d != ".")];
            else if (words is ["domain", var domain, ..])
                search = [domain];
            else if (words is ["options", ..] && words.LastOrDefault(w => w.StartsWith(NdotsOption, StringComparison.Ordinal)) is { } option)
                ndots = int.TryParse(option.AsSpan(NdotsOption.Length), out int number) ? Math.Min(number, NdotsMax) : 0;
        }

        return new(dns, search.Length == 0 && hostName.Split('.', 2) is [_, [_, ..] own] ? [own] : search, ndots);
    }

    /// <summary>Tries the completions of a name in turn, also after a server's failure, until one has records.</summary>
    /// <returns>The records by priority; or none, and the last failure with the name as it was given.</returns>
    public async Task<(SrvRecord[] Records, string? Error)> LookUpAsync(string name, CancellationToken cancellation)
    {
        string error = NotFound;
        foreach (string candidate in CandidatesOf(name))
        {
            cancellation.ThrowIfCancellationRequested();
            try
            {
                IDnsQueryResponse response = await dns.QueryAsync(candidate, QueryType.SRV, cancellationToken: cancellation).ConfigureAwait(false);
                if (response.Answers.SrvRecords().OrderBy(r => r.Priority).ToArray() is [_, ..] records)
                    return (records, null);

                error = response.Header.ResponseCode is DnsHeaderResponseCode.NoError or DnsHeaderResponseCode.NotExistentDomain
                    ? NotFound
                    : response.ErrorMessage;
            }
            catch (DnsResponseException e)
            {
                error = e.Message;
            }
            catch (ArgumentException)
            {
                // The name is malformed or too long, so it has no records.
            }
        }

        return ([], $"lookup {name}: {error}");
    }

    private string[] CandidatesOf(string name)
    {
        IEnumerable<string> completed = search.Select(domain => $"{name}.{domain}");
        return name.EndsWith('.') ? [name] : name.Count(c => c == '.') >= ndots ? [name, .. completed] : [.. completed, name];
    }
}
