using System.Globalization;
using Etcd.Client;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Diagnosis.Survey;

/// <summary>
/// One reading of one endpoint. Signing in needs a quorum, so each fact comes from the status or, failing that, from the metrics.
/// </summary>
internal sealed record Observation(string Endpoint)
{
    public StatusResponse? Status { get; init; }

    /// <summary>Why there is no status.</summary>
    public EtcdException? Failure { get; init; }

    public MemberListResponse? Members { get; init; }

    public MetricsPage? Metrics { get; init; }

    public string? MetricsFailure { get; init; }

    /// <summary>When the certificate that the endpoint presented expires.</summary>
    public DateTimeOffset? CertificateExpiry { get; init; }

    public bool IsDenied => Failure?.ErrorId is EtcdErrorId.AuthFailed or EtcdErrorId.UserEmpty or EtcdErrorId.PermissionDenied;

    public bool Responds => Status is not null || Metrics is not null;

    /// <summary>Why the process takes no part in a cluster; null if it does.</summary>
    public string? IdleState => Metrics?.Active("etcd_server_state", "state").FirstOrDefault(static state => state != "running");

    public bool IsRunning => Responds && IdleState is null;

    /// <summary>Zero if unknown.</summary>
    public ulong Id => Status?.Header.MemberId ?? IdIn(Metrics);

    /// <summary>The URLs that it advertises by its own member list; null if they are unknown.</summary>
    public string? OwnClientUrls =>
        Members?.Members.FirstOrDefault(member => member.ID == Id) is { ClientURLs.Count: > 0 } own ? string.Join(',', own.ClientURLs) : null;

    public bool HasLeader => Status is { } status ? status.Leader != 0 : Metrics?.Value("etcd_server_has_leader") > 0;

    public bool IsLeader => Status is { } status ? status.Leader == Id : Metrics?.Value("etcd_server_is_leader") > 0;

    public bool IsLearner => Status?.IsLearner ?? Metrics?.Value("etcd_server_is_learner") > 0;

    /// <summary>Why it refuses calls although it may have a leader: disk, apply, behind or data_directory.</summary>
    public string? Stall => Metrics?.Active("etcd_server_unavailable", "cause").FirstOrDefault(static cause => cause != "no_leader");

    public bool HasLostDirectory => Stall == "data_directory";

    public ulong Committed => Status?.RaftIndex ?? (ulong)(Metrics?.Value("etcd_server_proposals_committed_total") ?? 0);

    public ulong Applied => Status?.RaftAppliedIndex ?? (ulong)(Metrics?.Value("etcd_server_proposals_applied_total") ?? 0);

    public long Revision => Status?.Header.Revision ?? (long)(Metrics?.Value("etcd_debugging_mvcc_current_revision") ?? 0);

    /// <summary>Whether it sees a peer with another history.</summary>
    public bool HasConflictingPeer => Metrics?.Value("etcd_server_conflicting_peers") > 0;

    public long StoreBytes => Status?.DbSize ?? (long)(Metrics?.Value("etcd_mvcc_db_total_size_in_bytes") ?? 0);

    /// <summary>Zero or less for none, or if unknown.</summary>
    public long QuotaBytes => Status is { DbSizeQuota: not 0 and var quota } ? quota : (long)(Metrics?.Value("etcd_server_quota_backend_bytes") ?? 0);

    public string Version => Status?.Version ?? Metrics?.Active("etcd_server_version", "server_version").FirstOrDefault() ?? "";

    /// <summary>Null without metrics. All releases of this server report the same etcd version, and also their own.</summary>
    public string? Program => Metrics is null ? null
        : Metrics.Value("etcd_server_go_version") is not null ? "etcd"
        : $"Etcd.Server {Metrics.Active("etcd_server_build_info", "release").FirstOrDefault()} as etcd";

    /// <summary>The peers that it is connected to.</summary>
    public IEnumerable<ulong> Connected => (Metrics?.Active("etcd_network_active_peers", "Remote") ?? []).Select(IdOf);

    /// <summary>Status has them even without a quorum, as <c>memberID:123 alarm:NOSPACE</c>.</summary>
    public IEnumerable<(string Type, ulong Member)> Alarms => Status is { } status
        ? status.Errors.SelectMany(AlarmsIn)
        : (Metrics?["etcd_debugging_server_alarms"] ?? []).Where(static s => s.Value > 0).Select(static s => (s["alarm_type"], IdOf(s["server_id"])));

    /// <summary>The alarm that one of a status's errors reports; none if it is another error.</summary>
    public static (string Type, ulong Member)[] AlarmsIn(string error) =>
        error.Split([' ', ':'], StringSplitOptions.RemoveEmptyEntries) is [.., "alarm", var type] words
            ? [(type, words is ["memberID", var id, ..] && ulong.TryParse(id, CultureInfo.InvariantCulture, out ulong member) ? member : 0)]
            : [];

    public static ulong IdOf(string? hex) => ulong.TryParse(hex, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id) ? id : 0;

    public static ulong IdIn(MetricsPage? metrics) => IdOf(metrics?.Active("etcd_server_id", "server_id").FirstOrDefault());

    public static string Hex(ulong id) => id.ToString("x", CultureInfo.InvariantCulture);

    /// <summary>Whether a URL names this endpoint, which may lack the scheme.</summary>
    public bool IsAt(string url) => string.Equals(url.Split("://")[^1].TrimEnd('/'), Endpoint.Split("://")[^1].TrimEnd('/'), StringComparison.OrdinalIgnoreCase);
}
