using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle;

/// <summary>
/// Decides whether a member resumes, founds, joins, is replaced, restores, waits or withdraws, as in the table in
/// docs/reference/lifecycle.md. Pure. A peer's silence never counts as evidence against a member's data, and a serving quorum
/// yields only to its own successor.
/// </summary>
internal static class LifecycleRules
{
    private static readonly LifecycleDecision Resume = new(LifecycleStep.Resume);

    public static LifecycleDecision Decide(ServerOptions flags, LifecycleFacts lifecycleFacts) => lifecycleFacts switch
    {
        EmptyMemberFacts empty => FoundJoinOrRestore(flags, empty),
        UnusedIdFacts unused => TakeId(unused),
        UnopenedDataFacts stored => ResumeOrForce(flags, stored),
        OpenedDataFacts open => DecideOnUrlChange(flags, open) ?? DecideFromPeers(flags, open),
        ArchiveFacts archive => DecideFromArchive(archive),
        SecondProcessFacts second => new(
            LifecycleStep.Withdraw, $"member {second.Peer} is connected to another process with the ID {second.Self}, at this member's peer URL. {OperatorAdvice.ForCopy}"),
        WithdrawnFacts withdrawn => RejoinOrStay(flags, withdrawn),
        _ => throw new ArgumentOutOfRangeException(nameof(lifecycleFacts)),
    };

    private static LifecycleDecision FoundJoinOrRestore(ServerOptions flags, EmptyMemberFacts facts)
    {
        string[] obstacles = [.. facts.Replies.Where(r => Objection(facts, r) is not null).Select(r => $"{r.From.Name}: {Objection(facts, r)}")];
        if (obstacles.Length == 0 && facts is { IsReadyToFound: true, Archive.AllowsFounding: true })
        {
            // Clusters may share an archive, so another one's data is only worth a warning.
            return new(LifecycleStep.Found, flags.AutoRestore && facts.Archive.Content == ArchiveContentKind.Foreign ? OperatorAdvice.ForForeignArchive(flags, facts.Archive) : "");
        }

        if (facts.Replies.Any(static r => r.Response is { IsEmpty: false }))
            return new(LifecycleStep.Join, OperatorAdvice.ForJoining) { Obstacles = obstacles };

        // All members have the same list, so only one of them is the first.
        bool isFirst = facts.IsReadyToFound && facts.Replies.All(r => r.Response is { } given && given.Member == r.From.Id
            && (given.ClusterId == facts.Planned || given.HeldClusterId == facts.Planned) && string.CompareOrdinal(flags.Name, r.From.Name) < 0);
        if (flags.AutoRestore && isFirst && facts is { Archive.Restorable: not null, IsBackingOff: false })
            return new(LifecycleStep.Restore);

        string reason = facts.Planned is null ? "this member only joins a running cluster"
            : !facts.Archive.AllowsFounding && facts.Replies.All(static r => r.Response is not null) ? OperatorAdvice.For(flags, facts.Archive, facts.Failure)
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
        { HeldClusterId: not 0 } => "it is empty, and its archive does not allow a new cluster",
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
        return !flags.ForceNewCluster || refusal is not null ? new(facts.HistoryVerdict is null ? LifecycleStep.Resume : LifecycleStep.Withdraw, refusal ?? "")
            : facts.HasListened ? Resume with { Forces = true }
            : new(LifecycleStep.Wait);
    }

    /// <summary>
    /// Why a forced start must be refused; null if it may proceed. Peers withdraw when they reach a forced member, so their quorum
    /// blocks it. A copy at another URL does not endanger them.
    /// </summary>
    private static string? ObjectionToForce(ServerOptions flags, UnopenedDataFacts facts)
    {
        ProbeResult[] running = [.. facts.Peers.Where(s => s.Report is { Condition: MemberState.Running } report && report.HasMemberAt(InitialCluster.Advertised(flags)))];
        // The peers may be electing a leader, if this member was their leader.
        return running.Any(s => s.Report!.HasQuorum || running.Count(r => s.Report.Voters().Any(m => m.Id == r.Report!.Member)) > s.Report.Voters().Length / 2)
            ? $"a quorum responds: {string.Join(", ", running.Select(static s => s.Name))}. To replace their data, stop them first"
            : null;
    }

    /// <summary>
    /// Why a forced start under --auto-bootstrap must be refused; null if it may proceed. All members share their flags there, so
    /// the flag acts at most once, and never while there could be a quorum.
    /// </summary>
    private static string? ObjectionToSharedForce(UnopenedDataFacts facts)
    {
        static string[] Names(IEnumerable<FirstStartReply> replies) => [.. replies.Select(static r => r.From.Name).Distinct().Order(StringComparer.Ordinal)];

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
            : flags.AutoBootstrap && !peerUrlChange.IsAlias && !own.HasMemberAt(ListedUrls(flags)) ? "--initial-cluster lists no member of that cluster"
            : null;
        return proof is null ? null : new(
            LifecycleStep.Withdraw,
            $"the data in {flags.EffectiveDataDir} belongs to member {own.Member:x} of cluster {own.Cluster:x} at {string.Join(',', peerUrlChange.From)}, "
            + $"not at {string.Join(',', InitialCluster.Advertised(flags))}, and {proof}. {OperatorAdvice.ForCopy}");
    }

    /// <summary>
    /// Compares the member's history with its peers' histories. Raft cannot detect a split brain across a membership change,
    /// because each side may have a quorum of the members that it knows.
    /// </summary>
    private static LifecycleDecision DecideFromPeers(ServerOptions flags, OpenedDataFacts facts)
    {
        MemberReport own = facts.Own;
        IReadOnlyList<string> here = InitialCluster.Advertised(flags);
        ProbeResult[] peers = [.. facts.Peers.Where(s => s.Report is { } peer && peer.HasMember(peer.Member))];
        List<ProbeResult> rivals = [];
        foreach (ProbeResult seen in peers)
        {
            MemberReport peer = seen.Report!;

            // Only --auto-bootstrap keeps the list up to date.
            bool isOfDeployment = own.HasMemberAt(seen.Urls) || (flags.AutoBootstrap && UrlComparison.Overlap(seen.Urls, ListedUrls(flags)));
            if (!isOfDeployment && !peer.HasMemberAt(here))
                continue;

            if (peer.Cluster != own.Cluster || HistoryComparison.IsForeign(own, peer))
                rivals.Add(seen);

            // A stale DNS record may lead to any cluster.
            if (peer.Cluster != own.Cluster)
                continue;

            if (isOfDeployment && HistoryComparison.IsSuccessor(peer, seen.Urls, own) && facts.Witnesses().All(witness => peer.Since >= witness.LastContact(seen.Urls)))
            {
                return Withdraw(HistoryFault.Removed,
                    $"{Who(seen)} has continued this cluster without member {own.Member:x}, after a recovery or a forced start");
            }

            // A member that has not caught up with its own addition has no history yet, but its ID is unique.
            if (peer.HasRemoved(own.Member) && (HistoryComparison.AreSame(own, peer) || !own.HasMember(own.Member)))
                return Withdraw(HistoryFault.Removed, $"{Who(seen)} knows that member {own.Member:x} was removed");

            bool isAlone = own.IsSoleVoter() && !own.HasMember(peer.Member);
            if (isAlone && own.Condition == MemberState.Starting && peer.HasMember(own.Member) && HistoryComparison.AreSame(own, peer) && peer.Index > own.Index)
            {
                return Withdraw(HistoryFault.RolledBack,
                    $"{Who(seen)} has committed entry {peer.Index}, but the log of the only voter {own.Member:x} ends at {own.Index}");
            }

            if (isAlone && facts.IsNew && peer.HasQuorum && peer.HasMemberAt(here))
            {
                return Withdraw(HistoryFault.Diverged,
                    $"member {own.Member:x} would be a new cluster of one, but {Who(seen)} serves a cluster that has a member at this URL");
            }
        }

        // An operator's later choice does not yield to the members that it abandoned. For unrelated members, their contact records
        // must show that they were replaced.
        bool IsGivenUp(MemberReport peer) => HistoryComparison.IsSuccessor(own, here, peer) || (HistoryComparison.TakesOverAddress(own, here, peer) && peer.LastContact(here) > 0);
        ProbeResult[] serving = [.. rivals.Where(s => s.Report!.HasQuorum && s.Report.Cluster == own.Cluster && !IsGivenUp(s.Report))];
        return IsOutnumbered(flags, facts, serving)
            ? Withdraw(HistoryFault.Diverged,
                $"another cluster with the same IDs, or another history of this one, serves as {string.Join(" and ", serving.Select(Who))}")
            : Resume with { ConflictingPeers = rivals };
    }

    /// <summary>Whether another history has taken over the deployment, so that this member has no quorum, or would make a second one.</summary>
    private static bool IsOutnumbered(ServerOptions flags, OpenedDataFacts facts, ProbeResult[] serving)
    {
        MemberReport own = facts.Own;
        ReportedMember[] voters = own.Voters();

        // A restored member that has committed nothing waits until its peers are restored too.
        if (serving.Length == 0 || (own.Spans().Count == 0 && own.HasMember(own.Member) && !own.IsSoleVoter()))
            return false;

        if (voters.Length > 0 && voters.Count(m => !serving.Any(s => UrlComparison.Overlap(m.Urls, s.Urls))) <= voters.Length / 2)
            return true;

        // A member that has served counts only peers that descend from its own history: then it has acknowledged entries that it
        // now lacks.
        ProbeResult[] counted = [.. serving.Where(s => s.Report is { } peer && (flags.AutoBootstrap || peer.HasMemberAt(InitialCluster.Advertised(flags)))
            && (!facts.HasServed || (peer.HasMember(own.Member) && peer.Epoch() == own.Epoch() && HistoryComparison.AreRelated(own, peer))))];
        string[][] listed = [.. InitialCluster.Of(flags).Members.Values];
        return listed.Count(urls => counted.Any(s => UrlComparison.Overlap(urls, s.Urls))) > listed.Length / 2;
    }

    /// <summary>
    /// Decides about archived entries that the cluster lacks. A copy that shares the archive leaves the same traces as lost data,
    /// so the entries prove a loss only if no other cluster can have written them.
    /// </summary>
    private static LifecycleDecision DecideFromArchive(ArchiveFacts facts) => facts.Surplus switch
    {
        _ when facts.ServedUntil is null => new(LifecycleStep.Wait),
        var surplus when facts.ServedUntil > surplus.Time => Resume,
        { IsSuccessor: true } surplus => Withdraw(HistoryFault.Removed, surplus.Evidence),
        { HasActiveWriter: null } => new(LifecycleStep.Wait),
        { HasActiveWriter: true } => Resume,
        var surplus => Withdraw(HistoryFault.BehindArchive, surplus.Evidence),
    };

    private static LifecycleDecision RejoinOrStay(ServerOptions flags, WithdrawnFacts facts)
    {
        MemberReport own = facts.Own;
        var list = InitialCluster.Of(flags);
        bool isRemoved = facts.HistoryVerdict.Fault == HistoryFault.Removed;
        if (!flags.AutoBootstrap || (isRemoved && (list.Members.Count == 1 || !list.Members.ContainsKey(flags.Name))))
            return new(LifecycleStep.Withdraw);

        bool isRedundant = own.Spans() is [.., var newest] && facts.Serving.Any(peer => HistoryComparison.AreSame(own, peer) && peer.Index >= newest.Last.Value);
        bool isGivenUp = facts.Serving.Any(peer => peer.Accepted?.Contains(own.DataName()) == true);
        return new(isGivenUp || (isRedundant && (!isRemoved || facts.IsRetired == true)) ? LifecycleStep.Replace : LifecycleStep.Wait);
    }

    private static string Who(ProbeResult seen) => $"member {seen.Report!.Member:x} at {seen.Urls[0]}";

    private static LifecycleDecision Withdraw(HistoryFault fault, string evidence) => new(LifecycleStep.Withdraw, evidence) { Fault = fault };

    private static IEnumerable<string> ListedUrls(ServerOptions flags) => InitialCluster.Of(flags).Members.Values.SelectMany(static urls => urls);
}
