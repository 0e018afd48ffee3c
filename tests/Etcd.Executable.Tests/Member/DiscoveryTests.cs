using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Member;

/// <summary>Goal: the first members of a cluster find each other by the keys of another etcd, the original or this server.</summary>
public sealed class DiscoveryTests
{
    private const string Root = "/_etcd/registry/t1/";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false, Traits = ["Category", "Slow"])]
    [Needs("etcd")]
    public async Task Members_register_wait_for_each_other_and_become_a_cluster(bool byTheOriginal)
    {
        await using ServerProcess service = await ServerProcess.StartAsync(byTheOriginal ? ServerProgram.Real : ServerProgram.Ours, [], Token);
        await EtcdCtl.RunAsync(service.Endpoint, ["put", Root + "_config/size", "2"], Token);
        await using ServerProcess first = Create("a", service);
        await using ServerProcess second = Create("b", service);
        await first.LaunchAsync();
        await first.Process.WaitForLineAsync("waiting for peers from discovery service", Token);
        await second.StartAsync("ready to serve client requests", Token);
        await first.Process.WaitForLineAsync("ready to serve client requests", Token);

        CommandResult members = await EtcdCtl.RunAsync(first.Endpoint, ["member", "list"], Token);
        Assert.Contains($", a, http://{first.PeerEndpoint}, ", members.Stdout, StringComparison.Ordinal);
        Assert.Contains($", b, http://{second.PeerEndpoint}, ", members.Stdout, StringComparison.Ordinal);
        CommandResult keys = await EtcdCtl.RunAsync(service.Endpoint, ["get", Root + "members/", "--prefix"], Token);
        foreach (string member in members.Stdout.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            string[] parts = member.Split(", ");
            Assert.Contains($"{Root}members/{parts[0]}\n{parts[2]}={parts[3]}\n", keys.Stdout, StringComparison.Ordinal);
        }

        await using ServerProcess third = Create("c", service);
        await third.LaunchAsync();
        CommandResult refused = await third.Process.WaitForExitAsync(Token);
        Assert.Contains("discovery: cluster is full", refused.Output, StringComparison.Ordinal);
        Assert.Equal(1, refused.ExitCode);

        // With data nobody is asked any more.
        await service.KillAsync(Token);
        await second.KillAsync(Token);
        await second.StartAsync("ready to serve client requests", Token);
    }

    [Fact]
    public async Task A_cluster_that_nobody_has_announced_is_refused()
    {
        await using ServerProcess service = await ServerProcess.StartAsync(ServerProgram.Ours, [], Token);
        await using ServerProcess member = Create("a", service);
        await member.LaunchAsync();
        Assert.Contains(
            "discovery: size key not found: put the number of members into /_etcd/registry/t1/_config/size first", (await member.Process.WaitForExitAsync(Token)).Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("0")]
    [InlineData("876000h")]
    [Needs("etcd")]
    public async Task Member_serves_with_timeouts_beyond_the_timer_range(string time)
    {
        await using ServerProcess service = await ServerProcess.StartAsync(ServerProgram.Ours, ["--unsafe-no-fsync"], Token);
        await EtcdCtl.RunAsync(service.Endpoint, ["put", Root + "_config/size", "1"], Token);
        await using ServerProcess member = Create("m1", service);
        string[] flags = ["discovery-dial-timeout", "discovery-keepalive-time", "discovery-keepalive-timeout", "wait-cluster-ready-timeout"];
        member.Flags = [.. member.Flags, .. flags.Select(flag => $"--{flag}={time}")];
        await member.StartAsync("ready to serve client requests", Token);
        Assert.Equal("OK", (await EtcdCtl.RunAsync(member.Endpoint, ["put", "a", "b"], Token)).Stdout.Trim());
    }

    private static ServerProcess Create(string name, ServerProcess service)
    {
        var member = ServerProcess.Create(ServerProgram.Ours);
        member.Flags =
        [
            "--name", name, "--unsafe-no-fsync", "--initial-advertise-peer-urls", "http://" + member.PeerEndpoint,
            "--discovery-endpoints", service.ClientUrl, "--discovery-token", "t1",
        ];
        return member;
    }
}
