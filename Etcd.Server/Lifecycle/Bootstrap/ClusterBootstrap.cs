using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle.Discovery;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>
/// How a member starts: its identity, and the peers that it can contact before it knows its cluster. A member with data reads
/// both from that data.
/// </summary>
/// <param name="Self">The member's identity, used if it has no data.</param>
/// <param name="KnownPeers">The other members, for a member that joins an existing cluster; otherwise empty.</param>
internal sealed record ClusterBootstrap(MemberBootstrap Self, IReadOnlyList<PeerAddress> KnownPeers)
{
    /// <summary>The member's start records; null to read them from its directory.</summary>
    public StartRecords? Starts { get; init; }

    /// <summary>Whether --force-new-cluster must be ignored.</summary>
    public bool IsForceRefused { get; init; }

    /// <summary>
    /// The bootstrap of an initial member of a new cluster, from the flags alone. Does not check that the member is listed under its advertised URLs;
    /// see <see cref="RequireListedAsync"/>.
    /// </summary>
    /// <param name="options">The flags.</param>
    /// <exception cref="ClusterStartException">The flags contradict each other.</exception>
    public static ClusterBootstrap New(ServerOptions options)
    {
        Require(InitialCluster.Of(options).Check(options));
        Member[] members = Listed(options);
        return new ClusterBootstrap(
            new MemberBootstrap(members.Single(m => m.Name == options.Name).Id, ClusterIds.ForCluster(members.Select(m => m.Id)), members), []);
    }

    /// <summary>
    /// Determines how a member without data starts. It asks the other members, and waits until they can tell whether it ever had
    /// data.
    /// </summary>
    /// <param name="dependencies">The lifecycle's dependencies.</param>
    /// <param name="status">Responds to the other members meanwhile, because they may be waiting for this one.</param>
    /// <param name="listen">Opens the peer port for them.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="ClusterStartException">The member cannot start this way.</exception>
    public static async Task<ClusterBootstrap> FindAsync(
        LifecycleDependencies dependencies, ProcessStatus status, Func<Task> listen, CancellationToken cancellation)
    {
        ILogger log = dependencies.Log;
        ServerOptions options = await InitialMemberDiscovery.FindAsync(dependencies.Options, log, cancellation);
        if (options.AutoBootstrap)
        {
            if (InitialCluster.Of(options).Members.ContainsKey(options.Name))
                await RequireListedAsync(options, UrlComparison.OfSystem(log), cancellation);

            // Fail early. Otherwise the others would remove this member's old ID, and then wait for a learner that cannot start.
            dependencies.Files.RequireWritable(options.EffectiveDataDir);
            if (options.ForceNewCluster)
                dependencies.Starts.MarkForceUsed();

            return await new AutoBootstrap(dependencies, status).RunAsync(listen, cancellation);
        }

        ClusterBootstrap planned;
        IReadOnlyList<Member> members;
        bool isNew = options.InitialClusterState == InitialClusterState.New || dependencies.Starts.IsReplaced;
        if (isNew)
        {
            planned = New(options);
            members = planned.Self.InitialMembers;
            await RequireListedAsync(options, UrlComparison.OfSystem(log), cancellation);
        }
        else
        {
            (planned, members) = await ExistingCluster.JoinAsync(dependencies with { Options = options }, cancellation);
        }

        status.Publish(MemberState.Waiting, question => dependencies.Starts.Answer(question, isEmpty: true, isKnown: false));
        if (members.Count > 1)
            await listen();

        return await AdmitAsync(dependencies, planned, members, isNew, cancellation);
    }

    /// <summary>Waits until a member without data may participate: as planned or, if it has lost its data, under a new ID.</summary>
    /// <param name="dependencies">The lifecycle's dependencies.</param>
    /// <param name="planned">How the member starts if it never had any data.</param>
    /// <param name="members">All members, including this one.</param>
    /// <param name="isNew">Whether the flags describe a new cluster.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="ClusterStartException">The member has lost its data, and an operator must replace it.</exception>
    internal static async Task<ClusterBootstrap> AdmitAsync(
        LifecycleDependencies dependencies, ClusterBootstrap planned, IReadOnlyList<Member> members, bool isNew, CancellationToken cancellation)
    {
        Member self = members.Single(m => m.Id == planned.Self.Id);
        Member[] others = [.. members.Where(m => m.Id != self.Id)];
        var check = new FirstStartCheck(dependencies, self.Id, [.. others.Where(static m => !m.IsLearner)], isNew);
        ClusterBootstrap admitted = !dependencies.Starts.IsReplaced && await check.MayParticipateAsync(cancellation)
            ? planned
            : await new LostMemberReplacement(dependencies, self, others).ReplaceAsync(cancellation);
        return admitted with { Starts = dependencies.Starts };
    }

    /// <summary>Joins under the ID that a running cluster offers; null if a member has already participated under that ID.</summary>
    internal static async Task<ClusterBootstrap?> TryJoinAsReplacementAsync(
        LifecycleDependencies dependencies, ReplacementResponse place, CancellationToken cancellation)
    {
        Member[] rest = [.. place.Members.Where(m => m.Id != place.Member.Id)];
        var check = new FirstStartCheck(dependencies, place.Member.Id, [.. rest.Where(static m => !m.IsLearner)], isNewCluster: false);
        return await check.MayParticipateAsync(cancellation)
            ? new(new MemberBootstrap(place.Member.Id, place.ClusterId, []), [.. rest.Select(static m => new PeerAddress(m.Id, m.PeerUrls))])
            : null;
    }

    /// <summary>The members in --initial-cluster, with the IDs that they have as founders.</summary>
    internal static Member[] Listed(ServerOptions options) => [.. InitialCluster.Of(options).Members.Select(m => new Member(
        ClusterIds.ForMember(m.Value, options.InitialClusterToken), m.Value, IsLearner: false, m.Key, ClientUrls: []))];

    /// <summary>Checks that a member of a new cluster is listed in --initial-cluster under its advertised URLs.</summary>
    /// <param name="options">The flags. They list the member.</param>
    /// <param name="urls">Compares the URLs.</param>
    /// <param name="cancellation">Cancels name resolution.</param>
    /// <exception cref="ClusterStartException">The URLs differ.</exception>
    internal static async Task RequireListedAsync(ServerOptions options, UrlComparison urls, CancellationToken cancellation)
    {
        var cluster = InitialCluster.Of(options);
        using CancellationTokenSource limit = Limit(UrlComparison.ResolveTimeout, cancellation);
        string? difference = await urls.DifferenceAsync(
            InitialCluster.Advertised(options), cluster.Members[options.Name], limit.Token);
        cancellation.ThrowIfCancellationRequested();
        Require(difference is null ? null : cluster.DescribeUnlisted(options, difference));
    }

    /// <summary>Matches the members in the flags with those of an existing cluster, by peer URLs. Each must have exactly one counterpart.</summary>
    /// <param name="named">The members in the flags.</param>
    /// <param name="existing">The cluster's members.</param>
    /// <param name="urls">Compares the URLs.</param>
    /// <param name="cancellation">Cancels name resolution.</param>
    /// <returns>The members with the cluster's ids and the flags' names.</returns>
    /// <exception cref="ClusterStartException">The members do not match.</exception>
    internal static async Task<IReadOnlyList<Member>> AssignIdsAsync(
        InitialCluster named, PeerMembers existing, UrlComparison urls, CancellationToken cancellation)
    {
        string text = Describe(existing);
        if (named.Members.Count != existing.Members.Count)
            throw new ClusterStartException($"error validating peerURLs {text}: member count is unequal");

        using CancellationTokenSource limit = Limit(UrlComparison.ResolveTimeout, cancellation);
        var found = new List<Member>();
        foreach (Member member in existing.Members)
        {
            (string? name, string difference) = await FindAsync(named, member, urls, limit.Token);
            cancellation.ThrowIfCancellationRequested();
            found.Add(name is not null ? member with { Name = name } : throw new ClusterStartException(
                $"error validating peerURLs {text}: PeerURLs: no match found for existing member "
                + $"({member.Id}, [{string.Join(' ', member.PeerUrls)}]), last resolver error ({difference})"));
        }

        return found;
    }

    private static async Task<(string? Name, string Difference)> FindAsync(
        InitialCluster named, Member member, UrlComparison urls, CancellationToken cancellation)
    {
        string last = "";
        foreach ((string name, string[] theirs) in named.Members)
        {
            if (await urls.DifferenceAsync(member.PeerUrls, theirs, cancellation) is not { } difference)
                return (name, "");

            last = difference;
        }

        return (null, last);
    }

    internal static ClusterBootstrap ForMemberWithData(ServerOptions options)
    {
        try
        {
            // A crash right after creating the log leaves it empty; then the flags apply again.
            return options.InitialClusterState == InitialClusterState.New ? New(options) : None;
        }
        catch (ClusterStartException)
        {
            return None;
        }
    }

    private static ClusterBootstrap None { get; } = new(new MemberBootstrap(MemberId.None, 0, []), []);

    /// <summary>Limits name resolution, which runs on the system's clock.</summary>
    private static CancellationTokenSource Limit(TimeSpan limit, CancellationToken cancellation)
    {
        var source = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        source.CancelAfter(limit);
        return source;
    }

    private static string Describe(PeerMembers members) =>
        $"{{ClusterID:{members.ClusterId:x} "
        + $"Members:[{string.Join(' ', members.Members.Select(m => $"&{{ID:{m.Id} PeerURLs:[{string.Join(' ', m.PeerUrls)}]}}"))}]}}";

    internal static void Require(string? error)
    {
        if (error is not null)
            throw new ClusterStartException(error);
    }
}
