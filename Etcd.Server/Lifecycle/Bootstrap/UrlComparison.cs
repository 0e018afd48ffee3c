using System.Net;
using Etcd.Server.Diagnostics.ConnectionErrors;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>
/// Compares two lists of peer URLs by etcd's rules: the order and the notation of addresses do not matter, and names match if they resolve to the
/// same address. As an exception, localhost is never resolved. Resolves each name at most once and only if needed, but retries failures every second.
/// For a single start of a member; one call at a time.
/// </summary>
/// <param name="lookUp">Resolves a name.</param>
/// <param name="clock">The clock.</param>
/// <param name="log">Logs the name resolution.</param>
internal sealed class UrlComparison(Func<string, CancellationToken, Task<IPAddress[]>> lookUp, TimeProvider clock, ILogger log)
{
    /// <summary>How long etcd tries to resolve names.</summary>
    public static readonly TimeSpan ResolveTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, IPAddress> _found = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Uses the system's resolver.</summary>
    /// <param name="log">Logs the name resolution.</param>
    public static UrlComparison OfSystem(ILogger log) => new(HostNames.ResolveAsync, TimeProvider.System, log);

    /// <summary>Whether two lists have a host and port in common, as they are written. A change from http to https does not move a member.</summary>
    public static bool Overlap(IEnumerable<string> some, IEnumerable<string> others)
    {
        return some.Select(WithoutScheme).Intersect(others.Select(WithoutScheme), StringComparer.OrdinalIgnoreCase).Any();

        static string WithoutScheme(string url) => url.Split("://", 2)[^1];
    }

    /// <summary>Returns null if the lists are equivalent, otherwise the difference in etcd's words.</summary>
    /// <param name="some">URLs.</param>
    /// <param name="others">URLs.</param>
    /// <param name="cancellation">Cancels name resolution.</param>
    public async Task<string?> DifferenceAsync(IReadOnlyList<string> some, IReadOnlyList<string> others, CancellationToken cancellation)
    {
        if (some.Count != others.Count)
            return $"len({List(some)}) != len({List(others)})";

        Place[] a, b;
        try
        {
            a = Sorted(some.Select(Place.Of));
            b = Sorted(others.Select(Place.Of));
        }
        catch (FormatException e)
        {
            return e.Message;
        }

        if (a.SequenceEqual(b))
            return null;

        try
        {
            a = Sorted(await ResolveAsync(a, cancellation));
            b = Sorted(await ResolveAsync(b, cancellation));
        }
        catch (LookUpException e)
        {
            return e.Message;
        }

        int different = Enumerable.Range(0, a.Length).FirstOrDefault(i => a[i] != b[i], -1);
        return different < 0 ? null : $"resolved urls: \"{a[different]}\" != \"{b[different]}\"";
    }

    private static Place[] Sorted(IEnumerable<Place> places) => [.. places.OrderBy(p => p.ToString(), StringComparer.Ordinal)];

    private static string List(IReadOnlyList<string> urls) => $"[{string.Join(' ', urls.Select(u => $"\"{u}\""))}]";

    private async Task<Place[]> ResolveAsync(Place[] places, CancellationToken cancellation)
    {
        var resolved = new Place[places.Length];
        for (int i = 0; i < places.Length; i++)
            resolved[i] = await ResolveAsync(places[i], cancellation);

        return resolved;
    }

    private async Task<Place> ResolveAsync(Place place, CancellationToken cancellation)
    {
        if (place.Host is "" or "localhost" || IPAddress.TryParse(place.Host, out _))
            return place;

        while (!_found.ContainsKey(place.Host))
        {
            string failure;
            try
            {
                _found[place.Host] = (await lookUp(place.Host, cancellation))[0];
                MembershipLogMessages.HostResolved(log, place.ToString(), place.Host, _found[place.Host].ToString());
                break;
            }
            catch (Exception e) when (e is System.Net.Sockets.SocketException or OperationCanceledException or ArgumentException or IndexOutOfRangeException)
            {
                failure = ConnectionErrorText.OfLookUp(e is IndexOutOfRangeException ? null : e, place.Host);
            }

            MembershipLogMessages.HostNotResolved(log, place.ToString(), place.Host, failure);
            await Task.Delay(RetryInterval, clock, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (cancellation.IsCancellationRequested)
                throw new LookUpException($"failed to resolve \"{place}\" ({failure})");
        }

        return place with { Host = Canonical(_found[place.Host].ToString()) };
    }

    private static string Canonical(string host) => IPAddress.TryParse(host, out IPAddress? address) ? address.ToString() : host;

    /// <summary>The relevant parts of a URL.</summary>
    private sealed record Place(string Scheme, string Host, int Port, string Path)
    {
        public static Place Of(string text)
        {
            var url = EtcdUrl.Parse(text);
            return new Place(url.Scheme, Canonical(url.Host), url.Port, url.Path);
        }

        public override string ToString() => Path.Length > 0 ? $"{Scheme}://{Path}"
            : Host.Contains(':', StringComparison.Ordinal) ? $"{Scheme}://[{Host}]:{Port}"
            : $"{Scheme}://{Host}:{Port}";
    }

    private sealed class LookUpException(string message) : Exception(message);
}
