using Etcd.Configuration;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Usagepb;

namespace Etcd.Ctl.Diagnosis.Survey;

/// <summary>One endpoint during a survey.</summary>
/// <param name="First">Its observation at the start of the survey.</param>
/// <param name="IsGiven">Whether the user named it; otherwise a member advertises it.</param>
internal sealed record EndpointFacts(Observation First, bool IsGiven)
{
    /// <summary>The endpoint's observation at the end of the survey.</summary>
    public Observation Last { get; set; } = First;

    /// <summary>Why a log entry that was proposed through it was not committed.</summary>
    public string? CommitFailure { get; set; }

    public HashKVResponse? Hash { get; set; }

    /// <summary>Whether it runs with <c>--archive</c>; null if unknown.</summary>
    public bool? HasArchive { get; set; }

    /// <summary>Null unless the user is root and the member reports them.</summary>
    public ManagedUsersResponse? ManagedUsers { get; set; }

    /// <summary>Null unless the survey is about security, the user is root and the member reports it.</summary>
    public SecurityResponse? Security { get; set; }

    /// <summary>Null if unknown.</summary>
    public bool? HasAuthentication { get; set; }
}

/// <summary>Where a member's history ended and began after a linearizable read.</summary>
/// <param name="Member">The member.</param>
/// <param name="Revision">Its revision.</param>
/// <param name="Compacted">The revision of its last compaction; zero for none, null if unknown.</param>
internal sealed record HistoryBounds(ulong Member, long Revision, long? Compacted);

/// <summary>Everything that a survey has found. The rules draw their conclusions from this alone.</summary>
internal sealed class ClusterFacts
{
    public required IReadOnlyList<EndpointFacts> Endpoints { get; init; }

    /// <summary>Empty if no member lists them.</summary>
    public required IReadOnlyList<Member> Members { get; init; }

    public required DateTimeOffset Time { get; init; }

    /// <summary>The leader of those members at the beginning; zero for none, or if unknown.</summary>
    public required ulong Leader { get; init; }

    /// <summary>The highest commit index at the beginning.</summary>
    public ulong Committed => Endpoints.Except(Outsiders).Select(static e => e.First.Committed).DefaultIfEmpty().Max();

    /// <summary>Processes that run beside the serving quorum, with an ID that it does not list or with another history.</summary>
    public IEnumerable<EndpointFacts> Outsiders => Endpoints.Where(e => Leader != 0 && e.Last.IsRunning
        && (Members.All(m => m.ID != e.Last.Id) || (e.Last.HasConflictingPeer && e.First.Status?.Leader != Leader)));

    /// <summary>Read from one member after the other, and then from the first again.</summary>
    public List<HistoryBounds> Bounds { get; } = [];

    public IReadOnlyList<EtcdInstanceReport> Instances { get; set; } = [];

    /// <summary>The heaviest first; empty unless the user is root and the members count them.</summary>
    public IReadOnlyList<CallerLoad> Callers { get; set; } = [];

    /// <summary>Null unless the survey is about security, and could read them.</summary>
    public IReadOnlyList<UserAccess>? Users { get; set; }

    /// <summary>What could not be checked, and why.</summary>
    public List<string> Gaps { get; } = [];

    /// <summary>One endpoint for each member that takes part.</summary>
    public IEnumerable<EndpointFacts> Running =>
        Endpoints.Where(static e => e.Last.IsRunning).Except(Outsiders).OrderBy(static e => e.Last.Status is null).DistinctBy(static e => e.Last.Id);

    public bool HasLeader => Running.Any(static e => e.Last.HasLeader);

    public bool HasSeveralClusters => Endpoints.Select(static e => e.Last.Status?.Header.ClusterId).OfType<ulong>().Distinct().Skip(1).Any()
        || DuplicateIds.Any();

    /// <summary>Given endpoints at which different processes have one member ID, as do clusters that were founded with the same flags.</summary>
    public IEnumerable<IGrouping<ulong, Observation>> DuplicateIds => Endpoints.Where(static e => e is { IsGiven: true, First: { IsRunning: true, Metrics: not null } })
        .Select(static e => e.First).GroupBy(static o => o.Id)
        .Where(static same => AreSeparateProcesses([.. same]));

    /// <summary>
    /// Pairs of members that have a leader, but were not connected to each other at the start of the survey and are not now. Both must
    /// report it: a connection that only one side can open carries messages both ways.
    /// </summary>
    public IEnumerable<(EndpointFacts One, EndpointFacts Other)> BrokenLinks
    {
        get
        {
            EndpointFacts[] members = [.. Running.Where(static e => e.Last is { HasLeader: true, Metrics: not null })];
            return from one in members
                   from other in members
                   where one.Last.Id < other.Last.Id && Misses(one, other) && Misses(other, one)
                   select (one, other);

            static bool Misses(EndpointFacts one, EndpointFacts other) =>
                one.First.Metrics is not null && !one.First.Connected.Concat(one.Last.Connected).Contains(other.Last.Id);
        }
    }

    /// <summary>
    /// The members to which no responding member is connected. Without a member list, only this server's metrics name them.
    /// </summary>
    public IEnumerable<ulong> Missing => Members.Select(static m => m.ID)
        .Concat(Running.SelectMany(static e => e.Last.Metrics?["etcd_cluster_member_connected"] ?? []).Select(static s => Observation.IdOf(s["member_id"])))
        .Except(Running.SelectMany(static e => e.Last.Connected.Append(e.Last.Id)));

    /// <summary>Whether a member that cannot be reached from here may well be healthy: there is a leader, but no metrics say who is connected.</summary>
    public bool LacksPeerReports => HasLeader && Running.All(static e => e.Last.Metrics is null);

    /// <summary>Zero if unknown.</summary>
    public int Voters => Members.Count > 0 ? Members.Count(static m => !m.IsLearner) : (int)(Running.Max(static e => e.Last.Metrics?.Value("etcd_cluster_voters")) ?? 0);

    public EndpointFacts? Find(Member member) =>
        Running.FirstOrDefault(e => e.Last.Id == member.ID)
        ?? Endpoints.FirstOrDefault(e => (!e.Last.IsRunning || Outsiders.Contains(e)) && member.ClientURLs.Any(e.Last.IsAt));

    public bool Lags(Observation member) => member.HasLeader && member.Applied < Committed;

    /// <summary>Whether a member counts toward the quorum. If it cannot be reached from here, its peers' reports decide.</summary>
    public bool IsUp(Member member) => Find(member) is { Last.Responds: true } found
        ? found is { Last: { IsRunning: true, HasLeader: true, Stall: null }, CommitFailure: null } && !Lags(found.Last) && !Outsiders.Contains(found)
        : LacksPeerReports || Running.Any(e => e.Last.HasLeader && e.Last.Connected.Contains(member.ID));

    /// <summary>How many more voters may fail; null if unknown.</summary>
    public int? FailureTolerance() => LacksPeerReports && Members.Any(m => Find(m) is not { Last.Responds: true }) ? null
        : Members.Count > 0 ? Members.Count(m => !m.IsLearner && IsUp(m)) - ((Voters / 2) + 1)
        : (int?)Running.Max(static e => e.Last.Metrics?.Value("etcd_cluster_failure_tolerance"));

    public string NameOf(ulong id) => Members.FirstOrDefault(m => m.ID == id && m.Name.Length > 0)?.Name
        ?? Running.SelectMany(static e => e.Last.Metrics?["etcd_cluster_member_connected"] ?? [])
            .Where(s => Observation.IdOf(s["member_id"]) == id).Select(static s => s["member_name"]).FirstOrDefault(static name => name.Length > 0)
        ?? Observation.Hex(id);

    public string NameOf(EndpointFacts endpoint) => endpoint.Last.Id != 0 && !Outsiders.Contains(endpoint) ? NameOf(endpoint.Last.Id)
        : Members.FirstOrDefault(m => m.ClientURLs.Any(endpoint.Last.IsAt))?.Name ?? endpoint.Last.Endpoint;

    // The system counts a start time in steps of 10 ms, so processes that start together may share it.
    private static bool AreSeparateProcesses(Observation[] observations) =>
        observations.DistinctBy(static o => o.Metrics!.Value("process_start_time_seconds")).Skip(1).Any()
        || observations.Select(static o => o.OwnClientUrls).OfType<string>().Distinct().Skip(1).Any();
}
