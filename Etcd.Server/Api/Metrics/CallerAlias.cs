using System.Security.Cryptography;
using System.Text;

namespace Etcd.Server.Api.Metrics;

/// <summary>
/// Stands in for a user name or an address on /metrics (--hide-callers). One series for all callers would not do: it would drop whenever
/// the member forgets a caller, which Prometheus takes for a counter reset.
/// </summary>
internal static class CallerAlias
{
    // Without a key, hashing likely names and addresses would reveal them.
    private static readonly byte[] Key = RandomNumberGenerator.GetBytes(HMACSHA256.HashSizeInBytes);

    /// <summary>Stable until the process ends.</summary>
    public static string Of(string name) => "hidden-" + Convert.ToHexStringLower(HMACSHA256.HashData(Key, Encoding.UTF8.GetBytes(name)), 0, 6);
}
