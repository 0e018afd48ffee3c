using Etcd.Interop.Tests.Snapshots;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Interop.Tests.Migration;

/// <summary>
/// Goal: people swap the program and keep the data folder. Method: etcd 3.5.16 writes a folder and is ended; it says itself, started again on a
/// copy, what is in it; this server is started on the folder and must say the same.
/// </summary>
[Needs("etcd")]
public sealed class DataDirectoryTakeOverTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("etcd-takeover-");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_database_that_is_larger_than_the_memory_is_taken_over()
    {
        await using ServerProcess etcd = await ServerProcess.StartAsync(ServerProgram.Real, [], Token);
        using (var channel = GrpcChannel.ForAddress(etcd.ClientUrl))
        {
            var kv = new KV.KVClient(channel);
            var value = ByteString.CopyFrom(new byte[1 << 20]);
            for (int i = 0; i < 300; i++)
                await kv.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8($"{i}"), Value = value }, cancellationToken: Token);
        }

        await etcd.TerminateAsync(Token);
        await using var ours = ServerProcess.Create(ServerProgram.Ours, "--unsafe-no-fsync");
        ours.Environment = HeapLimit.Variables(192);
        Directory.Move(etcd.DataFolder, ours.DataFolder);
        await ours.StartAsync(Token);
        await HeapLimit.RequireAsync(ours.ClientUrl, 192);
        Assert.Equal(301, await RevisionAsync(ours.ClientUrl));
    }

    /// <summary>Killed while clients write everything that there is to write.</summary>
    [Theory]
    [InlineData(false, Traits = ["Category", "Slow"])]
    [InlineData(true)]
    public async Task A_member_that_was_killed_under_load_is_taken_over(bool hasOtherWalFolder)
    {
        await using var etcd = ServerProcess.Create(ServerProgram.Real, "--snapshot-count", "500", "--unsafe-no-fsync");
        await using var ours = ServerProcess.Create(ServerProgram.Ours, "--unsafe-no-fsync");
        if (hasOtherWalFolder)
        {
            etcd.Flags = [.. etcd.Flags, "--wal-dir", Path.Combine(_folder.FullName, "wal")];
            ours.Flags = [.. ours.Flags, "--wal-dir", Path.Combine(_folder.FullName, "copy", "wal")];
        }

        await etcd.StartAsync(Token);
        await RichHistory.WriteAsync(etcd.ClientUrl, Token);
        await AddUsersAsync(etcd.ClientUrl);
        using (var end = CancellationTokenSource.CreateLinkedTokenSource(Token))
        {
            Task<int>[] writers = [.. Enumerable.Range(0, 8).Select(seed => WriteAsync(etcd.ClientUrl, seed, end.Token))];
            await etcd.Process.WaitUntilAsync("some history", async () => await RevisionAsync(etcd.ClientUrl) > 4000, Token);
            await etcd.KillAsync(Token);
            await end.CancelAsync();
            await Task.WhenAll(writers);
        }

        Copy(etcd.DataFolder, ours.DataFolder);
        if (hasOtherWalFolder)
            Copy(Path.Combine(_folder.FullName, "wal"), Path.Combine(_folder.FullName, "copy", "wal"));

        await etcd.StartAsync(Token);
        await ours.StartAsync(Token);
        Assert.Contains(ours.Process.Lines, l => l.Contains("took over the data of etcd", StringComparison.Ordinal));
        StateDescription expected = await StateDescription.OfAsync(etcd.ClientUrl, Token);
        (await StateDescription.OfAsync(ours.ClientUrl, Token)).AssertSame(expected);
        Assert.Equal(await UsersAsync(etcd.ClientUrl), await UsersAsync(ours.ClientUrl));

        // It is a member like any other now.
        await RichHistory.GoOnAsync(etcd.ClientUrl, Token);
        await RichHistory.GoOnAsync(ours.ClientUrl, Token);
        await ours.KillAsync(Token);
        await ours.StartAsync(Token);
        (await StateDescription.OfAsync(ours.ClientUrl, Token)).AssertSame(await StateDescription.OfAsync(etcd.ClientUrl, Token));
    }

    [Fact]
    public async Task Three_members_that_were_restored_as_documented_are_one_cluster_with_all_data()
    {
        string file = Path.Combine(_folder.FullName, "backup.db");
        StateDescription expected;
        await using (ServerProcess etcd = await ServerProcess.StartAsync(ServerProgram.Real, [], Token))
        {
            await RichHistory.WriteAsync(etcd.ClientUrl, Token);
            expected = await StateDescription.OfAsync(etcd.ClientUrl, Token);
            await SucceedAsync(RealEtcd.Ctl, "--endpoints", etcd.Endpoint, "snapshot", "save", file);
        }

        IReadOnlyList<MemberAddresses> places = MemberAddresses.OnLoopback(3);
        await using var cluster = ServerCluster.Create(ServerProgram.Ours, places, "--unsafe-no-fsync");
        foreach (ClusterMember member in cluster.Members)
        {
            await SucceedAsync(
                RealEtcd.Util, "snapshot", "restore", file, "--data-dir", member.DataFolder, "--name", member.Name, "--initial-cluster", member.InitialCluster,
                "--initial-cluster-token", "test", "--initial-advertise-peer-urls", member.Addresses.PeerUrl);
        }

        await cluster.StartAsync(Token);
        foreach (ClusterMember member in cluster.Members)
            (await StateDescription.OfAsync(member.Addresses.ClientUrl, Token)).AssertSame(expected);

        await new ClusterClient(cluster.Members).PutAsync("after", "1", Token);
        await MemberContents.RequireEqualAsync(cluster, Token);
    }

    [Fact]
    public async Task Etcd_and_etcdutl_refuse_a_data_directory_that_this_server_has_used()
    {
        await using ServerProcess member = await ServerProcess.StartAsync(ServerProgram.Ours, [], Token);
        await PutAsync(member.ClientUrl, "a");
        await member.TerminateAsync(Token);
        string database = Path.Combine(member.DataFolder, "member", "snap", "db");
        string target = Path.Combine(_folder.FullName, "target");
        foreach (string[] command in (string[][])
            [
                ["snapshot", "status", database],
                ["snapshot", "restore", database, "--data-dir", target],
                ["snapshot", "restore", database, "--data-dir", target + "2", "--skip-hash-check"],
                ["defrag", "--data-dir", member.DataFolder],
                ["backup", "--data-dir", member.DataFolder, "--backup-dir", target + "3"],
            ])
        {
            CommandResult result = await CapturedProcess.RunAsync(RealEtcd.Util, command, cancellation: Token);
            Assert.True(result.ExitCode != 0, $"etcdutl {string.Join(' ', command)}: {result}");
        }

        CommandResult etcd = await CapturedProcess.RunAsync(
            RealEtcd.Server,
            ["--data-dir", member.DataFolder, "--listen-client-urls", member.ClientUrl, "--advertise-client-urls", member.ClientUrl, "--listen-peer-urls", "http://" + member.PeerEndpoint],
            cancellation: Token);
        Assert.NotEqual(0, etcd.ExitCode);
        Assert.Contains("invalid database", etcd.Output, StringComparison.Ordinal);

        // The way back.
        string file = Path.Combine(_folder.FullName, "export.db");
        await SucceedAsync(ServerProgram.Ours.Executable, "snapshot", "export", file, "--data-dir", member.DataFolder);
        await SucceedAsync(RealEtcd.Util, "snapshot", "restore", file, "--data-dir", target + "4");
        await member.StartAsync(Token);
        Assert.Equal(2, await RevisionAsync(member.ClientUrl));
    }

    private static async Task SucceedAsync(string program, params string[] arguments)
    {
        CommandResult result = await CapturedProcess.RunAsync(program, arguments, cancellation: Token);
        Assert.True(result.ExitCode == 0, result.ToString());
    }

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (string folder in Directory.EnumerateDirectories(from, "*", SearchOption.AllDirectories))
            Directory.CreateDirectory(Path.Combine(to, Path.GetRelativePath(from, folder)));

        foreach (string file in Directory.EnumerateFiles(from, "*", SearchOption.AllDirectories))
            File.Copy(file, Path.Combine(to, Path.GetRelativePath(from, file)));
    }

    private static async Task<long> RevisionAsync(string url)
    {
        using var channel = GrpcChannel.ForAddress(url);
        StatusResponse status = await new Maintenance.MaintenanceClient(channel).StatusAsync(new StatusRequest(), cancellationToken: Token);
        return status.Header.Revision;
    }

    private static async Task PutAsync(string url, string key)
    {
        using var channel = GrpcChannel.ForAddress(url);
        await new KV.KVClient(channel).PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8(key) }, cancellationToken: Token);
    }

    /// <summary>Users and roles; authentication stays off, so that everything can be asked.</summary>
    private static async Task AddUsersAsync(string url)
    {
        using var channel = GrpcChannel.ForAddress(url);
        var auth = new Auth.AuthClient(channel);
        await auth.UserAddAsync(new AuthUserAddRequest { Name = "root", Password = "pw" }, cancellationToken: Token);
        await auth.UserAddAsync(new AuthUserAddRequest { Name = "u", Password = "pw2" }, cancellationToken: Token);
        await auth.RoleAddAsync(new AuthRoleAddRequest { Name = "root" }, cancellationToken: Token);
        await auth.RoleAddAsync(new AuthRoleAddRequest { Name = "r" }, cancellationToken: Token);
        await auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "root", Role = "root" }, cancellationToken: Token);
        await auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "u", Role = "r" }, cancellationToken: Token);
        await auth.AuthEnableAsync(new AuthEnableRequest(), cancellationToken: Token);
        AuthenticateResponse token = await auth.AuthenticateAsync(new AuthenticateRequest { Name = "root", Password = "pw" }, cancellationToken: Token);
        await auth.AuthDisableAsync(new AuthDisableRequest(), new Grpc.Core.Metadata { { "token", token.Token } }, cancellationToken: Token);
    }

    private static async Task<string> UsersAsync(string url)
    {
        using var channel = GrpcChannel.ForAddress(url);
        var auth = new Auth.AuthClient(channel);
        AuthStatusResponse status = await auth.AuthStatusAsync(new AuthStatusRequest(), cancellationToken: Token);
        AuthUserGetResponse user = await auth.UserGetAsync(new AuthUserGetRequest { Name = "u" }, cancellationToken: Token);
        AuthRoleListResponse roles = await auth.RoleListAsync(new AuthRoleListRequest(), cancellationToken: Token);
        return $"{status.AuthRevision} {status.Enabled} {user.Roles} {roles.Roles}";
    }

    /// <summary>Puts, transactions, deletes, leases and compactions, from a seed, until the member is gone.</summary>
    private static async Task<int> WriteAsync(string url, int seed, CancellationToken cancellation)
    {
        using var channel = GrpcChannel.ForAddress(url);
        var kv = new KV.KVClient(channel);
        var leases = new Lease.LeaseClient(channel);
        var random = new Random(seed);
        long lease = 0;
        int done = 0;
        try
        {
            for (; ; done++)
            {
                var key = ByteString.CopyFromUtf8($"load/{random.Next(300)}");
                var put = new PutRequest { Key = key, Value = ByteString.CopyFrom(new byte[random.Next(500)]), Lease = random.Next(4) == 0 ? lease : 0 };
                switch (random.Next(40))
                {
                    case 0:
                        lease = (await leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = 10_000 }, cancellationToken: cancellation)).ID;
                        break;
                    case 1 when lease != 0:
                        long revoked = lease;
                        lease = 0;
                        await leases.LeaseRevokeAsync(new LeaseRevokeRequest { ID = revoked }, cancellationToken: cancellation);
                        break;
                    case 2 when seed == 0:
                        PutResponse now = await kv.PutAsync(put, cancellationToken: cancellation);
                        await kv.CompactAsync(new CompactionRequest { Revision = now.Header.Revision - 100 }, cancellationToken: cancellation);
                        break;
                    case < 10:
                        await kv.DeleteRangeAsync(new DeleteRangeRequest { Key = key }, cancellationToken: cancellation);
                        break;
                    case < 16:
                        await kv.TxnAsync(new TxnRequest
                        {
                            Compare = { new Compare { Key = key, Target = Compare.Types.CompareTarget.Version, Result = Compare.Types.CompareResult.Greater, Version = 1 } },
                            Success = { new RequestOp { RequestPut = put }, new RequestOp { RequestPut = new PutRequest { Key = ByteString.CopyFromUtf8("txn") } } },
                            Failure = { new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = key } } },
                        }, cancellationToken: cancellation);
                        break;
                    default:
                        await kv.PutAsync(put, cancellationToken: cancellation);
                        break;
                }
            }
        }
        catch (RpcException)
        {
            // It was killed.
            return done;
        }
    }
}
