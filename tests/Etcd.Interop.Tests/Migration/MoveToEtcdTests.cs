using Etcd.Interop.Tests.Snapshots;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;
using Grpc.Net.Client;

namespace Etcd.Interop.Tests.Migration;

/// <summary>
/// Goal: whoever tried this server can go back to etcd with everything. Method: members of this server are stopped, <c>etcdutl migrate</c> makes
/// folders of theirs, and etcd 3.5.16 is started on them; it must say the same as they did.
/// </summary>
[Collection(ClusterQueues.Restarts)]
[Needs("etcd")]
public sealed class MoveToEtcdTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false, Traits = ["Category", "Slow"])]
    [InlineData(true)]
    public async Task Etcd_starts_on_a_migrated_data_directory(bool isKilled)
    {
        await using ServerProcess ours = await ServerProcess.StartAsync(ServerProgram.Ours, [], Token);
        await RichHistory.WriteAsync(ours.ClientUrl, Token);
        await AddUserAsync(ours.ClientUrl);
        StateDescription expected = await StateDescription.OfAsync(ours.ClientUrl, Token);
        await (isKilled ? ours.KillAsync(Token) : ours.TerminateAsync(Token));

        await using var etcd = ServerProcess.Create(ServerProgram.Real, "--unsafe-no-fsync");
        await MigrateAsync(ours.DataFolder, etcd.DataFolder);
        await etcd.StartAsync(Token);
        StateDescription found = await StateDescription.OfAsync(etcd.ClientUrl, Token);
        found.AssertSame(expected);
        Assert.Equal(expected.Ids, found.Ids);
        await RequireUserAsync(etcd.ClientUrl);

        // It is a member like any other, also after its next start.
        await RichHistory.GoOnAsync(etcd.ClientUrl, Token);
        found = await StateDescription.OfAsync(etcd.ClientUrl, Token);
        await etcd.KillAsync(Token);
        await etcd.StartAsync(Token);
        (await StateDescription.OfAsync(etcd.ClientUrl, Token)).AssertSame(found);
    }

    [Fact]
    public async Task Etcd_starts_on_a_data_directory_migrated_during_a_downgrade()
    {
        await using ServerCluster cluster = await ServerCluster.StartAsync(ServerProgram.Ours, 1, Token);
        await cluster.WaitForVersionAsync(Token);
        ClusterMember member = cluster.Members[0];
        var downgrade = new DowngradeRequest { Action = DowngradeRequest.Types.DowngradeAction.Enable, Version = "3.6" };
        await new Maintenance.MaintenanceClient(member.Channel).DowngradeAsync(downgrade, cancellationToken: Token);
        await Load.PutAsync(cluster, "k", 100, Token);
        await member.TerminateAsync(Token);

        await ReplaceAsync(member);
        await member.StartAsync(Token);
        await Load.RequireAsync(member, "k", 100, Token);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Stopped_cluster_migrates_to_etcd()
    {
        await using ServerCluster cluster = await ServerCluster.StartAsync(ServerProgram.Ours, 3, Token);
        await RichHistory.WriteAsync(cluster.Members[0].Addresses.ClientUrl, Token);
        StateDescription expected = await StateDescription.OfAsync(cluster.Members[0].Addresses.ClientUrl, Token);

        // Killed under load, the members differ in how far their logs are.
        foreach (ClusterMember member in cluster.Members)
            await member.KillAsync(Token);

        foreach (ClusterMember member in cluster.Members)
            Assert.Contains("Stop all", await ReplaceAsync(member), StringComparison.Ordinal);

        await cluster.StartAsync(Token);
        foreach (ClusterMember member in cluster.Members)
            (await StateDescription.OfAsync(member.Addresses.ClientUrl, Token)).AssertSame(expected);

        await Load.PutAsync(cluster, "after", 100, Token);
        await MemberContents.RequireEqualAsync(cluster, Token);
    }

    [Fact]
    public async Task Cluster_at_etcds_version_migrates_member_by_member_while_serving()
    {
        await using var cluster = ServerCluster.Create(
            ServerProgram.Ours, MemberAddresses.OnLoopback(3), "--unsafe-no-fsync", "--strict-reconfig-check=false", "--claimed-version=3.5");
        await cluster.StartAsync(Token);
        await cluster.WaitForVersionAsync(Token);
        await Load.PutAsync(cluster, "before", 200, Token);
        foreach (ClusterMember member in cluster.Members)
        {
            await member.TerminateAsync(Token);
            Assert.Contains("one at a time", await ReplaceAsync(member), StringComparison.Ordinal);
            await Load.PutAsync(cluster, "without " + member.Name, 50, Token);
            await cluster.StartAsync(Token);
        }

        await Load.PutAsync(cluster, "after", 200, Token);
        await MemberContents.RequireEqualAsync(cluster, Token);
        foreach (ClusterMember member in cluster.Members)
        {
            Assert.Equal(ServerProgram.Real, member.Program);
            await Load.RequireAsync(member, "before", 200, Token);
            await Load.RequireAsync(member, "without " + member.Name, 50, Token);
        }
    }

    [Theory]
    [InlineData("3.5", "one at a time")]
    [InlineData("3.7", "Stop all")]
    public async Task The_advice_works_for_a_cluster_without_writes_and_with_separate_logs(string version, string procedure)
    {
        await using var cluster = ServerCluster.Create(ServerProgram.Ours, MemberAddresses.OnLoopback(3));
        foreach (ClusterMember member in cluster.Members)
            member.Flags = ["--unsafe-no-fsync", $"--claimed-version={version}", $"--wal-dir={OldLogOf(member)}"];

        await cluster.StartAsync(Token);
        await cluster.WaitForVersionAsync(Token);
        var stopped = new Dictionary<string, DateTime>();
        foreach (ClusterMember[] group in cluster.Members.Chunk(procedure == "Stop all" ? 3 : 1))
        {
            await Task.WhenAll(group.Select(m => m.TerminateAsync(Token)));
            foreach (ClusterMember member in group)
            {
                string segment = Directory.GetFiles(OldLogOf(member), "*.wal").Single();
                stopped[segment] = File.GetLastWriteTimeUtc(segment);
                Assert.Contains(procedure, await FollowAdviceAsync(member, movesLog: member == cluster.Members[1]), StringComparison.Ordinal);
            }

            await cluster.StartAsync(Token);
        }

        await Load.PutAsync(cluster, "after", 10, Token);
        await MemberContents.RequireEqualAsync(cluster, Token);
        Assert.All(stopped, segment => Assert.Equal(segment.Value, File.GetLastWriteTimeUtc(segment.Key)));
    }

    private static string OldLogOf(ClusterMember member) => member.DataFolder + ".wal";

    /// <summary>Migrates a member, and changes its flags only as the printed text says.</summary>
    private static async Task<string> FollowAdviceAsync(ClusterMember member, bool movesLog)
    {
        string said = await UtlProgram.RunAsync(
            "migrate", "--data-dir", member.DataFolder, "--wal-dir", OldLogOf(member), "--target-version=3.5", "--output-dir", member.DataFolder + ".new");
        string dropped = Between("such as ", ".") + Between("Remove ", ",");
        member.Program = ServerProgram.Real;
        member.Flags =
            [.. member.Flags.Where(f => !dropped.Contains(f.Split('=')[0], StringComparison.Ordinal)), "--data-dir=" + Between("--data-dir ", " and ")];
        if (movesLog)
        {
            string moved = OldLogOf(member) + ".new";
            Directory.Move(Between("first move ", " to "), moved);
            member.Flags = [.. member.Flags, $"--wal-dir={moved}"];
        }

        return said;

        string Between(string before, string after) => said.Split(before)[1].Split(after)[0];
    }

    /// <summary>Puts etcd and a migrated folder in the place of a member.</summary>
    /// <returns>What the migration said.</returns>
    private static async Task<string> ReplaceAsync(ClusterMember member)
    {
        string migrated = member.DataFolder + ".new";
        string said = await MigrateAsync(member.DataFolder, migrated);
        Directory.Delete(member.DataFolder, recursive: true);
        Directory.Move(migrated, member.DataFolder);
        member.Program = ServerProgram.Real;
        member.Flags = ["--unsafe-no-fsync", "--strict-reconfig-check=false"];
        return said;
    }

    private static Task<string> MigrateAsync(string from, string to) =>
        UtlProgram.RunAsync("migrate", "--data-dir", from, "--target-version", "3.5", "--output-dir", to);

    private static async Task AddUserAsync(string url)
    {
        using var channel = GrpcChannel.ForAddress(url);
        var auth = new Auth.AuthClient(channel);
        await auth.RoleAddAsync(new AuthRoleAddRequest { Name = "r" }, cancellationToken: Token);
        await auth.UserAddAsync(new AuthUserAddRequest { Name = "u", Password = "pw" }, cancellationToken: Token);
        await auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "u", Role = "r" }, cancellationToken: Token);
    }

    private static async Task RequireUserAsync(string url)
    {
        using var channel = GrpcChannel.ForAddress(url);
        AuthUserGetResponse user = await new Auth.AuthClient(channel).UserGetAsync(new AuthUserGetRequest { Name = "u" }, cancellationToken: Token);
        Assert.Equal(["r"], user.Roles);
    }
}
