using Etcd.Client.Tests;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;
using Google.Protobuf;

namespace Etcd.CommandLine.Tests.Connection;

/// <summary>Goal: commands succeed through another endpoint when a member cannot serve.</summary>
public sealed class FailOverTests
{
    private static readonly Dictionary<string, IMessage> Responses = new()
    {
        ["put k v"] = new PutResponse { Header = new() },
        ["get k --stream"] = new RangeStreamResponse { RangeResponse = new() { Header = new() } },
        ["lease keep-alive 1 --once"] = new LeaseKeepAliveResponse { Header = new(), ID = 1, TTL = 5 },
        ["lease keep-alive 1"] = new LeaseKeepAliveResponse { Header = new(), ID = 1 },
    };

    public static MatrixTheoryData<string, EtcdErrorId> Cases => new(Responses.Keys, [EtcdErrorId.MemberStalled, EtcdErrorId.NoLeader]);

    [Theory]
    [MemberData(nameof(Cases))]
    [Trait("Category", "CI")]
    public async Task A_refused_command_moves_to_the_next_endpoint(string command, EtcdErrorId refusal)
    {
        await using RefusingMembers members = await RefusingMembers.StartAsync(refusal, Responses[command]);

        CommandResult result = await Ctl.RunAsync(["--endpoints", members.Urls, "--command-timeout=1m", "--dial-timeout=1m", .. command.Split(' ')]);

        Assert.Equal((0, ""), (result.ExitCode, result.Stderr));
        Assert.InRange(members.Refusals, 2, int.MaxValue);
    }

    [Fact]
    public async Task A_watch_moves_on_and_asks_to_be_ended_by_a_member_that_cannot_serve()
    {
        var change = new WatchResponse { Header = new(), Events = { new Protocol.Mvccpb.Event { Kv = new() } } };
        await using RefusingMembers members = await RefusingMembers.StartAsync(EtcdErrorId.MemberStalled, change);

        await using var watch = new RunningCommand("--endpoints", members.Urls, "watch", "k");

        Assert.Equal(["PUT"], await watch.ReadAsync(1));
        Assert.True(members.WasLeaderRequired);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_keep_alive_leaves_a_silent_member()
    {
        await using CtlTestMember member = await CtlTestMember.StartAsync();
        await using var one = FaultProxy.Start("http://" + member.Endpoint);
        await using var other = FaultProxy.Start("http://" + member.Endpoint);
        string lease = (await member.AskAsync("lease", "grant", "600")).Split(' ')[1];
        one.Hold(ProxyDirection.ToClient);
        other.Hold(ProxyDirection.ToClient);
        await using var command = new RunningCommand(
            "--endpoints", $"{one.Url},{other.Url}", "--dial-timeout=1h", "--keepalive-timeout=1h", "lease", "keep-alive", lease);

        await UntilAsync(() => one.Accepted > 0 && other.Accepted > 0);

        one.Release();
        other.Release();
        Assert.Contains("TTL(600)", (await command.ReadAsync(1))[0], StringComparison.Ordinal);
    }
}
