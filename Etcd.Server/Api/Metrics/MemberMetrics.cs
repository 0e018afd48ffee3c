using System.Diagnostics;
using Etcd.Protocol.Errors;
using Etcd.Server.Api.Kv;
using Etcd.Server.Apply;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Quota;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots;
using Etcd.Server.Storage;
using Etcd.Server.Wal;

namespace Etcd.Server.Api.Metrics;

/// <summary>The metrics of a member's components. Thread-safe.</summary>
internal sealed record MemberMetrics
{
    private int _defragmentationsInFlight;

    /// <summary>A read is slow if it takes longer (--warning-apply-duration).</summary>
    public TimeSpan SlowRead { get; init; } = TimeSpan.FromMilliseconds(Limits.SlowApplyMilliseconds);

    /// <summary>Whether anonymous routes leave out user names and client addresses (--hide-callers). If null, they do with authentication.</summary>
    public bool? HidesCallers { get; init; }

    /// <summary>The command line for /debug/vars, with secrets masked; null for none.</summary>
    public IReadOnlyList<string>? CommandLine { get; init; }

    public required NodeMetrics Node { get; init; }

    public required StoreMetrics Store { get; init; }

    public required WalMetrics Wal { get; init; }

    public required CompactionMetrics Compactions { get; init; }

    public required SnapshotMetrics SnapshotFiles { get; init; }

    public required PeerMetrics Peers { get; init; }

    public required GrpcMetrics Grpc { get; init; }

    /// <summary>Returns the number of requests waiting to be applied.</summary>
    public required Func<int> PendingProposals { get; init; }

    /// <summary>Returns what a leader knows of the members' logs; empty if this member does not lead.</summary>
    public required Func<IReadOnlyList<MemberProgress>> Progress { get; init; }

    /// <summary>Returns whether another member is connected.</summary>
    public required Func<MemberId, bool> IsConnected { get; init; }

    /// <summary>Returns the free space of the member's disks.</summary>
    public required Func<IEnumerable<(string Name, long Bytes)>> FreeSpace { get; init; }

    /// <summary>Whether --auto-compaction-retention is set.</summary>
    public required bool CompactsAutomatically { get; init; }

    public required SpaceQuota Quota { get; init; }

    /// <summary>Returns how far the archive is behind; null without an archive.</summary>
    public Func<TimeSpan?> ArchiveLag { get; init; } = static () => null;

    /// <summary>Returns the age in seconds of the archive's newest restorable point; null unless this member writes an archive.</summary>
    public Func<double?> ArchiveRestorableAge { get; init; } = static () => null;

    /// <summary>Returns whether the last delete from the archive has failed; null without an archive.</summary>
    public Func<bool?> IsArchiveDeleteFailing { get; init; } = static () => null;

    /// <summary>Returns the earliest expiry in each certificate file.</summary>
    public Func<IEnumerable<(string Flag, double UnixSeconds)>> CertificateExpiry { get; init; } = static () => [];

    /// <summary>Returns when the leader's latest check found another history in the archive, in Unix time; null if it found none.</summary>
    public Func<long?> ArchiveConflict { get; set; } = static () => null;

    /// <summary>Returns how many peers run with another history.</summary>
    public Func<int> ConflictingPeers { get; init; } = static () => 0;

    /// <summary>Corruption found in the store, and repairs.</summary>
    public IntegrityMetrics Integrity { get; } = new();

    public StripedCounter IssuerFailures { get; } = new();

    public StripedCounter SignInFailures { get; } = new();

    public HealthMetrics Health { get; } = new();

    /// <summary>etcd_server_range_duration_seconds of successful reads.</summary>
    public DurationHistogram Ranges { get; } = new(0.0001, 20);

    /// <summary>etcd_server_range_duration_seconds of failed reads.</summary>
    public DurationHistogram RefusedRanges { get; } = new(0.0001, 20);

    /// <summary>etcd_mvcc_hash_duration_seconds.</summary>
    public DurationHistogram Hashes { get; } = new(0.01, 15);

    /// <summary>etcd_mvcc_hash_rev_duration_seconds.</summary>
    public DurationHistogram HistoryHashes { get; } = new(0.01, 15);

    /// <summary>etcd_disk_backend_snapshot_duration_seconds: sending the state to a client.</summary>
    public DurationHistogram Snapshots { get; } = new(0.01, 17);

    /// <summary>etcd_disk_backend_defrag_duration_seconds.</summary>
    public DurationHistogram Defragmentations { get; } = new(0.1, 13);

    /// <summary>etcd_disk_defrag_inflight: the defragmentation requests in progress.</summary>
    public int DefragmentationsInFlight => Volatile.Read(ref _defragmentationsInFlight);

    /// <summary>etcd_server_feature_enabled: the feature gates, by name.</summary>
    public IReadOnlyList<FeatureMetric> Features { get; init; } = [];

    /// <summary>Measures a defragmentation; failed ones do not count.</summary>
    internal async Task MeasureDefragmentationAsync(Func<Task> defragment)
    {
        long began = Stopwatch.GetTimestamp();
        Interlocked.Increment(ref _defragmentationsInFlight);
        try
        {
            await defragment();
            Defragmentations.Observe(Stopwatch.GetElapsedTime(began));
        }
        finally
        {
            Interlocked.Decrement(ref _defragmentationsInFlight);
        }
    }

    /// <summary>Records a range read.</summary>
    /// <param name="began">When the request arrived (<see cref="Stopwatch.GetTimestamp"/>).</param>
    /// <param name="readBegan">When the read itself started.</param>
    /// <param name="exchange">The request and its response.</param>
    /// <param name="error">The error; null if it succeeded.</param>
    internal void CountRange(long began, long readBegan, RangeExchange exchange, EtcdError? error)
    {
        long now = Stopwatch.GetTimestamp();
        TimeSpan read = Stopwatch.GetElapsedTime(readBegan, now);
        Store.Ranges.Add();
        (error is null ? Ranges : RefusedRanges).Observe(read);
        Node.Requests.ObserveRange(error is null, Stopwatch.GetElapsedTime(began, now));
        if (read > SlowRead)
        {
            RangeResult result = exchange.Result;
            Node.CountSlow(new SlowRequest(
                SlowRequestKind.Range,
                read,
                exchange.Request.ToArray(),
                error,
                result.Pinned?.EncodedBytes ?? result.KvBytes,
                result.Pinned?.Count ?? result.Kvs.Length));
        }
    }

    /// <summary>Records a read-only transaction.</summary>
    /// <param name="began">When the request arrived.</param>
    /// <param name="readBegan">When its execution started.</param>
    /// <param name="request">The encoded request.</param>
    /// <param name="outcome">The outcome; null if the user lacks permission.</param>
    /// <param name="error">The error; null if it succeeded.</param>
    internal void CountReadOnlyTxn(long began, long readBegan, ReadOnlyMemory<byte> request, ApplyOutcome? outcome, EtcdError? error)
    {
        long now = Stopwatch.GetTimestamp();
        TimeSpan read = Stopwatch.GetElapsedTime(readBegan, now);
        Node.Requests.ObserveReadOnlyTxn(error is null, Stopwatch.GetElapsedTime(began, now));
        if (read > SlowRead)
            Node.CountSlow(new SlowRequest(SlowRequestKind.ReadOnlyTxn, read, request, error, outcome?.Body.Length ?? 0));
    }
}

/// <summary>A feature gate for the metrics.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Stage">Its maturity in etcd: "ALPHA" or "BETA".</param>
/// <param name="IsEnabled">Whether it is enabled here.</param>
internal readonly record struct FeatureMetric(string Name, string Stage, bool IsEnabled);
