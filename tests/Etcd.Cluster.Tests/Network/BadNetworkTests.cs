using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Cluster.Tests.Network;

/// <summary>
/// Goal: members keep serving without DNS, and when their connections get stuck. Method: private namespaces with the system's resolver and TCP
/// stack. The members' names are in /etc/hosts; without them, lookups go to a DNS server that never responds.
/// </summary>
[Needs("ip", "nft", "unshare")]
public sealed class BadNetworkTests
{
    private const string Cluster = """
        server=$1
        ctl() { i=$1; shift; "$etcdctl" --endpoints 127.0.0.1:${i}2379 --dial-timeout 30s --command-timeout 30s "$@"; }
        etcdctl=$2
        echo '127.0.0.1 m1 m2 m3' >hosts
        echo 'nameserver 127.0.0.1' >resolv.conf
        echo 'hosts: files dns' >nsswitch.conf
        for file in hosts resolv.conf nsswitch.conf; do mount --bind $file /etc/$file; done
        export RES_OPTIONS='timeout:30 attempts:5'
        ip link set lo up
        nft 'add table inet bad; add chain inet bad in { type filter hook input priority 0; }; add rule inet bad in udp dport 53 drop'
        for i in 1 2 3; do
          "$server" --name m$i --unsafe-no-fsync --log-level debug 2>log$i \
            --listen-client-urls http://127.0.0.1:${i}2379 --advertise-client-urls http://127.0.0.1:${i}2379 \
            --listen-peer-urls http://127.0.0.1:${i}2380 --initial-advertise-peer-urls http://m$i:${i}2380 \
            --initial-cluster m1=http://m1:12380,m2=http://m2:22380,m3=http://m3:32380 &
          echo $! >pid$i
        done
        for i in 1 2 3; do until ctl $i put ready yes >/dev/null 2>&1; do sleep 0.1; done; done
        set -- $(ctl 1 endpoint status --cluster | sort | awk -F', ' '!/true/ { print substr($1, length($1) - 4, 1) }')
        follower=$1 other=$2

        """;

    [Fact]
    public async Task A_follower_dies_together_with_DNS_and_leases_are_still_renewed()
    {
        string output = await RunAsync("""
            lease=$(ctl $follower lease grant 600 | cut -d' ' -f2)
            : >hosts
            kill -9 $(cat pid$other)
            redials() { grep -c 'peer deactivated again' log$follower; }
            before=$(redials || true)
            until [ $(redials) -ge $((before + 12)) ]; do sleep 0.1; done
            ctl $follower lease keep-alive --once $lease | cut -d' ' -f3-
            ctl $follower put k v
            grep -c 'using the last known addresses' log$follower
            # At most one lookup for each member and peer.
            [ $(grep -c ':0035 ' /proc/net/udp) -le 4 ]
            """);

        Assert.Matches(@"^keepalived with TTL\(600\)\nOK\n[1-9]\n$", output);
    }

    [Fact]
    public async Task A_write_in_a_stuck_stream_is_sent_again_and_applied_once()
    {
        string output = await RunAsync("""
            port=$(printf %04X ${follower}2380)
            for dialer in $(awk -v port=$port '$4 == "01" && $2 ~ ":" port { print substr($3, 10) }' /proc/net/tcp); do
              nft add rule inet bad in tcp sport ${follower}2380 tcp dport $((0x$dialer)) drop
            done
            ctl $follower put k v
            ctl $other get k -w fields | grep '"Version"'
            """);

        Assert.Equal("OK\n\"Version\" : 1\n", output);
    }

    private static async Task<string> RunAsync(string steps)
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        await MemberNetwork.RequireAsync(token);
        using var folder = new TempFolder();

        // The members end with their PID namespace.
        CommandResult result = await CapturedProcess.RunAsync(
            "unshare",
            ["--net", "--pid", "--mount-proc", "--kill-child", "sh", "-ec", Cluster + steps, "sh", ServerProgram.Ours.Executable, CtlProgram.Own.Executable],
            folder: folder.Path,
            cancellation: token);

        Assert.True(result.ExitCode == 0, result.ToString());
        return result.Stdout;
    }
}
