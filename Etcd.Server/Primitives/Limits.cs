namespace Etcd.Server.Primitives;

/// <summary>
/// All limits of the server: the value, its source, and what happens beyond it. If a flag overrides a limit, the value is the flag's default.
/// <c>Admission/MemoryBudget</c> lowers the sizes of queues and caches where memory is limited.
/// </summary>
internal static partial class Limits
{
    /// <summary>Largest client request, bytes (--max-request-bytes). Beyond: "request is too large".</summary>
    public const int RequestBytesMax = 1_572_864;

    /// <summary>Bytes that the gRPC layer accepts beyond <see cref="RequestBytesMax"/>, as in etcd. Beyond: ResourceExhausted.</summary>
    public const int GrpcOverheadBytes = 512 * 1024;

    /// <summary>Operations in one transaction (--max-txn-ops). Beyond: "too many operations in txn request".</summary>
    public const int TxnOpsMax = 128;

    /// <summary>Streams on one client connection (--max-concurrent-streams); etcd's default is no limit.</summary>
    public const uint ConcurrentStreamsMax = uint.MaxValue;

    /// <summary>Committed entries that are not yet applied. Beyond: "too many requests" (etcd: maxGapBetweenApplyAndCommitIndex).</summary>
    public const ulong CommittedApplyGapMax = 5000;

    /// <summary>Entries that a leader has not committed, bytes (etcd's value). Beyond: proposals wait or are dropped.</summary>
    public const long UncommittedBytesMax = 1L << 30;

    /// <summary>
    /// Memory for entries that are committed but not applied, bytes. Beyond: the member accepts no entries until some are applied; the leader
    /// resends them or sends a snapshot. etcd has no limit.
    /// </summary>
    public const long UnappliedBytesMax = 256L * 1024 * 1024;

    /// <summary>
    /// Memory for applied entries that are retained for lagging members, bytes; at most an eighth of the member's memory. Beyond: the
    /// oldest are dropped, and a member that needs them gets a snapshot. etcd has no limit.
    /// </summary>
    public const long CatchUpBytesMax = 1024L * 1024 * 1024;

    /// <summary>
    /// The same limit for entries that every member already has. They only save a member that joins a new cluster from needing a
    /// snapshot.
    /// </summary>
    public const long ReplicatedBytesMax = 1024 * 1024;

    /// <summary>
    /// Disk space that another member's state must leave free for the log, bytes; at most half of the free space. While the state arrives,
    /// the log cannot be shortened and grows by up to <see cref="UnappliedBytesMax"/>. Beyond: the state is refused.
    /// </summary>
    public const long DiskReserveBytes = UnappliedBytesMax;

    /// <summary>
    /// The highest revision that a snapshot for a live restore may have. Revisions continue from there, and members cannot apply
    /// entries once revisions overflow. Beyond: the snapshot is refused.
    /// </summary>
    public const long PreparedRevisionMax = long.MaxValue / 2;

    /// <summary>
    /// The number of kept keys, and of omitted keys, that the response to a restore lists. Further keys are only counted.
    /// </summary>
    public const int RestoreReportKeysMax = 100;

    /// <summary>The most bytes in each of those two lists, so that the response fits into any client's receive limit.</summary>
    public const int RestoreReportBytesMax = 64 * 1024;

    /// <summary>Largest lease TTL, seconds. Beyond: "too large lease TTL".</summary>
    public const long LeaseTtlSecondsMax = 9_000_000_000;

    /// <summary>Renewals that share one confirmation; they fit into one request to the leader. Beyond: they wait for the next one.</summary>
    public const int LeaseRenewalsPerBatchMax = PeerLeaseRequestBytesMax / sizeof(long);

    /// <summary>
    /// The rate for which batches of expired leases are sized (etcd: 1,000). It is above the rate at which clients can grant leases, so
    /// that no backlog builds up.
    /// </summary>
    public const int LeaseRevokesPerSecond = 50_000;

    /// <summary>The smallest limit for a batch of expired leases, however fast the last batch was.</summary>
    public const int LeaseRevokesPerBatchMin = 32;

    /// <summary>The largest such limit. It is below <see cref="CommittedApplyGapMax"/>, at which the leader would refuse writes.</summary>
    public const int LeaseRevokesPerBatchMax = 4096;

    /// <summary>Interval of requested progress notifications on idle watches, milliseconds (--watch-progress-notify-interval).</summary>
    public const int WatchProgressMilliseconds = 600_000;

    /// <summary>Time to apply a request, milliseconds (--warning-apply-duration). Beyond: counted and logged.</summary>
    public const int SlowApplyMilliseconds = 100;

    /// <summary>Total time of a unary call, milliseconds (--warning-unary-request-duration). Beyond: logged.</summary>
    public const int SlowCallMilliseconds = 300;

    /// <summary>Events kept in memory for watchers. Beyond: a watcher that is further behind reads the store.</summary>
    public const int WatchRingEvents = 65_536;

    /// <summary>The same in bytes.</summary>
    public const int WatchRingBytes = 32 * 1024 * 1024;

    /// <summary>Unsent bytes on one watch stream. Beyond: its watchers fall back to catch-up.</summary>
    public const int WatchStreamPendingBytesMax = 4 * 1024 * 1024;

    /// <summary>Bytes of a watch call's responses written before a flush. Beyond: the writer waits for the client.</summary>
    public const int WatchUnflushedBytesMax = 64 * 1024;

    /// <summary>
    /// How long a connected client may read nothing of a snapshot or a long response, milliseconds; far more than a link or disk needs for
    /// one chunk. Beyond: the call ends and releases its resources. (etcd waits forever.)
    /// </summary>
    public const int ClientStallMilliseconds = 600_000;

    /// <summary>Heartbeat interval, milliseconds (--heartbeat-interval): one raft tick.</summary>
    public const int HeartbeatMilliseconds = 100;

    /// <summary>Election timeout, milliseconds (--election-timeout).</summary>
    public const int ElectionTimeoutMilliseconds = 1000;

    /// <summary>Largest election timeout that a flag can set, milliseconds.</summary>
    public const int ElectionTimeoutMillisecondsMax = 50_000;

    /// <summary>Entries in one batch for the log; each batch is one group commit. Beyond: the rest goes into the next batch.</summary>
    public const int ProposalBatchMax = 4096;

    /// <summary>Bytes of entries in one batch for the log. Beyond: the rest goes into the next batch.</summary>
    public const int ProposalBatchBytesMax = 8 * 1024 * 1024;

    /// <summary>The longest response that members keep for a retry. It holds the previous value of any put of the default size limit.</summary>
    public const int RememberedResponseBytesMax = 2 << 20;

    /// <summary>The longest response that is built in one array, which grows by doubling. Beyond: "request is too large".</summary>
    public const int WholeResponseBytesMax = 1 << 30;

    /// <summary>Retryable writes that a member remembers. Beyond: the oldest are forgotten.</summary>
    public const int RememberedWritesMax = 1 << 18;

    /// <summary>Memory for all responses that a member keeps for retries.</summary>
    public const int RememberedResponsesBytesMax = 16 << 20;

    /// <summary>Bytes of requests waiting to be applied. Beyond: "too many requests". (etcd has no such limit.)</summary>
    public const long ProposalQueueBytesMax = 256L * 1024 * 1024;

    /// <summary>Requests waiting to be proposed. Beyond: "too many requests".</summary>
    public const int ProposalQueueMax = 65_536;

    /// <summary>
    /// How far a term may be ahead of the last known one. Terms count elections, so no cluster reaches this many, and one wrong number must
    /// not push every member to the end of the range. Beyond: the message is ignored, or the log refused.
    /// </summary>
    public const ulong TermJumpMax = 1UL << 32;

    /// <summary>Membership changes waiting for the previous one. Beyond: "too many requests". (etcd has no such limit.)</summary>
    public const int MemberChangesWaitingMax = 64;

    /// <summary>Learners in a cluster (etcd: --max-learners). Beyond: "too many learner members in cluster".</summary>
    public const int LearnersMax = 1;

    /// <summary>Lease checkpoints in one log entry (etcd: maxLeaseCheckpointBatchSize). Beyond: the rest goes into the next entry.</summary>
    public const int LeaseCheckpointsPerEntryMax = 1000;

    /// <summary>Interval at which the remaining time of long leases is written to the log, seconds (etcd: 5 minutes).</summary>
    public const int LeaseCheckpointSeconds = 300;

    /// <summary>Size of the store, bytes (--quota-backend-bytes). Beyond: "database space exceeded", and the NOSPACE alarm.</summary>
    public const long QuotaBytesDefault = 2L * 1024 * 1024 * 1024;

    /// <summary>The largest quota that etcd recommends, bytes.</summary>
    public const long QuotaBytesAdvisedMax = 8L * 1024 * 1024 * 1024;

    /// <summary>A quota with room to rewrite the largest measured store (30 GB), bytes. Beyond: a warning.</summary>
    public const long QuotaBytesSupportedMax = 64L * 1024 * 1024 * 1024;

    /// <summary>Payload bytes applied between two checks of the store's size against the quota.</summary>
    public const int QuotaMeasureBytes = 64 * 1024;

    /// <summary>Keys in the first chunk of a RangeStream response. The size of later chunks depends on earlier ones (etcd v3.7).</summary>
    public const int RangeStreamFirstChunkKeys = 10;

    /// <summary>Entries between checkpoints, after which the log before them can be deleted (--snapshot-count, etcd's default).</summary>
    public const long CheckpointEntries = 10_000;

    /// <summary>Bytes of records that trigger a checkpoint in any case. (etcd has no such limit.)</summary>
    public const long CheckpointBytes = 64L * 1024 * 1024;

    /// <summary>The same for an empty store, whose checkpoints are cheap. Until one is written, the records stay in memory.</summary>
    public const long CheckpointBytesMin = 4L * 1024 * 1024;

    /// <summary>Segments of the write-ahead log to keep (--max-wals, etcd's default).</summary>
    public const int WalsMax = 5;

    /// <summary>Bytes of lines queued for one of --log-outputs. Beyond: the oldest are dropped and counted. (etcd blocks.)</summary>
    public const int LoggerQueueBytesMax = 4 * 1024 * 1024;

    /// <summary>Keys in the audit record of a refused call. The rest are counted, so that a few such calls cannot fill the queue.</summary>
    public const int AuditRefusedKeysMax = 16;

    /// <summary>Bytes of a key, or characters of a name, in an audit record. The rest is cut off.</summary>
    public const int AuditFieldLengthMax = 1024;

    /// <summary>Lifetime of an unused simple token (--auth-token-ttl, etcd's default).</summary>
    public static readonly TimeSpan SimpleTokenLifetime = TimeSpan.FromSeconds(300);

    /// <summary>Lifetime of a JSON web token (the option ttl of --auth-token, etcd's default).</summary>
    public static readonly TimeSpan WebTokenLifetime = TimeSpan.FromMinutes(5);

    /// <summary>Bytes reserved in a log entry for the user's name. Beyond: the request is copied again.</summary>
    public const int UserNameReserveBytes = 48;
}
