using Etcd.Bench.Load;
using Etcd.Bench.Profile.Bare;

namespace Etcd.Bench.Tests;

/// <summary>Goal: a load ends, whatever the server answers. Method: the bare server, whose answer for a missing key is too short.</summary>
public sealed class LoadGeneratorTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("load-");

    public static bool HasEpoll => OperatingSystem.IsLinux();

    [Fact(Skip = "the generator needs Linux", SkipUnless = nameof(HasEpoll))]
    public void A_number_of_calls_of_which_some_fail_ends_with_their_error()
    {
        using var server = new BareServer(server: "no settings", _folder.FullName);
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        LoadOptions puts = new LoadOptions { Host = "127.0.0.1", Ports = [server.Port], KeySpace = 10 }.ForPreload();
        Assert.Equal(10, LoadGenerator.Run(puts, [], patience.Token).Latency.Count);

        LoadOptions reads = puts with { Workload = WorkloadKind.Range, KeySpace = 13, CallsMax = 13 };
        LoadFailedException failed = Assert.Throws<LoadFailedException>(() => LoadGenerator.Run(reads, [], patience.Token));

        Assert.Equal("an answer of only 0 bytes (3x)", failed.Message);
    }

    public void Dispose() => _folder.Delete(recursive: true);
}
