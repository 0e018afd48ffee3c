using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Cluster.Tests.Membership;

/// <summary>
/// Goal: a member whose folder was deleted comes back by itself, with all that was acknowledged, although all members start together. Method: processes
/// that trust each other's certificates only, and users that must sign in; the real etcdctl.
/// </summary>
[Collection(ClusterQueues.Restarts)]
[Needs("etcd")]
public sealed class LostDiskTests : IDisposable
{
    private const int Keys = 100;

    private readonly TestCa _authority = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _authority.Dispose();

    [Fact]
    public async Task Member_without_its_data_directory_rejoins_as_a_new_voter_when_all_start_together()
    {
        TestCertificate own = _authority.Issue("member", ["127.0.0.1"]);
        IReadOnlyList<MemberAddresses> places = MemberAddresses.OnLoopback(3);
        await using var cluster = ServerCluster.Create(
            ServerProgram.Tested, places, "--unsafe-no-fsync", "--rejoin-after-data-loss", "--peer-client-cert-auth", $"--peer-trusted-ca-file={_authority.File}",
            $"--peer-cert-file={own.File}", $"--peer-key-file={own.Key}", "--bcrypt-cost=4");
        foreach (ClusterMember member in cluster.Members)
        {
            member.InitialCluster = string.Join(',', places.Select(static p => $"{p.Name}=https://{p.Peer}"));
            member.Flags = [.. member.Flags, $"--listen-peer-urls=https://{member.Addresses.Peer}", $"--initial-advertise-peer-urls=https://{member.Addresses.Peer}"];
        }

        await cluster.StartAsync(Token);
        await Load.PutAsync(cluster, "k", Keys, Token);
        await CtlAsync(cluster.Members[0], "user", "add", "root:secret");
        await CtlAsync(cluster.Members[0], "user", "grant-role", "root", "root");
        await CtlAsync(cluster.Members[0], "auth", "enable");

        await Task.WhenAll(cluster.Members.Select(static m => m.KillAsync(Token)));
        ClusterMember lost = cluster.Members[2];
        ulong old = lost.Id;
        lost.Wipe();
        await Task.WhenAll(cluster.Members.Select(static m => m.LaunchAsync()));
        await lost.Process.WaitForLineAsync("this member votes again, with the data of the others", Token);

        await lost.Process.WaitForLineAsync("ready to serve client requests", Token);
        string members = await CtlAsync(lost, "--user=root:secret", "member", "list");
        Assert.DoesNotContain($"{old:x}", members, StringComparison.Ordinal);
        Assert.Equal(3, members.Split('\n').Count(static line => line.Contains(", started, ", StringComparison.Ordinal) && line.EndsWith(", false", StringComparison.Ordinal)));
        for (int i = 0; i < Keys; i += 9)
            Assert.Equal($"{i}\n", await CtlAsync(lost, "--user=root:secret", "get", $"k{i}", "--print-value-only"));
    }

    private static async Task<string> CtlAsync(ClusterMember member, params string[] command)
    {
        CommandResult result = await EtcdCtl.RunAsync(member.Addresses.Client, command, Token);
        Assert.True(result.ExitCode == 0, result.ToString());
        return result.Stdout;
    }
}
