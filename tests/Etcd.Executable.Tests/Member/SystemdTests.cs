using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Grpc.Net.Client;

namespace Etcd.Executable.Tests.Member;

/// <summary>Goal: etcd's unit for systemd, which is of Type=notify, works with this program. Method: a socket in the place of systemd's.</summary>
public sealed class SystemdTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>The machines of a new cluster may be started one after the other, each by a command that waits for systemd.</summary>
    [Fact]
    public async Task New_member_notifies_systemd_while_waiting_for_its_peers()
    {
        await using var server = ServerProcess.Create(ServerProgram.Ours, "--wait-cluster-ready-timeout=10ms");
        server.Flags =
        [
            .. server.Flags, $"--initial-advertise-peer-urls=http://{server.PeerEndpoint}",
            $"--initial-cluster=default=http://{server.PeerEndpoint},other=http://127.0.0.1:{FreePorts.Take()}",
        ];
        using NotifySocket systemd = Listen(server);
        await server.LaunchAsync();
        Assert.Equal("READY=1", await systemd.ReceiveAsync(server.Process, Token));
        Assert.Equal(0, (await server.TerminateAsync(Token)).ExitCode);
    }

    [Fact]
    public async Task Systemd_is_notified_of_readiness_and_shutdown()
    {
        await using var server = ServerProcess.Create(ServerProgram.Ours, "--unsafe-no-fsync");
        using NotifySocket systemd = Listen(server);
        await server.LaunchAsync();

        Assert.Equal("READY=1", await systemd.ReceiveAsync(server.Process, Token));
        using var channel = GrpcChannel.ForAddress(server.ClientUrl);
        await new KV.KVClient(channel).PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("k") }, cancellationToken: Token);
        Assert.Equal(0, (await server.TerminateAsync(Token)).ExitCode);
        Assert.Equal("STOPPING=1", await systemd.ReceiveAsync(server.Process, Token));
    }

    [Fact]
    public async Task Missing_notify_socket_does_not_stop_the_member()
    {
        await using var server = ServerProcess.Create(ServerProgram.Ours, "--unsafe-no-fsync");
        server.Environment = new Dictionary<string, string> { [NotifySocket.Variable] = Path.Combine(server.Folder, "nobody") };
        await server.StartAsync(Token);

        CommandResult result = await server.TerminateAsync(Token);

        Assert.Equal(0, result.ExitCode);
        Assert.Contains("failed to notify systemd", result.Output, StringComparison.Ordinal);
    }

    private static NotifySocket Listen(ServerProcess server)
    {
        var systemd = new NotifySocket(Path.Combine(server.Folder, "notify"));
        server.Environment = systemd.Environment;
        return systemd;
    }
}
