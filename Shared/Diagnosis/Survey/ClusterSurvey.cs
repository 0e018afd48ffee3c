using System.Diagnostics;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Historypb;
using Etcd.Protocol.Usagepb;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Ctl.Diagnosis.Survey;

/// <summary>Asks the given endpoints, and the other members that they list. It changes no data, and a failure only leaves a gap.</summary>
/// <param name="clients">The clients.</param>
/// <param name="options">Their options. The timeout is also how long a member may take to find a leader or to catch up.</param>
internal sealed class ClusterSurvey(SurveyClients clients, EtcdClientOptions options)
{
    private const int CommitProbes = 5;

    // A hash reads the whole store, which would add load to a cluster that may be in trouble.
    private const long HashedBytesMax = 1L << 30;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    public async Task<ClusterFacts> RunAsync(CancellationToken cancellation)
    {
        var elapsed = Stopwatch.StartNew();
        ClusterFacts facts = await DiscoverAsync(cancellation);
        if (!facts.Running.Any() || facts.HasSeveralClusters)
            return facts;

        // While one endpoint was silent, the others' reports have aged.
        if (elapsed.Elapsed >= options.Timeout)
            await ObserveAgainAsync(facts, cancellation);

        bool hasSettled = await SettleAsync(facts, elapsed, cancellation);
        // A member that has only now found a leader had nobody to sign in with.
        if (facts.Running.Any(static e => e is { First: { Status: null, HasLeader: false }, Last.HasLeader: true }))
            facts = await DiscoverAsync(cancellation);

        EndpointFacts[] serving = [.. facts.Running.Where(static e => e.Last is { Status: not null, HasLeader: true, IsLearner: false, Stall: null })];
        if (facts.HasLeader)
        {
            await Task.WhenAll(serving.Select(e => ProbeCommitsAsync(e, cancellation)).Append(Task.Delay(Window, cancellation)));
            await ObserveAgainAsync(facts, cancellation);
            if (hasSettled)
                await SettleAsync(facts, Stopwatch.StartNew(), cancellation);
        }

        await Task.WhenAll(facts.Running.Where(static e => e.Last.Status is not null).Select(e => AskForArchiveAsync(e, cancellation)));
        await ReadCallersAsync(facts, cancellation);
        facts.Gaps.AddRange((await Task.WhenAll(serving.Select(e => AskForUsersAsync(e, cancellation)))).OfType<string>().Distinct());
        await HashAsync(facts, cancellation);
        await ReadBoundsAsync(facts, [.. serving.Where(static e => e.CommitFailure is null)], cancellation);
        await ReadInstancesAsync(facts, serving.Where(static e => e.CommitFailure is null).MaxBy(static e => e.IsGiven), cancellation);
        NoteMissingFacts(facts);
        return facts;
    }

    /// <summary>
    /// Reads only what members can return cheaply. It proposes nothing, reads no keys, and requests nothing that would be denied.
    /// </summary>
    public async Task<ClusterFacts> RunBrieflyAsync(bool isRoot, EtcdException? denial, CancellationToken cancellation)
    {
        ClusterFacts facts = await DiscoverAsync(cancellation, denial);
        // They were asked only for their metrics.
        foreach (EndpointFacts silent in facts.Endpoints.Where(e => denial is not null && !e.Last.Responds))
            silent.Last = silent.Last with { Failure = new EtcdException(silent.Last.MetricsFailure ?? "") };

        if (!facts.Running.Any() || facts.HasSeveralClusters)
            return facts;

        // It looks again only once, to add little load to a cluster in trouble.
        await SettleAsync(facts, Stopwatch.StartNew(), cancellation, options.Timeout);
        EndpointFacts[] members = [.. facts.Running.Where(static e => e.Last is { Status: not null, HasLeader: true, IsLearner: false, Stall: null })];
        await Task.WhenAll(members.Select(e => AskForArchiveAsync(e, cancellation)));
        if (isRoot)
            facts.Gaps.AddRange((await Task.WhenAll(members.Select(e => AskForUsersAsync(e, cancellation)))).OfType<string>().Distinct());
        else if (members.Length > 0)
            facts.Gaps.Add("the managed users and token rules: that needs the role root");

        facts.Gaps.Add("whether writes commit, whether the members have the same data, slow disks and refused calls");
        NoteMissingFacts(facts);
        return facts;
    }

    /// <summary>Asks only how the members are protected. It reads no keys, so they do not take it for a service that uses root.</summary>
    public async Task<ClusterFacts> RunForSecurityAsync(CancellationToken cancellation)
    {
        ClusterFacts facts = await DiscoverAsync(cancellation);
        await SettleAsync(facts, Stopwatch.StartNew(), cancellation);
        EndpointFacts[] members = [.. facts.Running.Where(static e => e.Last.Status is not null)];
        await Task.WhenAll(members.Select(e => AskForArchiveAsync(e, cancellation)));
        facts.Gaps.AddRange((await Task.WhenAll(members.Select(e => AskForSecurityAsync(e, facts.NameOf(e), cancellation)))).OfType<string>());
        await ReadUsersAsync(facts, members.FirstOrDefault(static e => e.Last is { HasLeader: true, IsLearner: false, Stall: null }), cancellation);
        return facts;
    }

    private static void NoteMissingFacts(ClusterFacts facts)
    {
        foreach (EndpointFacts endpoint in facts.Running.Where(static e => e.Last.Metrics is null))
            facts.Gaps.Add($"the disk, memory, history and archive of {facts.NameOf(endpoint)}, because /metrics failed: {endpoint.Last.MetricsFailure}");

        if (facts.Members.Count == 0)
            facts.Gaps.Add("the members at other endpoints, because the member list needs a voter, and with authentication a user and a quorum");
    }

    /// <summary>The member whose list counts: the newest one of the largest group with a leader. Another history may have any log index.</summary>
    private static Observation? Reference(Observation[] observations) => observations.Where(static o => o.Members is not null)
        .MaxBy(o => (
            o.HasLeader,
            o.HasLeader ? observations.Count(other => other.Status?.Leader == o.Status!.Leader) : 0,
            o.Members!.Members.Count > 1,
            o.Applied));

    // An election, a short lag or stall, and a new leader's first look at the archive are transient, and must not become findings.
    private async Task<bool> SettleAsync(ClusterFacts facts, Stopwatch elapsed, CancellationToken cancellation, TimeSpan? interval = null)
    {
        for (bool isFirst = true; IsUnsettled(); isFirst = false)
        {
            if (!isFirst && elapsed.Elapsed >= options.Timeout)
                return false;

            await Task.Delay(interval ?? PollInterval, cancellation);
            await ObserveAgainAsync(facts, cancellation);
        }

        return true;

        bool IsUnsettled() => facts.BrokenLinks.Any() || facts.Running.Select(static e => e.Last).Any(o => !o.HasLeader || o.Stall is not null
            || facts.Lags(o) || o.Metrics?.Value("etcd_server_archive_restorable_age_seconds") is double.PositiveInfinity);
    }

    private async Task<ClusterFacts> DiscoverAsync(CancellationToken cancellation, EtcdException? denial = null)
    {
        Observation[] given = await Task.WhenAll(options.Endpoints.Distinct().Select(e => ObserveAsync(new(e) { Failure = denial }, cancellation)));
        clients.SignedInAt = given.FirstOrDefault(static o => o.Status is not null)?.Endpoint;
        MemberListResponse? list = Reference(given)?.Members;
        Observation[] advertised = await Task.WhenAll(
            from member in list?.Members.AsEnumerable() ?? []
            where !given.Any(o => o.Id == member.ID)
            from url in member.ClientURLs
            where !given.Any(o => o.IsAt(url))
            select ObserveAdvertisedAsync(url, member.ID, cancellation));
        Observation? reference = Reference([.. given, .. advertised]);
        return new ClusterFacts
        {
            Endpoints = [.. given.Select(static o => new EndpointFacts(o, IsGiven: true)), .. advertised.Select(static o => new EndpointFacts(o, IsGiven: false))],
            Members = [.. reference?.Members!.Members.AsEnumerable() ?? []],
            Leader = reference?.Status!.Leader ?? 0,
            Time = DateTimeOffset.UtcNow,
        };
    }

    private async Task<Observation> ObserveAdvertisedAsync(string url, ulong id, CancellationToken cancellation)
    {
        // A member that serves both protocols advertises the plaintext one, which must not get the token of a user who chose TLS.
        if (options.Endpoints.All(static given => given.StartsWith("https://", StringComparison.Ordinal)))
            url = url.Replace("http://", "https://", StringComparison.Ordinal);

        // Seen from here, an advertised URL such as localhost may be another member's, or another cluster's.
        return await ObserveAsync(new(url), cancellation) is var seen && (!seen.IsRunning || seen.Id == id) ? seen : new(url);
    }

    private async Task ObserveAgainAsync(ClusterFacts facts, CancellationToken cancellation) =>
        await Task.WhenAll(facts.Endpoints.Where(static e => e.Last.IsRunning).Select(async e => e.Last = await ObserveAsync(e.Last, cancellation)));

    private async Task<Observation> ObserveAsync(Observation before, CancellationToken cancellation)
    {
        string endpoint = before.Endpoint;
        Task<(MetricsPage? Page, string? Failure, DateTimeOffset? Expiry)> metrics = MetricsReader.ReadAsync(endpoint, options, cancellation);
        var now = new Observation(endpoint) { Failure = before.Failure };
        try
        {
            // Each further attempt to sign in could take the whole timeout.
            if (before.Failure is null)
            {
                now = now with { Status = await MaintenanceAt(endpoint).StatusAsync(new StatusRequest(), cancellationToken: cancellation) };
                var cluster = new Protocol.Etcdserverpb.Cluster.ClusterClient(clients[endpoint].CreateCallInvoker(endpoint));
                now = now with { Members = before.Members ?? await cluster.MemberListAsync(new MemberListRequest(), cancellationToken: cancellation) };
            }
        }
        catch (EtcdException e)
        {
            // A learner has a status, but no member list.
            now = now with { Failure = now.Status is null ? e : null };
        }
        catch (ArgumentException)
        {
            // An advertised URL that no client can use.
        }

        (MetricsPage? page, string? failure, DateTimeOffset? expiry) = await metrics;
        failure ??= !page!.IsOfEtcd ? "they are not etcd's"
            : now.Status is not null && Observation.IdIn(page) != now.Id ? "they are not this member's, as behind a load balancer"
            : null;
        return now with { Metrics = failure is null ? page : null, MetricsFailure = failure, CertificateExpiry = expiry };
    }

    // Listing the alarms goes through the log: it proves that entries commit, and makes each member sync its WAL.
    private async Task ProbeCommitsAsync(EndpointFacts endpoint, CancellationToken cancellation)
    {
        var elapsed = Stopwatch.StartNew();
        for (int probes = 0, failures = 0; probes < CommitProbes && (probes == 0 || elapsed.Elapsed < options.Timeout); probes++)
        {
            try
            {
                await MaintenanceAt(endpoint.Last.Endpoint).AlarmAsync(new AlarmRequest(), cancellationToken: cancellation);
                endpoint.CommitFailure = null;
            }
            catch (EtcdException e) when (e is EtcdTimeoutException or EtcdUnavailableException)
            {
                endpoint.CommitFailure = ++failures == probes + 1 ? e.Message : null;
            }
            catch (EtcdException)
            {
                // A refusal says nothing about the log.
                return;
            }
        }
    }

    private async Task AskForArchiveAsync(EndpointFacts endpoint, CancellationToken cancellation)
    {
        try
        {
            var history = new History.HistoryClient(clients[endpoint.Last.Endpoint].CreateCallInvoker(endpoint.Last.Endpoint));
            endpoint.HasArchive = (await history.ArchiveLineageAsync(new ArchiveLineageRequest(), cancellationToken: cancellation)).HasArchive;
        }
        catch (EtcdException)
        {
            // etcd has no such service, and other users than root may not ask.
        }
    }

    /// <summary>Returns the gap, if there is one.</summary>
    private async Task<string?> AskForUsersAsync(EndpointFacts member, CancellationToken cancellation)
    {
        try
        {
            var usage = new Usage.UsageClient(clients[member.Last.Endpoint].CreateCallInvoker(member.Last.Endpoint));
            member.ManagedUsers = await usage.ManagedUsersAsync(new ManagedUsersRequest(), cancellationToken: cancellation);
            return null;
        }
        catch (EtcdException e)
        {
            return e.Code == StatusCode.Unimplemented ? null
                : $"the managed users: {(e.ErrorId == EtcdErrorId.PermissionDenied ? "that needs the role root" : e.Message)}";
        }
    }

    /// <summary>Returns the gap, if there is one.</summary>
    private async Task<string?> AskForSecurityAsync(EndpointFacts member, string name, CancellationToken cancellation)
    {
        try
        {
            CallInvoker invoker = clients[member.Last.Endpoint].CreateCallInvoker(member.Last.Endpoint);
            member.HasAuthentication = (await new Auth.AuthClient(invoker).AuthStatusAsync(new AuthStatusRequest(), cancellationToken: cancellation)).Enabled;
            member.Security = await new Usage.UsageClient(invoker).SecurityAsync(new SecurityRequest(), cancellationToken: cancellation);
            return null;
        }
        catch (EtcdException e)
        {
            string cause = e.Code == StatusCode.Unimplemented ? "etcd does not report them"
                : e.ErrorId == EtcdErrorId.PermissionDenied ? "that needs the role root" : e.Message;
            return $"the clients and settings of {name}: {cause}";
        }
    }

    private async Task ReadUsersAsync(ClusterFacts facts, EndpointFacts? serving, CancellationToken cancellation)
    {
        try
        {
            if (serving is not null)
                facts.Users = await UserAccess.ReadAsync(new(clients[serving.Last.Endpoint].CreateCallInvoker(serving.Last.Endpoint)), cancellation);
            else
                facts.Gaps.Add("the users' permissions, because no member serves this user");
        }
        catch (EtcdException e)
        {
            facts.Gaps.Add($"the users' permissions: {(e.ErrorId == EtcdErrorId.PermissionDenied ? "that needs the role root" : e.Message)}");
        }
    }

    private async Task ReadCallersAsync(ClusterFacts facts, CancellationToken cancellation)
    {
        IEnumerable<string> endpoints = facts.Running.Where(static e => e.Last.Status is not null).Select(static e => e.Last.Endpoint);
        facts.Callers = (await CallerSurvey.ReadAsync(endpoints.Select(e => clients[e].CreateCallInvoker(e)), options.Timeout, cancellation)).Callers;
    }

    private async Task HashAsync(ClusterFacts facts, CancellationToken cancellation)
    {
        EndpointFacts[] members = [.. facts.Running.Where(static e => e.Last is { Status: not null, IsLearner: false, Stall: null })];
        if (members.Length < 2)
        {
            facts.Gaps.AddRange(facts.Members.Count == 1 ? [] : ["whether the members have the same data, because fewer than two can be asked"]);
            return;
        }

        long common = members.Min(static e => e.Last.Revision);
        if (members.Any(static e => e.Last.StoreBytes > HashedBytesMax))
        {
            facts.Gaps.Add($"whether the members have the same data, because the store exceeds 1 GiB. Run: etcdctl endpoint hashkv --cluster --rev {common}");
            return;
        }

        string?[] failures = await Task.WhenAll(members.Select(async member =>
        {
            try
            {
                member.Hash = await HashAsync(member.Last.Endpoint, common, cancellation);
                return null;
            }
            catch (EtcdException e)
            {
                return $"the data of {facts.NameOf(member)}: {(e.ErrorId == EtcdErrorId.PermissionDenied ? "that needs the role root" : e.Message)}";
            }
        }));
        facts.Gaps.AddRange(failures.OfType<string>());
        if (members.Select(static e => e.Hash).OfType<HashKVResponse>().DistinctBy(static h => (h.HashRevision, h.CompactRevision)).Count() > 1)
            facts.Gaps.Add("whether all members have the same data, because they are at different compactions");
    }

    private async Task<HashKVResponse> HashAsync(string endpoint, long revision, CancellationToken cancellation)
    {
        try
        {
            HashKVResponse hash = await MaintenanceAt(endpoint).HashKVAsync(new HashKVRequest { Revision = revision }, cancellationToken: cancellation);
            // etcd 3.5 may leave it out.
            hash.HashRevision = revision;
            return hash;
        }
        catch (EtcdCompactedException) when (revision != 0)
        {
            // The revision of a compaction has a hash only as "the current one".
            HashKVResponse hash = await MaintenanceAt(endpoint).HashKVAsync(new HashKVRequest(), cancellationToken: cancellation);
            hash.HashRevision = hash.Header.Revision;
            return hash;
        }
    }

    private async Task ReadBoundsAsync(ClusterFacts facts, EndpointFacts[] members, CancellationToken cancellation)
    {
        if (members.Length < 2)
            return;

        var read = new RangeRequest { Key = ByteString.CopyFromUtf8("health"), CountOnly = true };
        try
        {
            foreach (string endpoint in members.Append(members[0]).Select(static e => e.Last.Endpoint))
            {
                var kv = new KV.KVClient(clients[endpoint].CreateCallInvoker(endpoint));
                ResponseHeader header = (await kv.RangeAsync(read, cancellationToken: cancellation)).Header;
                (MetricsPage? page, _, _) = await MetricsReader.ReadAsync(endpoint, options, cancellation);
                double? compacted = Observation.IdIn(page) == header.MemberId ? page?.Value("etcd_debugging_mvcc_compact_revision") : null;
                facts.Bounds.Add(new(header.MemberId, header.Revision, compacted < 0 ? 0 : (long?)compacted));
            }
        }
        catch (EtcdException e)
        {
            facts.Gaps.Add($"whether the members have the same revisions: {e.Message}");
        }
    }

    private async Task ReadInstancesAsync(ClusterFacts facts, EndpointFacts? serving, CancellationToken cancellation)
    {
        try
        {
            if (serving is not null)
                facts.Instances = await EtcdSettingsStore.GetAllInstancesAsync(clients[serving.Last.Endpoint], cancellation);
            else
                facts.Gaps.Add("the applications' settings, because no member serves this user");
        }
        catch (Exception e) when (e is EtcdException or EtcdConfigurationException)
        {
            facts.Gaps.Add($"the applications' settings: {e.Message}");
        }
    }

    private Maintenance.MaintenanceClient MaintenanceAt(string endpoint) => new(clients[endpoint].CreateCallInvoker(endpoint));
}
