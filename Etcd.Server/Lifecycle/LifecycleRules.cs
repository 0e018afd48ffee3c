using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle;

/// <summary>
/// Decides whether a member resumes, founds, joins, is replaced, restores, waits or withdraws: the table in docs/lifecycle.md. Pure. Silence
/// is never proof against a member's data, so a member with data resumes unless a fact speaks against it.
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
        RefusalFacts refusals => JudgeRefusals(refusals),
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
        // Any other member with data is a faster founder.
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

    /// <summary>Peers withdraw when they reach a forced member. A copy at another URL is no danger to them.</summary>
    private static string? ObjectionToForce(ServerOptions flags, StoredFacts facts)
    {
        Sighting[] running = [.. facts.Peers.Where(s => s.Report is { Condition: MemberState.Running } report && report.HasMemberAt(InitialCluster.Advertised(flags)))];
        // They may be electing a leader, if this member was theirs.
        return running.Any(s => s.Report!.HasQuorum || running.Count(r => s.Report.Voters().Any(m => m.Id == r.Report!.Member)) > s.Report.Voters().Length / 2)
            ? $"a quorum responds: {string.Join(", ", running.Select(static s => s.Name))}. To replace their data, stop them first"
            : null;
    }

    /// <summary>With --auto-bootstrap, all members share their flags. So the flag acts at most once, and not while there could be a quorum.</summary>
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

    /// <summary>Other peer URLs alone do not make a copy: etcd ignores the flag after the first start, and a member may have moved.</summary>
    private static Decision? JudgeMove(ServerOptions flags, OpenFacts facts)
    {
        if (facts.Move is not { IsConfirmed: false } move)
            return null;

        MemberReport own = facts.Own;
        string? proof = move.IsOccupied ? "a member of that cluster is running there"
            : flags.AutoBootstrap && !move.IsAlias && !own.HasMemberAt(ListedUrls(flags)) ? "--initial-cluster lists no member of that cluster"
            : null;
        return proof is null ? null : new(
            NextStep.Withdraw,
            $"the data in {flags.EffectiveDataDir} belongs to member {own.Member:x} of cluster {own.Cluster:x} at {string.Join(',', move.From)}, "
            + $"not at {string.Join(',', InitialCluster.Advertised(flags))}, and {proof}. {Advice.ForCopy}");
    }

    /// <summary>Raft cannot see a split across a change of the members, since each side may have a quorum of those that it knows.</summary>
    private static Decision JudgeByPeers(ServerOptions flags, OpenFacts facts)
    {
        MemberReport own = facts.Own;
        bool isSoleVoter = own.Voters() is [var only] && only.Id == own.Member;
        List<MemberId> taken = [];
        foreach (Sighting seen in facts.Peers)
        {
            // A copy that became a cluster of its own has the same cluster ID. Only --auto-bootstrap keeps the list up to date.
            bool isPeer = own.HasMemberAt(seen.Urls) || (flags.AutoBootstrap && UrlComparison.Overlap(seen.Urls, ListedUrls(flags)));
            if (seen.Report is not { } peer || !(isPeer || peer.HasMemberAt(InitialCluster.Advertised(flags))))
                continue;

            string who = $"member {peer.Member:x} at {seen.Urls[0]}";
            switch (Histories.Compare(own, peer))
            {
                case Kinship.Successor when isPeer:
                    return Withdraw(HistoryFault.Removed, $"{who} has continued this cluster without member {own.Member:x}, after a recovery or a forced start");
                case Kinship.Remover:
                    return Withdraw(HistoryFault.Removed, $"{who} knows that member {own.Member:x} was removed");
                case Kinship.Same when isSoleVoter && own.Condition == MemberState.Starting && peer.Index > own.Index:
                    return Withdraw(HistoryFault.RolledBack, $"{who} has committed entry {peer.Index}, but the log of the only voter {own.Member:x} ends at {own.Index}");
                case Kinship.NewerRival when peer.HasQuorum || (isSoleVoter && peer.HasMember(own.Member)):
                    return Withdraw(HistoryFault.Diverged, $"{who} has another history of this cluster, with later changes of its members than member {own.Member:x} knows");
                case Kinship.NewerRival or Kinship.Rival when peer.HasQuorum:
                    taken.AddRange(own.Voters().Where(m => UrlComparison.Overlap(m.Urls, seen.Urls)).Select(static m => new MemberId(m.Id)));
                    break;
                default:
                    break;
            }
        }

        return JudgeRefusals(new([.. own.Voters().Select(static m => new MemberId(m.Id))], taken, "are gone: members with another history serve at their URLs"));
    }

    /// <summary>Of two histories, the one that is left without a quorum gives way.</summary>
    private static Decision JudgeRefusals(RefusalFacts facts) =>
        facts.Voters.Intersect(facts.Refused).ToArray() is [_, ..] refused && facts.Voters.Count - refused.Length <= facts.Voters.Count / 2
            ? Withdraw(HistoryFault.Diverged, $"members {string.Join(", ", refused)} {facts.Evidence}")
            : Resume;

    private static Decision RejoinOrStay(ServerOptions flags, WithdrawnFacts facts) => facts.Verdict.Fault switch
    {
        _ when !flags.AutoBootstrap => new(NextStep.Withdraw),
        // It may be the best copy left until the others show a quorum.
        HistoryFault.RolledBack when facts.Obstacles.Contains(null) => new(NextStep.Replace),
        HistoryFault.RolledBack => new(NextStep.Wait) { Obstacles = [.. facts.Obstacles.OfType<string>()] },
        // Diverged data may be the newest, so only an operator gives it up.
        HistoryFault.Diverged => new(NextStep.Withdraw),
        // A removed member that went on asking would return when the others are restarted with the shorter list.
        HistoryFault.Removed when facts.IsRetired == false || InitialCluster.Of(flags).Members.Count == 1
            || !InitialCluster.Of(flags).Members.ContainsKey(flags.Name) => new(NextStep.Withdraw),
        _ => new(facts.IsRetired == true ? NextStep.Replace : NextStep.Wait),
    };

    private static Decision Withdraw(HistoryFault fault, string evidence) => new(NextStep.Withdraw, evidence) { Fault = fault };

    private static IEnumerable<string> ListedUrls(ServerOptions flags) => InitialCluster.Of(flags).Members.Values.SelectMany(static urls => urls);
}
