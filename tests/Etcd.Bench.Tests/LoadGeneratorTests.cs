using Etcd.Bench.Load;
using Etcd.Bench.Profile.Bare;

namespace Etcd.Bench.Tests;

/// <summary>Goal: a load ends, whatever the server answers. Method: the bare server, whose answer for a missing key is too short.</summary>
public sealed class LoadGeneratorTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("load-");

    public static bool IsLinux => OperatingSystem.IsLinux();

    [Fact(Skip = "the bench needs Linux", SkipUnless = nameof(IsLinux))]
    public void A_number_of_calls_of_which_some_fail_ends_with_their_error()
    {
        using var server = new BareServer(server: "no settings", _folder.FullName);
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        LoadOptions puts = new LoadOptions { Host = "127.0.0.1", Ports = server.Ports, KeySpace = 10 }.ForPreload();
        Assert.Equal(10, LoadGenerator.Run(puts, [], patience.Token).Latency.Count);

        LoadOptions reads = puts with { Workload = WorkloadKind.Range, KeySpace = 13, CallsMax = 13 };
        LoadResult result = LoadGenerator.Run(reads, [], patience.Token);

        Assert.Equal(10, result.Latency.Count);
        Assert.Equal(KeyValuePair.Create("an answer of only 0 bytes", 3L), Assert.Single(result.Errors.MostFrequent));
    }

    public void Dispose() => _folder.Delete(recursive: true);
}
