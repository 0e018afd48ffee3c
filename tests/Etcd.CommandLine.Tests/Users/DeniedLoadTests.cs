using Etcd.Client;
using Etcd.Ctl.Utility.Checks;

namespace Etcd.CommandLine.Tests.Users;

/// <summary>Goal: <c>etcdctl check</c> counts denied writes as one error with etcd's text, although their keys differ.</summary>
public sealed class DeniedLoadTests
{
    [Fact]
    [Trait("Category", "CI")]
    public async Task Denied_writes_are_one_error()
    {
        await using CtlTestMember member = await CtlTestMember.StartAsync();
        await member.AskAsync("user", "add", "root:secret");
        await member.AskAsync("user", "add", "ann:secret");
        await member.AskAsync("auth", "enable");
        await using var client = new EtcdClient(new EtcdClientOptions { Endpoints = { $"http://{member.Endpoint}" }, Username = "ann", Password = "secret" });

        WriteStatistics statistics = await new WriteLoad([client], "check/", keyBytes: 8, valueBytes: 1).RunAsync(3, static () => { });

        Assert.Equal(KeyValuePair.Create("etcdserver: permission denied", 3), Assert.Single(statistics.Errors));
    }
}
