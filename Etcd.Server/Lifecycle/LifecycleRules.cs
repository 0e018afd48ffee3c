using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle;

/// <summary>
/// Decides whether a member resumes, founds, joins, is replaced, waits or withdraws, as in the table in
/// docs/reference/lifecycle.md. Pure. It never chooses between two histories: a serving quorum stops only on proof from its own
/// cluster, and a member that has not served waits for an operator.
/// </summary>
internal static class LifecycleRules
{
    private static readonly LifecycleDecision Resume = new(LifecycleStep.Resume);

    public static LifecycleDecision Decide(ServerOptions flags, LifecycleFacts lifecycleFacts) => lifecycleFacts switch
    {
        EmptyMemberFacts empty => FoundOrJoin(empty),
        UnusedIdFacts unused => TakeId(unused),
        UnopenedDataFacts stored => ResumeOrForce(flags, stored),
        OpenedDataFacts open => DecideOnUrlChange(flags, open) ?? DecideFromPeers(flags, open),
        ArchiveFacts archive => DecideFromArchive(archive),
        SecondProcessFacts second => new(
            LifecycleStep.Withdraw,
            $"member {second.Peer} is connected to another process with the ID {second.Self}, at this member's peer URL. {OperatorAdvice.ForCopy}"),
        WithdrawnFacts { HistoryVerdict.IsWait: true } waiting => ResumeOrWait(flags, waiting),
        WithdrawnFacts withdrawn => RejoinOrStay(flags, withdrawn),
        _ => throw new ArgumentOutOfRangeException(nameof(lifecycleFacts)),
    };

    private static LifecycleDecision FoundOrJoin(EmptyMemberFacts facts)
    {
        string[] obstacles = [.. facts.Replies.Where(r => Objection(facts, r) is not null).Select(r => $"{r.From.Name}: {Objection(facts, r)}")];
        if (obstacles.Length == 0 && facts is { IsReadyToFound: true, ArchiveObjection: null })
            return new(LifecycleStep.Found);

        if (facts.Replies.Any(static r => r.Response is { IsEmpty: false }))
            return new(LifecycleStep.Join, OperatorAdvice.ForJoining) { Obstacles = obstacles };

        string reason = facts.Planned is null ? "this member only joins a running cluster"
            : facts.ArchiveObjection is { } objection && facts.Replies.All(static r => r.Response is not null) ? objection
            : "a new cluster needs every member to confirm that it has no data";
        return new(LifecycleStep.Wait, reason) { Obstacles = obstacles };
    }

    /// <summary>Why a reply forbids founding a cluster; null if it does not.</summary>
    private static string? Objection(EmptyMemberFacts facts, FirstStartReply reply) => reply.Response switch
    {
        null => reply.Error,
        { HasTakenPart: true } => "it knows that this member had data",
        // A peer with data that announced its first start here has only founded this same cluster sooner.
        { IsEmpty: false } when !facts.Announced.Contains(reply.From.Id) => "it has data",
        { IsEmpty: true } when facts.Planned is null => reply.Error,
        { ClusterId: 0 } => "it has not agreed to a new cluster",
        var given when given.ClusterId != facts.Planned => "it has another --initial-cluster or --initial-cluster-token",
        // With stale DNS records, two names can lead to one member.
        var given when given.Member != reply.From.Id => "another member responds at its address",
        _ => null,
    };

    /// <summary>An ID that has voted must never vote again without its data (docs/internals/raft.md, A lost disk).</summary>
    private static LifecycleDecision TakeId(UnusedIdFacts facts)
    {
        // An empty peer may have lost its data, and with it what it knew of this member.
        int empty = facts.Answers.Count(static a => a.IsEmpty);
        return facts.Answers.Any(static a => a.HasTakenPart) ? new(LifecycleStep.Replace)
            : facts.Answers.Count - empty > facts.Others / 2 ? new(LifecycleStep.Join)
            : facts.MayBeNew && 1 + empty + facts.Begun > (facts.Others + 1) / 2 ? new(LifecycleStep.Found)
            : new(LifecycleStep.Wait);
    }

    private static LifecycleDecision ResumeOrForce(ServerOptions flags, UnopenedDataFacts facts)
    {
        string? refusal = !flags.ForceNewCluster ? null : flags.AutoBootstrap ? ObjectionToSharedForce(facts) : ObjectionToForce(flags, facts);
        if (!flags.ForceNewCluster || refusal is not null)
            return new(facts.HistoryVerdict is null ? LifecycleStep.Resume : LifecycleStep.Withdraw, refusal ?? "");

        return facts.HasListened ? Resume with { Forces = true } : new(LifecycleStep.Wait);
    }

    /// <summary>
    /// Why a forced start must be refused; null if it may proceed. It would make a second cluster at an address of the peers' own,
    /// so their quorum blocks it. A copy at another URL does not.
    /// </summary>
    private static string? ObjectionToForce(ServerOptions flags, UnopenedDataFacts facts)
    {
        ProbeResult[] running = [.. facts.Peers.Where(
            s => s.Report is { Condition: MemberState.Running } report && report.HasMemberAt(InitialCluster.Advertised(flags)))];
        // The peers may be electing a leader, if this member was their leader.
        bool HasRunningMajority(MemberReport peer) => running.Count(r => peer.Voters().Any(m => m.Id == r.Report!.Member)) > peer.Voters().Length / 2;
        return running.Any(s => s.Report!.HasQuorum || HasRunningMajority(s.Report))
            ? $"a quorum responds: {string.Join(", ", running.Select(static s => s.Name))}. To replace their data, stop them first"
            : null;
    }

    /// <summary>
    /// Why a forced start under --auto-bootstrap must be refused; null if it may proceed. All members share their flags there, so
    /// the flag acts at most once, and never while there could be a quorum.
    /// </summary>
    private static string? ObjectionToSharedForce(UnopenedDataFacts facts)
    {
        static string[] Names(IEnumerable<FirstStartReply> replies) =>
            [.. replies.Select(static r => r.From.Name).Distinct().Order(StringComparer.Ordinal)];

        string[] withData = Names(facts.WithData);
        string[] forced = Names(facts.WithData.Where(static r => r.Response!.ClusterId == 0));
        // Only a voter with a leader can tell whether a member is retired.
        bool hasLeader = facts.WithData.Any(static r => r.Response!.IsRetired is not null);
        return facts.HasSpentForce ? "the flag was set at the last start too. It acts again only after a start without it"
            : hasLeader || (withData.Length > 0 && withData.Length + 1 > (facts.Others + 1) / 2)
                ? $"a quorum responds: {string.Join(", ", withData)} can run with data. To replace that data, stop them first"
            : facts.HasListened && forced.Length > 0 ? $"{string.Join(", ", forced)} may be starting with the flag too. Set it for one member only"
            : null;
    }

    /// <summary>
    /// Withdraws a member whose data is provably a copy. Different peer URLs alone do not prove that: etcd ignores the flag after
    /// the first start, and the member may have moved.
    /// </summary>
    private static LifecycleDecision? DecideOnUrlChange(ServerOptions flags, OpenedDataFacts facts)
    {
        if (facts.PeerUrlChange is not { IsConfirmed: false } peerUrlChange)
            return null;

        MemberReport own = facts.Own;
        string? proof = peerUrlChange.IsOccupied ? "a member of that cluster has responded there"
            : flags.AutoBootstrap && !peerUrlChange.IsAlias && !own.HasMemberAt(ListedUrls(flags))
                ? "--initial-cluster lists no member of that cluster"
            : null;
        return proof is null ? null : new(
            LifecycleStep.Withdraw,
            $"the data in {flags.EffectiveDataDir} belongs to member {own.Member:x} of cluster "
            + $"{own.Cluster:x} at {string.Join(',', peerUrlChange.From)}, "
            + $"not at {string.Join(',', InitialCluster.Advertised(flags))}, and {proof}. {OperatorAdvice.ForCopy}");
    }

    /// <summary>
    /// Compares the member's history with its peers' histories. Raft cannot detect a split brain across a membership change,
    /// because each side may have a quorum of the members that it knows.
    /// </summary>
    private static LifecycleDecision DecideFromPeers(ServerOptions flags, OpenedDataFacts facts)
    {
        MemberReport own = facts.Own;
        IEnumerable<ProbeResult> members = facts.Peers.Where(static s => s.Report is { } peer && peer.HasMember(peer.Member));
        ProbeResult[] peers = [.. members.Where(s => IsOfDeployment(flags, own, s) || HasMemberHere(s.Report!))];
        foreach ((ProbeResult seen, MemberReport peer) in peers.Select(static s => (s, s.Report!)).Where(p => p.Item2.Cluster == own.Cluster))
        {
            // A member that has not caught up with its own addition has no history yet, but its ID is unique.
            if (peer.HasRemoved(own.Member) && (HistoryComparison.AreSame(own, peer) || !own.HasMember(own.Member)))
                return Withdraw(HistoryFault.Removed, $"{Who(seen)} knows that member {own.Member:x} was removed");

            bool isAlone = own.IsSoleVoter() && !own.HasMember(peer.Member) && own.Condition == MemberState.Starting;
            if (isAlone && peer.HasMember(own.Member) && HistoryComparison.AreSame(own, peer) && peer.Index > own.Index)
            {
                return Withdraw(HistoryFault.RolledBack,
                    $"{Who(seen)} has committed entry {peer.Index}, but the log of the only voter {own.Member:x} ends at {own.Index}");
            }
        }

        ProbeResult[] rivals = [.. peers.Where(s => HistoryComparison.IsForeign(own, s.Report!))];
        // A stale DNS record may lead to any cluster.
        ProbeResult[] near = [.. rivals.Where(s => s.Report!.Cluster == own.Cluster || HasMemberHere(s.Report))];
        bool mayWait = !facts.HasLeader && !peers.Any(s => HistoryComparison.ServesFor(own, s.Report!));
        return mayWait && ReasonToWait(facts, near) is { } reason ? Withdraw(HistoryFault.Rival, reason) : Resume with { ConflictingPeers = rivals };

        bool HasMemberHere(MemberReport peer) => peer.HasMemberAt(InitialCluster.Advertised(flags));
    }

    /// <summary>A member that has served may only be between two leaders, so it waits only if it can never have a quorum again.</summary>
    private static string? ReasonToWait(OpenedDataFacts facts, ProbeResult[] rivals)
    {
        MemberReport own = facts.Own;
        ProbeResult[] serving = [.. rivals.Where(static s => s.Report!.HasQuorum)];
        int votersLeft = own.Voters().Count(m => !serving.Any(s => UrlComparison.Overlap(m.Urls, s.Urls)));
        if (serving.Length > 0 && (!facts.HasServed || votersLeft <= own.Voters().Length / 2))
            return $"another history serves in this deployment, as {string.Join(" and ", serving.Select(Who))}";

        bool Supersedes(MemberReport peer) => facts.HasServed ? peer.HasGivenUp(own) : HistoryComparison.IsRecoveryOf(own, peer);
        return rivals.FirstOrDefault(s => Supersedes(s.Report!)) is { } recovered
            ? $"{Who(recovered)} holds a recovery or a forced start of this member's history"
            : null;
    }

    /// <summary>Only the leader decides, so that no member stops while another of its quorum serves.</summary>
    private static LifecycleDecision DecideFromArchive(ArchiveFacts facts) =>
        facts.Peers.Any(static s => s.IsUnsupported || s.Report is { Members: not null, AwaitsArchive: false }) ? Resume
        : facts.Finding is { Objection: { } objection } ? Withdraw(HistoryFault.BehindArchive, objection)
        : facts.Finding is not null || facts.IsOverdue ? Resume
        : new(LifecycleStep.Wait);

    /// <summary>
    /// Silence ends a wait only where most of the deployment responds. So a stray volume does not take over while the others are down,
    /// but they start when it is gone.
    /// </summary>
    private static LifecycleDecision ResumeOrWait(ServerOptions flags, WithdrawnFacts facts)
    {
        MemberReport own = facts.Own;
        if (flags.AutoBootstrap && IsGivenUp(facts))
            return new(LifecycleStep.Replace);

        LifecycleDecision now = DecideFromPeers(flags, new OpenedDataFacts(own, facts.Peers));
        ProbeResult[] deployment = [.. facts.Peers.Where(s => IsOfDeployment(flags, own, s))];
        int agreeing = 1 + deployment.Except(now.ConflictingPeers).Count(static s => s.Report is not null);
        // A peer that is opening its data has yet to say which history that is.
        bool isAnyOpening = facts.Peers.Any(static s => s.Report?.Condition is MemberState.Starting or MemberState.Recovering);
        bool doMostAgree = facts.AreSilentPeersDown && !isAnyOpening && agreeing > (1 + deployment.Length) / 2;
        bool isSettled = facts.HistoryVerdict.Fault == HistoryFault.BehindArchive ? facts.IsArchiveSettled : doMostAgree;
        bool mayResume = isSettled || now.Fault is not null || facts.Serving.Any(peer => HistoryComparison.ServesFor(own, peer));
        return now.Fault != HistoryFault.Rival && mayResume ? Resume : new(LifecycleStep.Wait);
    }

    private static LifecycleDecision RejoinOrStay(ServerOptions flags, WithdrawnFacts facts)
    {
        MemberReport own = facts.Own;
        var list = InitialCluster.Of(flags);
        bool isRemoved = facts.HistoryVerdict.Fault == HistoryFault.Removed;
        if (!flags.AutoBootstrap || (isRemoved && (list.Members.Count == 1 || !list.Members.ContainsKey(flags.Name))))
            return new(LifecycleStep.Withdraw);

        bool isRedundant = own.Spans() is [.., var newest]
            && facts.Serving.Any(peer => HistoryComparison.AreSame(own, peer) && peer.Index >= newest.Last.Value);
        return new(IsGivenUp(facts) || (isRedundant && (!isRemoved || facts.IsRetired == true)) ? LifecycleStep.Replace : LifecycleStep.Wait);
    }

    private static bool IsGivenUp(WithdrawnFacts facts) => facts.Serving.Any(peer => peer.Accepted?.Contains(facts.Own.DataName()) == true);

    // Only --auto-bootstrap keeps the list up to date.
    private static bool IsOfDeployment(ServerOptions flags, MemberReport own, ProbeResult seen) =>
        own.HasMemberAt(seen.Urls) || (flags.AutoBootstrap && UrlComparison.Overlap(seen.Urls, ListedUrls(flags)));

    private static string Who(ProbeResult seen) => $"member {seen.Report!.Member:x} at {seen.Urls[0]}";

    private static LifecycleDecision Withdraw(HistoryFault fault, string evidence) => new(LifecycleStep.Withdraw, evidence) { Fault = fault };

    private static IEnumerable<string> ListedUrls(ServerOptions flags) => InitialCluster.Of(flags).Members.Values.SelectMany(static urls => urls);
}
