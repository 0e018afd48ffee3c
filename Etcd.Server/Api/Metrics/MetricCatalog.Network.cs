using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Grpc.Core;

namespace Etcd.Server.Api.Metrics;

/// <content>The network: other members and clients.</content>
internal sealed partial class MetricCatalog
{
    private const string UnknownSender = "UNKNOWN_SNAPSHOT_SENDER";

    private static readonly StatusCode[] Codes =
        [.. Enumerable.Range((int)StatusCode.OK, (int)StatusCode.Unauthenticated + 1).Select(static code => (StatusCode)code)];

    private (string Id, PeerTraffic Traffic)[] Others =>
        [.. _metrics.Peers.Peers.Select(p => (p.Key.ToString(), p.Value)).OrderBy(p => p.Item1, StringComparer.Ordinal)];

    private IEnumerable<Metric> Peers() =>
    [
        Counter("etcd_network_peer_sent_bytes_total", "The total number of bytes sent to peers.", () => PerPeer("To", c => c.SentBytes)),
        Counter(
            "etcd_network_peer_sent_failures_total",
            "The total number of send failures from peers.",
            () => PerPeer("To", c => c.SentFailures).Where(static s => s.Value != 0)),
        Counter(
            "etcd_network_peer_received_bytes_total",
            "The total number of bytes received from peers.",
            () => PerPeer("From", c => c.ReceivedBytes)),
        Counter(
            "etcd_network_peer_received_failures_total",
            "The total number of receive failures from peers.",
            () => PerPeer("From", c => c.ReceivedFailures).Where(static s => s.Value != 0)
                .Concat(_metrics.Peers.ReceiveFailuresByAddress.Select(f => new Sample(f.Value, ("From", Shown(f.Key)))))),
        Gauge(
            "etcd_server_certificate_expiry_timestamp_seconds",
            "The earliest expiry of the certificates in the flag's file, in Unix time; 0 if the file or its key is unusable.",
            () => _metrics.CertificateExpiry().Select(static c => new Sample(c.UnixSeconds, ("flag", c.Flag))))
            .As("etcd.server.certificate.expiry", "s"),
        Gauge(
            "etcd_server_client_plaintext_connections",
            "Open client connections that have made a request without TLS.",
            () => api.Admission.Exposed.PlaintextOpen)
            .As("etcd.server.client.plaintext.open", "{connection}"),
        Counter(
            "etcd_server_client_plaintext_connects_total",
            "Client connections that have made a request without TLS.",
            () => api.Admission.Exposed.PlaintextTotal)
            .As("etcd.server.client.plaintext.connects", "{connection}"),
        .. Connections(),
        .. SnapshotsToPeers(),
        .. SnapshotsFromPeers(),
        Histogram(
            "etcd_snap_db_save_total_duration_seconds", "The total latency distributions of v3 snapshot save", _metrics.Peers.SnapshotSaves),
        Histogram(
            "etcd_snap_db_fsync_duration_seconds", "The latency distributions of fsyncing .snap.db file", _metrics.Peers.SnapshotSyncs),
        Histogram(
            "etcd_network_peer_round_trip_time_seconds",
            "Round-Trip-Time histogram between peers",
            () => Others.Select(static p => new Sample(p.Traffic.RoundTrip, ("To", p.Id))),
            added => _metrics.Peers.Added = added).As("etcd.server.peer.round_trip.duration", "s"),
        // etcd has no such metric; with etcd, one compares the members' applied proposals.
        Gauge(
            "etcd_server_peer_lag_entries",
            "Log entries that the other member lacks; only the leader knows.",
            Lags).As("etcd.server.peer.lag", "{entry}"),
    ];

    private IEnumerable<Metric> Connections()
    {
        string self = api.Status.MemberId.ToString();
        return
        [
            Gauge(
                "etcd_network_active_peers",
                "The current number of active peer connections.",
                () => Others.Select(p => new Sample(p.Traffic.Active, ("Local", self), ("Remote", p.Id)))),
            Counter(
                "etcd_network_disconnected_peers_total",
                "The total number of disconnected peers.",
                () => Others.Select(p => new Sample(p.Traffic.Disconnects.Value, ("Local", self), ("Remote", p.Id)))),
            Gauge(
                "etcd_network_known_peers",
                "The current number of known peers.",
                () => api.Status.Members.Select(m => new Sample(1, ("Local", self), ("Remote", m.Id.ToString())))),
        ];
    }

    private IEnumerable<Sample> Lags()
    {
        IReadOnlyList<MemberProgress> all = _metrics.Progress();
        MemberId self = api.Status.MemberId;
        ulong last = all.FirstOrDefault(p => p.Member == self).Match.Value;
        // Before a member's first response, a new leader does not know where that member's log ends.
        return all.Where(p => p.Member != self && p.Match != default)
            .Select(p => new Sample(last - Math.Min(last, p.Match.Value), ("To", p.Member.ToString())));
    }

    private IEnumerable<Metric> SnapshotsToPeers()
    {
        IEnumerable<(string Id, PeerTraffic Traffic)> Receivers() =>
            Others.Where(static p => p.Traffic.SnapshotsSent.Value + p.Traffic.SnapshotSendFailures.Value + p.Traffic.SnapshotsBeingSent.Value > 0);
        return
        [
            Counter(
                "etcd_network_snapshot_send_success",
                "Total number of successful snapshot sends",
                () => Receivers().Select(static p => new Sample(p.Traffic.SnapshotsSent.Value, ("To", p.Id)))),
            Counter(
                "etcd_network_snapshot_send_failures",
                "Total number of snapshot send failures",
                () => Receivers().Select(static p => new Sample(p.Traffic.SnapshotSendFailures.Value, ("To", p.Id)))),
            Gauge(
                "etcd_network_snapshot_send_inflights_total",
                "Total number of inflight snapshot sends",
                () => Receivers().Select(static p => new Sample(p.Traffic.SnapshotsBeingSent.Value, ("To", p.Id)))),
            Histogram(
                "etcd_network_snapshot_send_total_duration_seconds",
                "Total latency distributions of v3 snapshot sends",
                () => Receivers().Select(static p => new Sample(p.Traffic.SnapshotSend, ("To", p.Id)))),
        ];
    }

    private IEnumerable<Metric> SnapshotsFromPeers()
    {
        IEnumerable<(string Id, PeerTraffic Traffic)> Senders() =>
            Others.Where(
                static p => p.Traffic.SnapshotsReceived.Value + p.Traffic.SnapshotReceiveFailures.Value + p.Traffic.SnapshotsBeingReceived.Value > 0);
        return
        [
            Counter(
                "etcd_network_snapshot_receive_failures",
                "Total number of snapshot receive failures",
                () => Senders().Select(static p => new Sample(p.Traffic.SnapshotReceiveFailures.Value, ("From", p.Id)))
                    .Concat(_metrics.Peers.SnapshotReceiveFailuresOfUnknown.Value is > 0 and var ofUnknown
                        ? [new(ofUnknown, ("From", UnknownSender))]
                        : [])),
            Counter(
                "etcd_network_snapshot_receive_success",
                "Total number of successful snapshot receives",
                () => Senders().Select(static p => new Sample(p.Traffic.SnapshotsReceived.Value, ("From", p.Id)))),
            Gauge(
                "etcd_network_snapshot_receive_inflights_total",
                "Total number of inflight snapshot receives",
                () => Senders().Select(static p => new Sample(p.Traffic.SnapshotsBeingReceived.Value, ("From", p.Id)))),
            Histogram(
                "etcd_network_snapshot_receive_total_duration_seconds",
                "Total latency distributions of v3 snapshot receives",
                () => Senders().Select(static p => new Sample(p.Traffic.SnapshotReceive, ("From", p.Id)))),
        ];
    }

    private IEnumerable<Sample> PerPeer(string label, Func<PeerTraffic, AtomicCounter> count) =>
        Others.Select(p => new Sample(count(p.Traffic).Value, (label, p.Id)));

    private IEnumerable<Metric> Calls()
    {
        GrpcMetrics grpc = _metrics.Grpc;
        MethodMetrics[] Methods() => [.. grpc.Methods.OrderBy(m => m.Service, StringComparer.Ordinal).ThenBy(m => m.Method, StringComparer.Ordinal)];
        return
        [
            Counter(
                "etcd_network_client_grpc_received_bytes_total",
                "The total number of bytes received from grpc clients.",
                () => grpc.ReceivedBytes.Value),
            Counter(
                "etcd_network_client_grpc_sent_bytes_total", "The total number of bytes sent to grpc clients.", () => grpc.SentBytes.Value),
            Counter(
                "etcd_server_client_requests_total",
                "The total number of client requests per client version.",
                () => grpc.Clients.OrderBy(c => c.Key).Select(static c => new Sample(
                    c.Value.Value, ("type", c.Key.IsUnary ? "unary" : "stream"), ("client_api_version", c.Key.Version)))),
            Counter(
                "etcd_network_server_stream_failures_total",
                "The total number of stream failures from the local server.",
                () => grpc.StreamFailures.OrderBy(c => c.Key).Select(static c => new Sample(
                    c.Value.Value, ("Type", c.Key.Direction), ("API", c.Key.Api)))),
            Counter(
                "grpc_server_started_total",
                "Total number of RPCs started on the server.",
                () => Methods().Select(static m => new Sample(m.Started.Value, Labels(m)))),
            Counter(
                "grpc_server_msg_received_total",
                "Total number of RPC stream messages received on the server.",
                () => Methods().Select(static m => new Sample(m.Received, Labels(m)))),
            Counter(
                "grpc_server_msg_sent_total",
                "Total number of gRPC stream messages sent by the server.",
                () => Methods().Select(static m => new Sample(m.Sent, Labels(m)))),
            Counter(
                "grpc_server_handled_total",
                "Total number of RPCs completed on the server, regardless of success or failure.",
                () => Methods()
                    .SelectMany(static m => Codes.Select(code => new Sample(m.Handled(code), [("grpc_code", GoName(code)), .. Labels(m)])))),
            Histogram(
                "grpc_server_handling_seconds",
                "Histogram of response latency (seconds) of gRPC that had been application-level handled by the server.",
                () => Methods().Where(static m => m.Durations is not null).Select(static m => new Sample(m.Durations!, Labels(m)))),
        ];
    }

    private static (string, string)[] Labels(MethodMetrics method) =>
        [("grpc_method", method.Method), ("grpc_service", method.Service), ("grpc_type", method.Type)];

    private static string GoName(StatusCode code) => code == StatusCode.Cancelled ? "Canceled" : code.ToString();
}
