using Etcd.Bench.Load;
using Etcd.Testing;

namespace Etcd.Bench.Tests;

/// <summary>Goal: a load ends, even if calls fail. Method: read missing keys, whose responses are too short.</summary>
public sealed class LoadGeneratorTests
{
    public static bool IsLinux => OperatingSystem.IsLinux();

    [Fact(Skip = "the bench needs Linux", SkipUnless = nameof(IsLinux))]
    public async Task A_number_of_calls_of_which_some_fail_ends_with_their_error()
    {
        await using EtcdTestServer server = await EtcdTestServer.StartAsync(cancellationToken: TestContext.Current.CancellationToken);
        using var limit = new CancellationTokenSource(Patience);
        LoadOptions puts = new LoadOptions { Host = "127.0.0.1", Ports = [server.Port], KeySpace = 10 }.ForPreload();
        Assert.Equal(10, LoadGenerator.Run(puts, [], limit.Token).Latency.Count);

        LoadOptions reads = puts with { Workload = WorkloadKind.Range, KeySpace = 13, CallsMax = 13 };
        LoadResult result = LoadGenerator.Run(reads, [], limit.Token);

        Assert.Equal(10, result.Latency.Count);
        Assert.Equal(3, result.Errors.Total);
        Assert.StartsWith("an answer of only", Assert.Single(result.Errors.MostFrequent).Key, StringComparison.Ordinal);
    }
}
