namespace Etcd.CommandLine.Tests.Commands;

/// <summary>Goal: a tool tells its own release, beside the version of etcd's tool that it follows.</summary>
public sealed class ReleaseTests
{
    [Fact]
    public async Task The_flag_prints_the_release_and_its_commit() =>
        Assert.Matches(@"^etcdctl of Etcd.Aspire \d+\.\d+\.\d+\S* \(commit ([0-9a-f]{8}|unknown)\)\n$", (await Ctl.RunAsync("--version")).Stdout);
}
