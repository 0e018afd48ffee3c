using Etcd.Server.Lifecycle.History;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>The plan of <see cref="RecoverCommand"/>. It depends only on the members' reports and the archive.</summary>
/// <param name="First">The member that gets the order.</param>
/// <param name="Order">The order.</param>
internal sealed record RecoveryPlan(ProbeResult First, RecoveryOrder Order)
{
    /// <summary>Descriptions of the writes that members or the archive have, but the chosen source lacks.</summary>
    public IReadOnlyList<string> Losses { get; init; } = [];

    /// <summary>
    /// The members that have intact data, even if they have stored a verdict against it. Sorted with the newest log first.
    /// </summary>
    public static ProbeResult[] Survivors(IReadOnlyList<ProbeResult> members) =>
        [.. members.Where(static s => s.Report is { Condition: not MemberState.Damaged, Index: > 0 })
            .OrderByDescending(static s => (s.Report!.Term, s.Report.Index))];

    /// <summary>Refuses unless the cluster has lost its quorum, and each member is accounted for.</summary>
    /// <param name="members">The members.</param>
    /// <param name="gone">The names of the members that the operator declares to be gone for good.</param>
    /// <exception cref="RecoveryException">The cluster may still have a quorum, or a member is not accounted for.</exception>
    public static void RequireLost(IReadOnlyList<ProbeResult> members, IReadOnlyList<string> gone)
    {
        Refuse(members.Where(static s => s.Report?.HasQuorum == true), "the cluster has a quorum, and needs no recovery. It serves at {0}");
        Refuse(members.Where(static s => s.Report?.Condition == MemberState.Recovering), "a recovery is running at {0}");
        Refuse(members.Where(static s => s.Report?.Condition == MemberState.Starting), "{0}: still starting. Try again later");
        Refuse(members.Where(static s => s.IsUnsupported),
            "{0}: cannot report its data. Run this server there with --auto-bootstrap, or stop it and name it in --gone");
        ProbeResult[] running = [.. members.Where(static s => s.Report?.Condition == MemberState.Running)];
        // Only the newest log can win an election, and an older one may have an outdated list of voters.
        if (running.MaxBy(static s => (s.Report!.Term, s.Report.Index))?.Report is { } newest)
        {
            ProbeResult[] present =
                [.. running.Where(s => newest.Voters().Any(m => m.Id == s.Report!.Member) && !HistoryComparison.Contradict(newest, s.Report!))];
            if (present.Length > newest.Voters().Length / 2)
            {
                Refuse(present, "a quorum responds: {0}. If it elects no leader, see these members' logs. "
                    + "To recover anyway, stop all but one, and name them in --gone");
            }
        }

        if (members.All(static s => s.Report is null))
            throw new RecoveryException("no member responds. Start at least one, and check the peer credentials");

        if (gone.FirstOrDefault(name => members.All(s => s.Name != name)) is { } unknown)
            throw new RecoveryException($"--gone: there is no member \"{unknown}\"");

        Refuse(
            members.Where(s => gone.Contains(s.Name) && s.Report is { Condition: not MemberState.Waiting }),
            "--gone: {0} responds with data. Stop it, or do not name it");
    }

    /// <summary>Refuses while a silent member is not named as gone.</summary>
    /// <exception cref="RecoveryException">A silent member is not named.</exception>
    public static void RequireNamed(IReadOnlyList<ProbeResult> members, IReadOnlyList<string> gone)
    {
        string[] silent = [.. members.Where(static s => s.Report is null).Select(static s => s.Name)];
        string[] unnamed = [.. silent.Except(gone)];
        if (unnamed.Length > 0)
        {
            throw new RecoveryException(
                $"no response from {string.Join(", ", unnamed)}. Members that are only cut off may still be serving. "
                + $"Make sure that they are down for good, and then add --gone {string.Join(',', silent)}");
        }
    }

    /// <summary>
    /// Plans a recovery from the source that the operator chose, or else from the source that has all writes of the others.
    /// </summary>
    /// <param name="members">The members.</param>
    /// <param name="archive">The cluster's end in the archive; null for none.</param>
    /// <param name="choice">The command's options.</param>
    /// <param name="newMember">The ID of the recovered cluster's first member.</param>
    /// <exception cref="RecoveryException">There is no such source.</exception>
    public static RecoveryPlan Of(IReadOnlyList<ProbeResult> members, ArchiveEnd? archive, RecoverOptions choice, ulong newMember)
    {
        ProbeResult[] survivors = Survivors(members);
        var sides = new RecoveryLossAnalysis(survivors, archive);
        ProbeResult? source = Choose(survivors, choice.ExcludesArchive ? null : archive, sides, choice);
        MemberReport[] reports = [.. members.Select(static s => s.Report).OfType<MemberReport>().Where(static r => r.Member != 0)];
        var order = new RecoveryOrder(newMember, source?.Report!.Cluster ?? archive!.Timeline.Name.ClusterId)
        {
            Parent = source?.Report!.Lineage,
            Terms = (source ?? survivors.FirstOrDefault())?.Report!.Terms,
            Term = reports.Select(static r => r.Term).DefaultIfEmpty().Max(),
            Index = reports.Select(static r => r.Index).DefaultIfEmpty().Max(),
            Revision = reports.Select(static r => r.RevisionMax()).DefaultIfEmpty().Max(),
            Survivors = [.. reports.Select(static r => r.Member)],
            Accepted = [.. reports.Select(static r => r.DataName())],
            Known =
                [.. reports.SelectMany(static r => (r.Members ?? []).Select(static m => m.Id).Concat(r.Removed ?? []).Append(r.Member)).Distinct()],
        };
        order = archive is null ? order : archive.AsFloor(order, reports) with { UsesArchive = !choice.ExcludesArchive };
        if (source is not null)
            return new RecoveryPlan(source, order) { Losses = LossesOf(source, sides) };

        // Prefer an empty member, whose volume has the most free space.
        ProbeResult first = members.Where(static s => s.Report is not null).MinBy(static s => s.Report!.Condition != MemberState.Waiting)!;
        return new RecoveryPlan(first, archive!.AsSource(order, choice.To)) { Losses = [.. sides.MembersBeyondArchive()] };
    }

    /// <returns>The member whose data to use; null to use the archive.</returns>
    private static ProbeResult? Choose(ProbeResult[] survivors, ArchiveEnd? archive, RecoveryLossAnalysis sides, RecoverOptions choice)
    {
        if (choice.Keep.Length > 0)
        {
            return survivors.FirstOrDefault(s => s.Name == choice.Keep)
                ?? throw new RecoveryException($"--keep: no member \"{choice.Keep}\" responds with intact data");
        }

        if (archive is null && (choice.To != 0 || choice.KeepsArchive))
            throw new RecoveryException("--to and --keep-archive need an archive with data");

        if (archive is null && survivors.Length == 0)
        {
            throw new RecoveryException(
                "no member has intact data, and there is no archive to restore. To start empty, delete all volumes");
        }

        if (choice.KeepsArchive)
            return null;

        if (choice.To != 0 && survivors.FirstOrDefault(s => s.Report!.RevisionMax() > choice.To) is { } later)
        {
            throw new RecoveryException(
                $"{later.Name} may have more than revision {choice.To}. "
                + "Recover without --to, or with --without-archive; then go back with \"etcdctl restore\"");
        }

        bool LosesNothing(ProbeResult s) => !sides.MembersBeyond(s).Any() && (archive is null || sides.ArchiveBeyond(s) is null);
        if (choice.To == 0 && survivors.FirstOrDefault(LosesNothing) is { } complete)
            return complete;

        if (archive is not null && !sides.MembersBeyondArchive().Any())
            return null;

        IEnumerable<string> choices =
            survivors.Select(s => $"--keep {s.Name}: {s.Report!.DescribeData()}. May lose {string.Join(", and ", LossesOf(s, sides))}");
        if (archive is not null)
        {
            choices = choices.Append(
                $"--keep-archive: {archive.Timeline.Describe()}. May lose {string.Join(", and ", sides.MembersBeyondArchive())}");
        }

        throw new RecoveryException(
            $"no source is known to have all the writes of the others. Choose one:{string.Concat(choices.Select(static c => $"\n  {c}"))}");
    }

    private static string[] LossesOf(ProbeResult source, RecoveryLossAnalysis sides) =>
        [.. sides.MembersBeyond(source).Append(sides.ArchiveBeyond(source)).OfType<string>()];

    private static void Refuse(IEnumerable<ProbeResult> members, string message)
    {
        if (string.Join(", ", members.Select(static s => s.Name)) is { Length: > 0 } names)
            throw new RecoveryException(message.Replace("{0}", names, StringComparison.Ordinal));
    }
}
