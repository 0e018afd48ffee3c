using Etcd.CommandLine;
using Etcd.CommandLine.Output;

namespace Etcd.Ctl.Cluster.Members;

/// <summary>The value of <c>--peer-urls</c>, checked before it is sent as etcd's client does.</summary>
internal static class PeerUrls
{
    /// <summary>Parses a list of peer URLs.</summary>
    /// <exception cref="CommandFailedException">The list is empty, or contains an invalid peer URL.</exception>
    public static IReadOnlyList<string> Parse(string list)
    {
        if (list.Length == 0)
            throw Refusals.BadArguments("member peer urls not provided");

        string[] urls = list.Split(',');
        foreach (string url in urls)
        {
            if (Refuse(url.Trim()) is { } reason)
                throw new CommandFailedException(ExitCodes.Error, reason);
        }

        return urls;
    }

    private static string? Refuse(string url)
    {
        int colon = url.IndexOf(':', StringComparison.Ordinal);
        string scheme = colon > 0 && char.IsAsciiLetter(url[0]) ? url[..colon].ToLowerInvariant() : "";
        if (scheme is "unix" or "unixs")
            return null;

        if (scheme.Length == 0 && colon >= 0 && !url[..colon].Contains('/', StringComparison.Ordinal))
            return $"parse {GoText.Quote(url)}: first path segment in URL cannot contain colon";

        if (scheme is not ("http" or "https"))
            return $"URL scheme must be http, https, unix, or unixs: {url}";

        string rest = url[(colon + 1)..];
        string host = rest.StartsWith("//", StringComparison.Ordinal) ? rest[2..] : "";
        int path = host.IndexOf('/', StringComparison.Ordinal);
        if (!HasPort(path < 0 ? host : host[..path]))
            return $"URL address does not have the form \"host:port\": {url}";

        return path < 0 ? null : $"URL must not contain a path: {url}";
    }

    private static bool HasPort(string host) =>
        host.LastIndexOf(':') is >= 0 and int colon
            && (host.StartsWith('[') ? host[..colon].EndsWith(']') : host.IndexOf(':', StringComparison.Ordinal) == colon);
}
