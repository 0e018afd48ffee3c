using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Executable.Tests.Member;

/// <summary>
/// Goal: a cluster on <c>localhost</c> forms, and the SDK reaches it, on a loopback like Windows'. Method: private namespaces, in which
/// <c>localhost</c> is ::1 first and a refusal never arrives.
/// </summary>
[Needs("ip", "nft", "unshare")]
public sealed class WindowsLoopbackTests
{
    private const string Script = """
        server=$1 ctl=$2 host=$3
        printf '::1 localhost\n127.0.0.1 localhost\n' >hosts
        echo 'multi on' >host.conf
        mount --bind hosts /etc/hosts
        export RESOLV_HOST_CONF=$PWD/host.conf
        ip link set lo up
        nft 'add table inet slow; add chain inet slow in { type filter hook input priority 0; }; add rule inet slow in tcp flags rst drop'
        for i in 1 2 3; do
          "$server" --name m$i --unsafe-no-fsync --log-level warn \
            --listen-client-urls "http://$host:${i}2379" --advertise-client-urls http://localhost:${i}2379 \
            --listen-peer-urls "http://$host:${i}2380" --initial-advertise-peer-urls http://localhost:${i}2380 \
            --initial-cluster m1=http://localhost:12380,m2=http://localhost:22380,m3=http://localhost:32380 &
        done
        put() { "$ctl" --endpoints http://localhost:${i}2379 --command-timeout 30s put k v; }
        for i in 1 2 3; do put || put || put; done
        """;

    [Theory]
    [InlineData("localhost")] // As the AppHost starts them.
    [InlineData("[::1]")] // 127.0.0.1 is dialed first, and never answers.
    public async Task A_cluster_forms_and_each_member_takes_writes(string listenHost)
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        await MemberNetwork.RequireAsync(token);
        using var folder = new TempFolder();

        // The members end with their PID namespace.
        CommandResult result = await CapturedProcess.RunAsync(
            "unshare",
            [
                "--net", "--pid", "--mount-proc", "--kill-child", "sh", "-ec", Script, "sh",
                ServerProgram.Ours.Executable, CtlProgram.Own.Executable, listenHost,
            ],
            folder: folder.Path,
            cancellation: token);

        Assert.True(result is { ExitCode: 0, Stdout: "OK\nOK\nOK\n" }, result.ToString());
    }
}
