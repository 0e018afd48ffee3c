using System.Collections.Concurrent;
using Etcd.Server.Primitives;

namespace Etcd.Server.Peers;

/// <summary>etcd's etcd_network_* metrics about members. Each property's text names its metric. Any thread.</summary>
internal sealed class PeerMetrics
{
    // Anyone who reaches the port can claim any sender id, from any address. The limit bounds the memory this takes.
    private const int SendersMax = 1024;

    private readonly ConcurrentDictionary<MemberId, PeerTraffic> _peers = new();
    private readonly PeerTraffic _surplus = new();
    private readonly ConcurrentDictionary<string, long> _unknownReceiveFailures = new(StringComparer.Ordinal);

    /// <summary>The metrics of each member that has any.</summary>
    public IEnumerable<KeyValuePair<MemberId, PeerTraffic>> Peers => _peers;

    /// <summary>etcd_network_snapshot_receive_failures with From="UNKNOWN_SNAPSHOT_SENDER".</summary>
    public AtomicCounter SnapshotReceiveFailuresOfUnknown { get; } = new();

    /// <summary>etcd_network_peer_received_failures_total of requests whose sender is not known, by the sender's host.</summary>
    public IEnumerable<KeyValuePair<string, long>> ReceiveFailuresByAddress => _unknownReceiveFailures;

    /// <summary>etcd_snap_db_save_total_duration_seconds: received snapshots, from the first byte until they are durable.</summary>
    public DurationHistogram SnapshotSaves { get; } = new(0.1, 10);

    /// <summary>etcd_snap_db_fsync_duration_seconds: their sync alone.</summary>
    public DurationHistogram SnapshotSyncs { get; } = new(0.001, 14);

    /// <summary>Called when there is a new member.</summary>
    public Action? Added { get; set; }

    /// <summary>The metrics of one member. Members beyond the limit share one set that is not exported.</summary>
    public PeerTraffic this[MemberId member] => _peers.TryGetValue(member, out PeerTraffic? known) ? known
        : _peers.Count < SendersMax ? Add(member)
        : _surplus;

    private PeerTraffic Add(MemberId member)
    {
        PeerTraffic traffic = _peers.GetOrAdd(member, static _ => new PeerTraffic());
        Added?.Invoke();
        return traffic;
    }

    /// <summary>Counts a request that could not be read.</summary>
    /// <param name="address">The sender's host, without the port, which changes with each connection.</param>
    public void CountReceiveFailure(string address)
    {
        if (_unknownReceiveFailures.Count < SendersMax || _unknownReceiveFailures.ContainsKey(address))
            _unknownReceiveFailures.AddOrUpdate(address, 1, static (_, count) => count + 1);
    }
}

/// <summary>The metrics of one other member. Any thread.</summary>
internal sealed class PeerTraffic
{
    private int _active;

    /// <summary>etcd_network_peer_sent_bytes_total.</summary>
    public AtomicCounter SentBytes { get; } = new();

    /// <summary>etcd_network_peer_received_bytes_total.</summary>
    public AtomicCounter ReceivedBytes { get; } = new();

    /// <summary>etcd_network_peer_sent_failures_total.</summary>
    public AtomicCounter SentFailures { get; } = new();

    /// <summary>etcd_network_peer_received_failures_total.</summary>
    public AtomicCounter ReceivedFailures { get; } = new();

    /// <summary>etcd_network_active_peers.</summary>
    public int Active => Volatile.Read(ref _active);

    /// <summary>etcd_network_disconnected_peers_total.</summary>
    public AtomicCounter Disconnects { get; } = new();

    /// <summary>etcd_network_snapshot_send_success.</summary>
    public AtomicCounter SnapshotsSent { get; } = new();

    /// <summary>etcd_network_snapshot_send_failures.</summary>
    public AtomicCounter SnapshotSendFailures { get; } = new();

    /// <summary>etcd_network_snapshot_send_inflights_total.</summary>
    public AtomicCounter SnapshotsBeingSent { get; } = new();

    /// <summary>etcd_network_snapshot_receive_success.</summary>
    public AtomicCounter SnapshotsReceived { get; } = new();

    /// <summary>etcd_network_snapshot_receive_failures.</summary>
    public AtomicCounter SnapshotReceiveFailures { get; } = new();

    /// <summary>etcd_network_snapshot_receive_inflights_total.</summary>
    public AtomicCounter SnapshotsBeingReceived { get; } = new();

    /// <summary>etcd_network_peer_round_trip_time_seconds: 0.1 ms, doubled 15 times.</summary>
    public DurationHistogram RoundTrip { get; } = new(0.0001, 16);

    /// <summary>etcd_network_snapshot_send_total_duration_seconds: 0.1 s, doubled 9 times.</summary>
    public DurationHistogram SnapshotSend { get; } = new(0.1, 10);

    /// <summary>etcd_network_snapshot_receive_total_duration_seconds: 0.1 s, doubled 9 times.</summary>
    public DurationHistogram SnapshotReceive { get; } = new(0.1, 10);

    internal void BecameActive() => Volatile.Write(ref _active, 1);

    internal void BecameInactive()
    {
        Volatile.Write(ref _active, 0);
        Disconnects.Add();
    }

    internal void BeginSendSnapshot() => SnapshotsBeingSent.Add();

    internal void EndSendSnapshot(bool sent, TimeSpan duration)
    {
        SnapshotsBeingSent.Add(-1);
        (sent ? SnapshotsSent : SnapshotSendFailures).Add();
        if (sent)
            SnapshotSend.Observe(duration);
    }

    internal void BeginReceiveSnapshot() => SnapshotsBeingReceived.Add();

    internal void EndReceiveSnapshot(bool received, TimeSpan duration)
    {
        SnapshotsBeingReceived.Add(-1);
        (received ? SnapshotsReceived : SnapshotReceiveFailures).Add();
        if (received)
            SnapshotReceive.Observe(duration);
    }
}
