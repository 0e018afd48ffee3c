using System.Text.Json.Nodes;
using Etcd.Protocol.Etcdserverpb;
using Grpc.Core;

namespace Etcd.TestKit.Processes.Clusters;

/// <summary>
/// A cluster of processes of one program. Disposing it ends the processes and deletes their folders. Requests to members are thread safe; control of
/// their processes is not.
/// </summary>
internal sealed class ServerCluster : IAsyncDisposable
{
    private readonly List<ClusterMember> _members;
    private readonly IReadOnlyList<string> _flags;

    private ServerCluster(ServerProgram program, IReadOnlyList<MemberAddresses> places, IReadOnlyList<string> flags)
    {
        Program = program;
        _flags = flags;
        string initial = string.Join(',', places.Select(p => $"{p.Name}={p.PeerUrl}"));
        _members = [.. places.Select(p => new ClusterMember(program, p, initial, flags))];
    }

    public ServerProgram Program { get; }

    /// <summary>All members, including those added later.</summary>
    public IReadOnlyList<ClusterMember> Members => _members;

    /// <summary>All members, as a value for etcdctl's --endpoints.</summary>
    public string Endpoints => string.Join(',', _members.Select(m => m.Addresses.Client));

    /// <summary>Prepares a cluster at the given places without starting it.</summary>
    public static ServerCluster Create(ServerProgram program, IReadOnlyList<MemberAddresses> places, params IReadOnlyList<string> flags) =>
        new(program, places, flags);

    /// <summary>Starts a cluster on loopback, without fsync, and waits until it has a leader.</summary>
    public static async Task<ServerCluster> StartAsync(ServerProgram program, int members, CancellationToken cancellation)
    {
        ServerCluster cluster = Create(program, MemberAddresses.OnLoopback(members), "--unsafe-no-fsync");
        try
        {
            await cluster.StartAsync(cancellation);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts the members that are not running, and waits until all agree on a leader.</summary>
    public async Task<ClusterMember> StartAsync(CancellationToken cancellation)
    {
        foreach (ClusterMember member in _members.Where(m => !m.IsActive))
            await member.LaunchAsync();

        await Task.WhenAll(_members.Select(m => m.WaitUntilReadyAsync(cancellation)));
        return await WaitForLeaderAsync(cancellation);
    }

    /// <summary>Prepares one more member. Add it to the cluster's membership before it is started.</summary>
    /// <param name="addresses">Its addresses.</param>
    /// <param name="program">Its program; null for that of the other members.</param>
    public ClusterMember Add(MemberAddresses addresses, ServerProgram? program = null)
    {
        var member = new ClusterMember(program ?? Program, addresses, $"{_members[0].InitialCluster},{addresses.Name}={addresses.PeerUrl}", _flags)
        {
            InitialClusterState = "existing",
        };
        _members.Add(member);
        return member;
    }

    /// <summary>Waits until the active members, or the given ones, agree in one term on a leader among them.</summary>
    public async Task<ClusterMember> WaitForLeaderAsync(CancellationToken cancellation, IReadOnlyList<ClusterMember>? among = null)
    {
        ClusterMember? leader = null;
        await WaitUntilAsync("one leader", async () =>
        {
            (leader, _) = await LeaderAsync(among ?? _members, cancellation);
            return leader is not null;
        }, cancellation);
        return leader!;
    }

    /// <summary>Waits until the active members agree on a leader, and returns the term. A later change of the term shows a new election.</summary>
    public async Task<ulong> WaitForTermAsync(CancellationToken cancellation)
    {
        ulong term = 0;
        await WaitUntilAsync("one leader", async () =>
        {
            (ClusterMember? leader, term) = await LeaderAsync(_members, cancellation);
            return leader is not null;
        }, cancellation);
        return term;
    }

    /// <summary>Makes a member the leader, and retries if a busy machine causes other elections meanwhile.</summary>
    public Task MakeLeaderAsync(ClusterMember wanted, CancellationToken cancellation) => WaitUntilAsync($"{wanted.Name} to lead", async () =>
    {
        ClusterMember leader = await WaitForLeaderAsync(cancellation);
        if (leader == wanted)
            return true;

        try
        {
            await new Maintenance.MaintenanceClient(leader.Channel).MoveLeaderAsync(
                new MoveLeaderRequest { TargetID = wanted.Id }, cancellationToken: cancellation);
        }
        catch (RpcException) when (!cancellation.IsCancellationRequested)
        {
            // The leader has changed, or the wanted member is still too far behind.
        }

        return false;
    }, cancellation);

    /// <summary>
    /// Retries a change of the membership until the member list shows it. A cluster in trouble may refuse a change, or apply it without an answer.
    /// </summary>
    /// <param name="asked">The member to ask.</param>
    /// <param name="change">Requests the change.</param>
    /// <param name="isDone">Whether the list shows the change.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <returns>The list with the change.</returns>
    public async Task<MemberListResponse> ChangeMembersAsync(
        ClusterMember asked, Func<Cluster.ClusterClient, Task> change, Func<MemberListResponse, bool> isDone, CancellationToken cancellation)
    {
        var client = new Cluster.ClusterClient(asked.Channel);
        MemberListResponse list = null!;
        await WaitUntilAsync("the members to change", async () =>
        {
            try
            {
                list = await client.MemberListAsync(new MemberListRequest { Linearizable = true }, cancellationToken: cancellation);
                if (isDone(list))
                    return true;

                await change(client);
            }
            catch (RpcException e) when (e.IsUnavailable() && !cancellation.IsCancellationRequested)
            {
                // There is no leader, or the members have not been connected for long enough: that takes some seconds.
            }

            return false;
        }, cancellation);
        return list;
    }

    /// <summary>Adds a member that is not running yet.</summary>
    /// <returns>Its id.</returns>
    public async Task<ulong> AddMemberAsync(ClusterMember asked, string peerUrl, bool isLearner, CancellationToken cancellation)
    {
        // etcd refuses to join a cluster that has no version yet.
        using var http = new HttpClient();
        await WaitUntilAsync("a cluster version", () => ClusterVersion.IsAgreedAsync(http, new Uri(asked.Addresses.ClientUrl), cancellation), cancellation);

        var request = new MemberAddRequest { PeerURLs = { peerUrl }, IsLearner = isLearner };
        MemberListResponse list = await ChangeMembersAsync(
            asked,
            members => members.MemberAddAsync(request, cancellationToken: cancellation).ResponseAsync,
            now => now.Members.Any(m => m.PeerURLs.Contains(peerUrl)),
            cancellation);
        return list.Members.Single(m => m.PeerURLs.Contains(peerUrl)).ID;
    }

    /// <summary>Waits until members know a member's name and client URLs, which it publishes after joining.</summary>
    /// <param name="member">The member.</param>
    /// <param name="by">The members that must know it; learners do not answer this request.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public Task WaitUntilKnownAsync(
        ClusterMember member, IEnumerable<ClusterMember> by, CancellationToken cancellation) => WaitUntilAsync($"{member.Name} to be known", async () =>
    {
        try
        {
            MemberListResponse[] lists = await Task.WhenAll(by.Select(
                m => new Cluster.ClusterClient(m.Channel).MemberListAsync(new MemberListRequest(), cancellationToken: cancellation).ResponseAsync));
            return lists.All(l => l.Members.Any(m => m.Name == member.Name && m.ClientURLs.Count > 0));
        }
        catch (RpcException) when (!cancellation.IsCancellationRequested)
        {
            // A promoted member has not applied its promotion yet, or it knows no leader.
            return false;
        }
    }, cancellation);

    /// <summary>
    /// Waits until all members know a cluster version as high as their own. While some of them start, a cluster may agree on a lower one for some seconds.
    /// </summary>
    public async Task WaitForVersionAsync(CancellationToken cancellation)
    {
        using var http = new HttpClient();
        await WaitUntilAsync("the cluster version to be the members'", async () =>
        {
            string[] answers = await Task.WhenAll(_members.Select(m => http.GetStringAsync(new Uri(m.Addresses.ClientUrl + "/version"), cancellation)));
            return answers.Select(a => JsonNode.Parse(a)!).All(v => MinorOf(v["etcdcluster"]) == MinorOf(v["etcdserver"]));
        }, cancellation);

        static string MinorOf(JsonNode? version) => version!.GetValue<string>()[..3];
    }

    /// <summary>Waits until all active members have applied as much as the most advanced one.</summary>
    public Task WaitUntilLevelAsync(CancellationToken cancellation) => WaitUntilAsync("all to be at one revision", async () =>
    {
        StatusResponse?[] all = await Task.WhenAll(_members.Where(m => m.IsActive).Select(m => m.StatusAsync(cancellation)));
        return all.All(s => s is not null) && all.Select(s => (s!.Header.Revision, s.RaftAppliedIndex)).Distinct().Count() == 1;
    }, cancellation);

    /// <summary>Waits until a condition of the cluster holds.</summary>
    /// <exception cref="TimeoutException">It did not hold in time; the message has the end of each member's log.</exception>
    public Task WaitUntilAsync(string what, Func<Task<bool>> holds, CancellationToken cancellation) =>
        UntilAsync(() => cancellation.IsCancellationRequested ? Task.FromCanceled<bool>(cancellation) : holds(), what, Logs);

    /// <summary>The end of each member's log, for error messages.</summary>
    public string Logs() => string.Join('\n', _members.Select(m =>
        $"{m.Name} ({(m.IsActive ? "active" : m.IsPaused ? "paused" : "ended")}):\n{string.Join('\n', m.Process.Lines.TakeLast(30))}"));

    public async ValueTask DisposeAsync()
    {
        foreach (ClusterMember member in _members)
            await member.DisposeAsync();
    }

    private static async Task<(ClusterMember? Leader, ulong Term)> LeaderAsync(IReadOnlyList<ClusterMember> members, CancellationToken cancellation)
    {
        ClusterMember[] active = [.. members.Where(m => m.IsActive)];
        StatusResponse?[] all = await Task.WhenAll(active.Select(m => m.StatusAsync(cancellation)));
        return all.Length > 0 && all.All(s => s is { Leader: not 0 }) && all.Select(s => (s!.Leader, s.RaftTerm)).Distinct().Count() == 1
            ? (active.SingleOrDefault(m => m.Id == all[0]!.Leader), all[0]!.RaftTerm)
            : default;
    }
}
