using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Serialization;

namespace Etcd.Configuration.Formats;

/// <summary>
/// What is usual for a service. An instance that starts with a candidate has no past, so it is compared with this. Other services can
/// read the candidate of a shared layer, so every name is a <see cref="HashOf">hash</see>.
/// </summary>
/// <param name="Checks">The health checks that are not healthy, each with its <c>HealthStatus</c>: 0 for unhealthy, 1 for degraded.</param>
/// <param name="Errors">The kinds of errors that were logged.</param>
/// <param name="LogSeconds">For how long the log was observed.</param>
/// <param name="Routes">For each route, its recent calls, and how many of them failed, got 4xx, were redirected and were slow.</param>
internal sealed record HostBaseline(
    IReadOnlyDictionary<string, int>? Checks = null,
    IReadOnlyList<string>? Errors = null,
    long LogSeconds = 0,
    IReadOnlyDictionary<string, long[]>? Routes = null)
{
    // Together about 5 KB of JSON.
    private const int ChecksMax = 32;
    private const int ErrorsMax = 100;
    private const int RoutesMax = 128;

    private const int HashLength = 8;
    private const int RouteCounts = 5;

    /// <summary>Whether an error that is not listed was never logged. A full list may have lost some.</summary>
    [JsonIgnore]
    public bool HasAllErrors => LogSeconds > 0 && Errors is { Count: < ErrorsMax };

    public static string HashOf(string name) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)), 0, HashLength / 2);

    /// <summary>Combines baselines into one of bounded size. It has every part, and nothing that is malformed.</summary>
    public static HostBaseline Merge(IEnumerable<HostBaseline> all)
    {
        HostBaseline[] parts = [.. all];
        IEnumerable<(string, int)> checks =
            from check in parts.SelectMany(static part => part.Checks?.AsEnumerable() ?? [])
            where IsHash(check.Key) && check.Value is 0 or 1
            group check.Value by check.Key into statuses
            select (statuses.Key, statuses.Min());

        // A route that is left out is expected not to fail, so those that do come first.
        IEnumerable<(string, long[])> routes =
            from route in parts.SelectMany(static part => part.Routes?.AsEnumerable() ?? [])
            where IsHash(route.Key) && AreCounts(route.Value)
            group route.Value by route.Key into instances
            let sum = instances.Aggregate(static (a, b) => [.. a.Zip(b, static (x, y) => x + y)])
            orderby (double)sum[1] / sum[0] descending, sum[0] descending
            select (instances.Key, sum);

        // The instances ran side by side and shared their outages, so their times do not add up.
        return new(
            checks.Take(ChecksMax).ToDictionary(),
            [.. parts.SelectMany(static part => part.Errors ?? []).Where(IsHash).Distinct().Take(ErrorsMax)],
            parts.Select(static part => part.LogSeconds).Append(0).Max(),
            routes.Take(RoutesMax).ToDictionary());
    }

    private static bool IsHash(string? text) => text?.Length == HashLength;

    private static bool AreCounts(long[]? counts) =>
        counts is { Length: RouteCounts } && counts[0] is > 0 and <= int.MaxValue && counts.All(count => count >= 0 && count <= counts[0]);
}
