namespace Etcd.Executable.Tests.Installations;

/// <summary>
/// How documentation starts etcd: environment variables, "etcd", and its flags, one line a member; or a configuration file. The values that belong to a
/// machine are the test's: $H0 to $H2 hosts, $C the client port, $P the peer port, $M another one, $DATA the data folder, $CERT, $KEY and $CA files.
/// </summary>
/// <param name="Name">Whose documentation, and which start.</param>
/// <param name="Commands">The lines.</param>
/// <param name="File">The configuration file; null for none.</param>
/// <param name="Refusal">Why this server does not start so; null if it does.</param>
internal sealed record DocumentedStart(string Name, string Commands, string? File = null, string? Refusal = null)
{
    private const string Kubeadm =
        "etcd --advertise-client-urls=https://$H0:$C --cert-file=$CERT --client-cert-auth=true --data-dir=$DATA --initial-advertise-peer-urls=https://$H0:$P "
        + "--initial-cluster=node=https://$H0:$P --key-file=$KEY --listen-client-urls=https://127.0.0.1:$C,https://$H0:$C --listen-metrics-urls=http://127.0.0.1:$M "
        + "--listen-peer-urls=https://$H0:$P --name=node --peer-cert-file=$CERT --peer-client-cert-auth=true --peer-key-file=$KEY --peer-trusted-ca-file=$CA "
        + "--snapshot-count=10000 --trusted-ca-file=$CA ";

    private const string Three = "infra0=http://$H0:$P,infra1=http://$H1:$P,infra2=http://$H2:$P";
    private const string ThreeSecure = "infra0=https://$H0:$P,infra1=https://$H1:$P,infra2=https://$H2:$P";

    /// <summary>All of them.</summary>
    public static IReadOnlyList<DocumentedStart> All { get; } =
    [
        new("kubeadm to 1.33", Kubeadm + "--experimental-initial-corrupt-check=true --experimental-watch-progress-notify-interval=5s"),
        new("kubeadm from 1.34", Kubeadm + "--feature-gates=InitialCorruptCheck=true --watch-progress-notify-interval=5s"),
        new("kubeadm, external cluster", OfThree(
            "etcd --name=infra$I --data-dir=$DATA --initial-cluster=" + ThreeSecure + " --initial-cluster-state=new --listen-peer-urls=https://$H$I:$P "
            + "--listen-client-urls=https://$H$I:$C --advertise-client-urls=https://$H$I:$C --initial-advertise-peer-urls=https://$H$I:$P --cert-file=$CERT "
            + "--key-file=$KEY --trusted-ca-file=$CA --client-cert-auth=true --peer-cert-file=$CERT --peer-key-file=$KEY --peer-trusted-ca-file=$CA --peer-client-cert-auth=true")),
        new("Patroni, first steps", "etcd --data-dir=data/etcd"),
        new("Patroni, first steps with the v2 API", "etcd --data-dir=data/etcd --enable-v2=true", Refusal: "--enable-v2: the v2 API is not supported"),
        new("Patroni, container", "etcd --data-dir $DATA -advertise-client-urls=http://127.0.0.1:$C -listen-client-urls=http://127.0.0.1:$C"),
        new("Patroni, composition", OfThree(
            "ETCD_LISTEN_PEER_URLS=http://$H$I:$P ETCD_LISTEN_CLIENT_URLS=http://$H$I:$C ETCD_INITIAL_CLUSTER=" + Three + " ETCD_INITIAL_CLUSTER_STATE=new "
            + "ETCD_INITIAL_CLUSTER_TOKEN=tutorial ETCD_UNSUPPORTED_ARCH=arm64 etcd --name infra$I --initial-advertise-peer-urls http://$H$I:$P "
            + "--auto-compaction-retention=1 -advertise-client-urls http://$H$I:$C")),
        new("APISIX, composition", "ETCD_ENABLE_V2=true ALLOW_NONE_AUTHENTICATION=yes ETCD_ADVERTISE_CLIENT_URLS=http://etcd:$C ETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:$C etcd"),
        new("APISIX, TLS", "ETCD_ADVERTISE_CLIENT_URLS=https://127.0.0.1:$C ETCD_LISTEN_CLIENT_URLS=https://127.0.0.1:$C ETCD_CERT_FILE=$CERT ETCD_KEY_FILE=$KEY etcd"),
        new("APISIX, mutual TLS",
            "ETCD_ADVERTISE_CLIENT_URLS=https://127.0.0.1:$C ETCD_LISTEN_CLIENT_URLS=https://127.0.0.1:$C ETCD_CERT_FILE=$CERT ETCD_KEY_FILE=$KEY "
            + "ETCD_CLIENT_CERT_AUTH=true ETCD_TRUSTED_CA_FILE=$CA etcd"),
        new("APISIX, configuration file: etcd's own sample", "etcd --config-file $FILE", File: SampleFile("enable-v2: true\ndebug: false")),
        new("etcd 3.7, sample file", "etcd --config-file=$FILE", File: SampleFile(
            "self-signed-cert-validity: 1\nlog-level: debug\ncipher-suites: [\n  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,\n  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384\n]\n"
            + "tls-min-version: 'TLS1.2'\ntls-max-version: 'TLS1.3'")),
        new("Milvus, composition",
            "ETCD_AUTO_COMPACTION_MODE=revision ETCD_AUTO_COMPACTION_RETENTION=1000 ETCD_QUOTA_BACKEND_BYTES=4294967296 ETCD_SNAPSHOT_COUNT=50000 "
            + "etcd -advertise-client-urls=http://127.0.0.1:$C -listen-client-urls http://127.0.0.1:$C --data-dir $DATA"),
        new("Milvus, configuration file", "ETCD_CONFIG_FILE=$FILE etcd", File:
            "listen-client-urls: http://127.0.0.1:$C\nadvertise-client-urls: http://127.0.0.1:$C\nquota-backend-bytes: 4294967296\nauto-compaction-mode: revision\n"
            + "auto-compaction-retention: '1000'\nlisten-peer-urls: http://127.0.0.1:$P"),
        new("Debian, unit file", "DAEMON_ARGS= ETCD_NAME=host ETCD_DATA_DIR=$DATA etcd"),
        new("Debian, clustering, static", OfThree(
            "etcd --name infra$I --initial-advertise-peer-urls http://$H$I:$P --listen-peer-urls http://$H$I:$P --listen-client-urls http://$H$I:$C,http://127.0.0.1:$C "
            + "--advertise-client-urls http://$H$I:$C --initial-cluster-token etcd-cluster-1 --initial-cluster " + Three + " --initial-cluster-state new")),
        new("Debian, clustering, certificates of its own", OfThree(
            "etcd --name infra$I --initial-advertise-peer-urls https://$H$I:$P --listen-peer-urls https://$H$I:$P --listen-client-urls https://$H$I:$C,https://127.0.0.1:$C "
            + "--advertise-client-urls https://$H$I:$C --initial-cluster-token etcd-cluster-1 --initial-cluster " + ThreeSecure + " --initial-cluster-state new "
            + "--auto-tls --peer-auto-tls")),
        new("Debian, clustering, v2 discovery",
            "etcd --name infra0 --initial-advertise-peer-urls http://$H0:$P --listen-peer-urls http://$H0:$P --listen-client-urls http://$H0:$C "
            + "--advertise-client-urls http://$H0:$C --discovery https://discovery.etcd.io/3e86 --discovery-fallback exit",
            Refusal: "v2 discovery is not supported"),
        new("Debian, clustering, v2 proxy", "etcd --proxy on --discovery-srv example.com", Refusal: "--proxy=on: the v2 proxy is not supported"),
        new("Debian, containers",
            "etcd -name=node1 -advertise-client-urls=http://$H0:$C -initial-advertise-peer-urls=http://$H0:$P -listen-client-urls=http://127.0.0.1:$C,http://127.0.0.1:$M "
            + "-listen-peer-urls=http://$H0:$P -initial-cluster=node1=http://$H0:$P"),
        new("Debian, security",
            "etcd --name infra0 --data-dir infra0 --client-cert-auth --trusted-ca-file=$CA --cert-file=$CERT --key-file=$KEY --advertise-client-urls https://127.0.0.1:$C "
            + "--listen-client-urls https://127.0.0.1:$C --cipher-suites TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384 --host-whitelist localhost"),
        new("Debian, maintenance and limits", "etcd --auto-compaction-retention=1 --quota-backend-bytes=16777216 --max-request-bytes 1048576 --debug --logger=zap --log-outputs=stderr"),
        new("Debian, gRPC proxy", "etcd grpc-proxy start --endpoints=localhost:$C --listen-addr=127.0.0.1:$M", Refusal: "this server has no grpc-proxy"),
    ];

    public override string ToString() => Name;

    private static string OfThree(string command) =>
        string.Join('\n', Enumerable.Range(0, 3).Select(i => command.Replace("$I", $"{i}", StringComparison.Ordinal)));

    /// <summary>The keys and values of etcd's sample file, etcd.conf.yml.sample; what differs between its versions is given.</summary>
    private static string SampleFile(string ofThisVersion) => $$"""
        name: 'default'
        data-dir:
        wal-dir:
        snapshot-count: 10000
        heartbeat-interval: 100
        election-timeout: 1000
        quota-backend-bytes: 0
        listen-peer-urls: http://localhost:$P
        listen-client-urls: http://localhost:$C
        max-snapshots: 5
        max-wals: 5
        cors:
        initial-advertise-peer-urls: http://localhost:$P
        advertise-client-urls: http://localhost:$C
        discovery:
        discovery-fallback: 'proxy'
        discovery-proxy:
        discovery-srv:
        initial-cluster:
        initial-cluster-token: 'etcd-cluster'
        initial-cluster-state: 'new'
        strict-reconfig-check: false
        enable-pprof: true
        proxy: 'off'
        proxy-failure-wait: 5000
        proxy-refresh-interval: 30000
        proxy-dial-timeout: 1000
        proxy-write-timeout: 5000
        proxy-read-timeout: 0
        client-transport-security:
          cert-file:
          key-file:
          client-cert-auth: false
          trusted-ca-file:
          auto-tls: false
        peer-transport-security:
          cert-file:
          key-file:
          client-cert-auth: false
          trusted-ca-file:
          auto-tls: false
          allowed-cn:
          allowed-hostname:
        logger: zap
        log-outputs: [stderr]
        force-new-cluster: false
        auto-compaction-mode: periodic
        auto-compaction-retention: "1"
        {{ofThisVersion}}
        """;
}
