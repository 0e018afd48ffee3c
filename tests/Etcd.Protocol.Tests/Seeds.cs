using System.Globalization;

namespace Etcd.Protocol.Tests;

/// <summary>Seeds of random tests: a fixed one, or another from ETCD_TEST_SEED.</summary>
internal static class Seeds
{
    public static int Next()
    {
        string? given = Environment.GetEnvironmentVariable("ETCD_TEST_SEED");
        int seed = given is null ? 1 : int.Parse(given, CultureInfo.InvariantCulture);
        TestContext.Current.TestOutputHelper?.WriteLine($"ETCD_TEST_SEED={seed}");
        return seed;
    }
}
