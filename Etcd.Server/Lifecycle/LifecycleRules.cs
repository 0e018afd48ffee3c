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
    private static readonly Decision Resume = new(NextStep.Resume);

    public static Decision Decide(ServerOptions flags, Facts facts) => facts switch
    {
        EmptyFacts empty => FoundJoinOrRestore(flags, empty),
        UnusedIdFacts unused => TakeId(unused),
        StoredFacts stored => ResumeOrForce(flags, stored),
        OpenFacts open => JudgeMove(flags, open) ?? JudgeByPeers(flags, open),
        ArchiveFacts archive => JudgeByArchive(archive),
        SecondProcessFacts second => new(
            NextStep.Withdraw, $"member {second.Peer} is connected to another process with the ID {second.Self}, at this member's peer URL. {Advice.ForCopy}"),
        WithdrawnFacts withdrawn => RejoinOrStay(flags, withdrawn),
        _ => throw new ArgumentOutOfRangeException(nameof(facts)),
    };

    private static Decision FoundJoinOrRestore(ServerOptions flags, EmptyFacts facts)
    {
        string[] obstacles = [.. facts.Replies.Where(r => Objection(facts, r) is not null).Select(r => $"{r.From.Name}: {Objection(facts, r)}")];
        if (obstacles.Length == 0 && facts is { IsWilling: true, Archive.AllowsFounding: true })
        {
            // Clusters may share an archive, so another one's data is only worth a warning.
            return new(NextStep.Found, flags.AutoRestore && facts.Archive.Content == ArchiveContent.Foreign ? Advice.ForForeignArchive(flags, facts.Archive) : "");
        }

        if (facts.Replies.Any(static r => r.Given is { IsEmpty: false }))
            return new(NextStep.Join, Advice.ForJoining) { Obstacles = obstacles };

        // All members have the same list, so only one of them is the first.
        bool isFirst = facts.IsWilling && facts.Replies.All(r => r.Given is { } given && given.Member == r.From.Id
            && (given.ClusterId == facts.Planned || given.HeldClusterId == facts.Planned) && string.CompareOrdinal(flags.Name, r.From.Name) < 0);
        if (flags.AutoRestore && isFirst && facts is { Archive.Restorable: not null, IsBackingOff: false })
            return new(NextStep.Restore);

        string reason = facts.Planned is null ? "this member only joins a running cluster"
            : !facts.Archive.AllowsFounding && facts.Replies.All(static r => r.Given is not null) ? Advice.For(flags, facts.Archive, facts.Failure)
            : "a new cluster needs every member to confirm that it has no data";
        return new(NextStep.Wait, reason) { Obstacles = obstacles };
    }

    /// <summary>Why a reply forbids founding a cluster; null if it does not.</summary>
    private static string? Objection(EmptyFacts facts, FirstStartReply reply) => reply.Given switch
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
    private static Decision TakeId(UnusedIdFacts facts)
    {
        // An empty peer may have lost its data, and with it what it knew of this member.
        int empty = facts.Answers.Count(static a => a.IsEmpty);
        return facts.Answers.Any(static a => a.HasTakenPart) ? new(NextStep.Replace)
            : facts.Answers.Count - empty > facts.Others / 2 ? new(NextStep.Join)
            : facts.MayBeNew && 1 + empty + facts.Begun > (facts.Others + 1) / 2 ? new(NextStep.Found)
            : new(NextStep.Wait);
    }

    private static Decision ResumeOrForce(ServerOptions flags, StoredFacts facts)
    {
        string? refusal = !flags.ForceNewCluster ? null : flags.AutoBootstrap ? ObjectionToSharedForce(facts) : ObjectionToForce(flags, facts);
        return !flags.ForceNewCluster || refusal is not null ? new(facts.Verdict is null ? NextStep.Resume : NextStep.Withdraw, refusal ?? "")
            : facts.HasListened ? Resume with { Forces = true }
            : new(NextStep.Wait);
    }

    /// <summary>
    /// Why a forced start must be refused; null if it may proceed. Peers withdraw when they reach a forced member, so their quorum
    /// blocks it. A copy at another URL does not endanger them.
    /// </summary>
    private static string? ObjectionToForce(ServerOptions flags, StoredFacts facts)
    {
        Sighting[] running = [.. facts.Peers.Where(s => s.Report is { Condition: MemberState.Running } report && report.HasMemberAt(InitialCluster.Advertised(flags)))];
        // The peers may be electing a leader, if this member was their leader.
        return running.Any(s => s.Report!.HasQuorum || running.Count(r => s.Report.Voters().Any(m => m.Id == r.Report!.Member)) > s.Report.Voters().Length / 2)
            ? $"a quorum responds: {string.Join(", ", running.Select(static s => s.Name))}. To replace their data, stop them first"
            : null;
    }

    /// <summary>
    /// Why a forced start under --auto-bootstrap must be refused; null if it may proceed. All members share their flags there, so
    /// the flag acts at most once, and never while there could be a quorum.
    /// </summary>
    private static string? ObjectionToSharedForce(StoredFacts facts)
    {
        static string[] Names(IEnumerable<FirstStartReply> replies) => [.. replies.Select(static r => r.From.Name).Distinct().Order(StringComparer.Ordinal)];

        string[] withData = Names(facts.WithData);
        string[] forced = Names(facts.WithData.Where(static r => r.Given!.ClusterId == 0));
        // Only a voter with a leader can tell whether a member is retired.
        bool hasLeader = facts.WithData.Any(static r => r.Given!.IsRetired is not null);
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
    private static Decision? JudgeMove(ServerOptions flags, OpenFacts facts)
    {
        if (facts.Move is not { IsConfirmed: false } move)
            return null;

        MemberReport own = facts.Own;
        string? proof = move.IsOccupied ? "a member of that cluster has responded there"
            : flags.AutoBootstrap && !move.IsAlias && !own.HasMemberAt(ListedUrls(flags)) ? "--initial-cluster lists no member of that cluster"
            : null;
        return proof is null ? null : new(
            NextStep.Withdraw,
            $"the data in {flags.EffectiveDataDir} belongs to member {own.Member:x} of cluster {own.Cluster:x} at {string.Join(',', move.From)}, "
            + $"not at {string.Join(',', InitialCluster.Advertised(flags))}, and {proof}. {Advice.ForCopy}");
    }

    /// <summary>
    /// Compares the member's history with its peers' histories. Raft cannot detect a split brain across a membership change,
    /// because each side may have a quorum of the members that it knows.
    /// </summary>
    private static Decision JudgeByPeers(ServerOptions flags, OpenFacts facts)
    {
        MemberReport own = facts.Own;
        IReadOnlyList<string> here = InitialCluster.Advertised(flags);
        Sighting[] peers = [.. facts.Peers.Where(s => s.Report is { } peer && peer.HasMember(peer.Member))];
        List<Sighting> rivals = [];
        foreach (Sighting seen in peers)
        {
            MemberReport peer = seen.Report!;

            // Only --auto-bootstrap keeps the list up to date.
            bool isOfDeployment = own.HasMemberAt(seen.Urls) || (flags.AutoBootstrap && UrlComparison.Overlap(seen.Urls, ListedUrls(flags)));
            if (!isOfDeployment && !peer.HasMemberAt(here))
                continue;

            if (peer.Cluster != own.Cluster || Histories.IsForeign(own, peer))
                rivals.Add(seen);

            // A stale DNS record may lead to any cluster.
            if (peer.Cluster != own.Cluster)
                continue;

            if (isOfDeployment && Histories.Succeeds(peer, seen.Urls, own) && facts.Witnesses().All(witness => peer.Since >= witness.LastContact(seen.Urls)))
            {
                return Withdraw(HistoryFault.Removed,
                    $"{Who(seen)} has continued this cluster without member {own.Member:x}, after a recovery or a forced start");
            }

            // A member that has not caught up with its own addition has no history yet, but its ID is unique.
            if (peer.HasRemoved(own.Member) && (Histories.AreSame(own, peer) || !own.HasMember(own.Member)))
                return Withdraw(HistoryFault.Removed, $"{Who(seen)} knows that member {own.Member:x} was removed");

            bool isAlone = own.IsSoleVoter() && !own.HasMember(peer.Member);
            if (isAlone && own.Condition == MemberState.Starting && peer.HasMember(own.Member) && Histories.AreSame(own, peer) && peer.Index > own.Index)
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
        bool IsGivenUp(MemberReport peer) => Histories.Succeeds(own, here, peer) || (Histories.TakesPlace(own, here, peer) && peer.LastContact(here) > 0);
        Sighting[] serving = [.. rivals.Where(s => s.Report!.HasQuorum && s.Report.Cluster == own.Cluster && !IsGivenUp(s.Report))];
        return IsOutnumbered(flags, facts, serving)
            ? Withdraw(HistoryFault.Diverged,
                $"another cluster with the same IDs, or another history of this one, serves as {string.Join(" and ", serving.Select(Who))}")
            : Resume with { Rivals = rivals };
    }

    /// <summary>Whether another history has taken over the deployment, so that this member has no quorum, or would make a second one.</summary>
    private static bool IsOutnumbered(ServerOptions flags, OpenFacts facts, Sighting[] serving)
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
        Sighting[] counted = [.. serving.Where(s => s.Report is { } peer && (flags.AutoBootstrap || peer.HasMemberAt(InitialCluster.Advertised(flags)))
            && (!facts.HasServed || (peer.HasMember(own.Member) && peer.Epoch() == own.Epoch() && Histories.AreRelated(own, peer))))];
        string[][] listed = [.. InitialCluster.Of(flags).Members.Values];
        return listed.Count(urls => counted.Any(s => UrlComparison.Overlap(urls, s.Urls))) > listed.Length / 2;
    }

    /// <summary>
    /// Decides about archived entries that the cluster lacks. A copy that shares the archive leaves the same traces as lost data,
    /// so the entries prove a loss only if no other cluster can have written them.
    /// </summary>
    private static Decision JudgeByArchive(ArchiveFacts facts) => facts.Surplus switch
    {
        _ when facts.ServedUntil is null => new(NextStep.Wait),
        var surplus when facts.ServedUntil > surplus.Time => Resume,
        { IsSuccessor: true } surplus => Withdraw(HistoryFault.Removed, surplus.Evidence),
        { IsWritten: null } => new(NextStep.Wait),
        { IsWritten: true } => Resume,
        var surplus => Withdraw(HistoryFault.BehindArchive, surplus.Evidence),
    };

    private static Decision RejoinOrStay(ServerOptions flags, WithdrawnFacts facts)
    {
        MemberReport own = facts.Own;
        var list = InitialCluster.Of(flags);
        bool isRemoved = facts.Verdict.Fault == HistoryFault.Removed;
        if (!flags.AutoBootstrap || (isRemoved && (list.Members.Count == 1 || !list.Members.ContainsKey(flags.Name))))
            return new(NextStep.Withdraw);

        bool isRedundant = own.Spans() is [.., var newest] && facts.Serving.Any(peer => Histories.AreSame(own, peer) && peer.Index >= newest.Last.Value);
        bool isGivenUp = facts.Serving.Any(peer => peer.Accepted?.Contains(own.DataName()) == true);
        return new(isGivenUp || (isRedundant && (!isRemoved || facts.IsRetired == true)) ? NextStep.Replace : NextStep.Wait);
    }

    private static string Who(Sighting seen) => $"member {seen.Report!.Member:x} at {seen.Urls[0]}";

    private static Decision Withdraw(HistoryFault fault, string evidence) => new(NextStep.Withdraw, evidence) { Fault = fault };

    private static IEnumerable<string> ListedUrls(ServerOptions flags) => InitialCluster.Of(flags).Members.Values.SelectMany(static urls => urls);
}
