using Etcd.Server.Lifecycle.History;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>What <see cref="RecoverCommand"/> would do, decided from the members' reports and the archive alone.</summary>
/// <param name="First">The member that gets the order.</param>
/// <param name="Order">The order.</param>
internal sealed record RecoveryPlan(Sighting First, RecoveryOrder Order)
{
    /// <summary>The members that have the cluster's data, newest first. A member that another one knows to be removed has an earlier history.</summary>
    public static Sighting[] Survivors(IReadOnlyList<Sighting> members) =>
    [
        .. members.Where(s => s.Report is { Condition: MemberState.Running or MemberState.RolledBack or MemberState.Diverged, Index: > 0 } report
                && !members.Any(other => other.Report?.HasRemoved(report.Member) == true))
            .OrderByDescending(static s => (s.Report!.Term, s.Report.Index)),
    ];

    /// <summary>Refuses unless the cluster has lost its quorum, and each member is accounted for.</summary>
    /// <param name="members">The members.</param>
    /// <param name="gone">The names of those that the operator gives up.</param>
    /// <exception cref="RecoveryException">It has not, or one is not.</exception>
    public static void RequireLost(IReadOnlyList<Sighting> members, IReadOnlyList<string> gone)
    {
        Refuse(members.Where(static s => s.Report?.HasQuorum == true), "the cluster has a quorum, and needs no recovery. It serves at {0}");
        Refuse(members.Where(static s => s.Report?.Condition == MemberState.Recovering), "a recovery is running at {0}");
        Refuse(members.Where(static s => s.Report?.Condition == MemberState.Starting), "{0}: still starting. Try again later");
        Refuse(members.Where(static s => s.IsUnable), "{0}: cannot report its data. It needs this release and --auto-bootstrap; or stop it, and name it in --gone");
        Sighting[] running = [.. members.Where(static s => s.Report?.Condition == MemberState.Running)];
        // Only the newest log can win an election, and an older one may have an outdated list of voters.
        if (running.MaxBy(static s => (s.Report!.Term, s.Report.Index))?.Report is { } newest)
        {
            Sighting[] present = [.. running.Where(s => newest.Voters().Any(m => m.Id == s.Report!.Member) && !Histories.Contradict(newest, s.Report!))];
            if (present.Length > newest.Voters().Length / 2)
                Refuse(present, "a quorum responds: {0}. If it elects no leader, see these members' logs. To recover anyway, stop all but one, and name them in --gone");
        }

        if (members.All(static s => s.Report is null))
            throw new RecoveryException("no member responds. Start at least one, and check the peer credentials");

        if (gone.FirstOrDefault(name => members.All(s => s.Name != name)) is { } unknown)
            throw new RecoveryException($"--gone: there is no member \"{unknown}\"");

        Refuse(members.Where(s => gone.Contains(s.Name) && s.Report is { Condition: not MemberState.Waiting }), "--gone: {0} responds with data. Stop it, or do not name it");
        if (Survivors(members) is var survivors && survivors.DistinctBy(static s => s.Report!.Cluster).Count() > 1)
            Refuse(survivors, "{0} belong to different clusters. Stop those of the wrong one, and name them in --gone");
    }

    /// <summary>Refuses while a silent member is not named as gone.</summary>
    /// <exception cref="RecoveryException">One is not.</exception>
    public static void RequireNamed(IReadOnlyList<Sighting> members, IReadOnlyList<string> gone)
    {
        string[] silent = [.. members.Where(static s => s.Report is null).Select(static s => s.Name)];
        if (silent.Except(gone).ToArray() is [_, ..] unnamed)
        {
            throw new RecoveryException(
                $"no response from {string.Join(", ", unnamed)}. Members that are only cut off may still be serving. "
                + $"Make sure that they are down for good, and then add --gone {string.Join(',', silent)}");
        }
    }

    /// <summary>Chooses the newest data.</summary>
    /// <param name="members">The members.</param>
    /// <param name="archive">The cluster's end in the archive; null for none.</param>
    /// <param name="to">The revision to take from the archive; zero for the newest data.</param>
    /// <param name="newMember">The ID of the recovered cluster's first member.</param>
    /// <exception cref="RecoveryException">There is no data.</exception>
    public static RecoveryPlan Of(IReadOnlyList<Sighting> members, ArchiveEnd? archive, long to, ulong newMember)
    {
        Sighting[] survivors = Survivors(members);
        // A removed member's data is the last resort.
        Sighting? newest = archive is not null ? survivors.FirstOrDefault(s => !IsRefuted(s.Report!, archive, survivors))
            : survivors.FirstOrDefault()
                ?? members.Where(static s => s.Report is { Condition: MemberState.Removed, Index: > 0 }).MaxBy(static s => (s.Report!.Term, s.Report.Index));
        // Terms and indexes do not rank two histories.
        if (archive is not null || survivors.Any(static s => s.Report!.Condition != MemberState.Diverged))
        {
            Refuse(
                survivors.Where(s => s.Report!.Condition == MemberState.Diverged || (newest is not null && Histories.Contradict(newest.Report!, s.Report))),
                "{0} has a different history from the other members, and perhaps from the archive. To keep its data, stop the other members that have data, "
                + "and add --without-archive. To discard it, stop it and name it in --gone");
        }

        if (to != 0 && archive is null)
            throw new RecoveryException("--to needs an archive of this cluster");

        if (to != 0 && newest?.Report is { } data && to < data.Revision + (long)data.Unapplied)
            throw new RecoveryException($"{newest.Name} may have more than revision {to}. Recover without --to, or with --without-archive; then go back with \"etcdctl restore\"");

        if (newest is null && archive is null)
            throw new RecoveryException("no member has intact data, and there is no archive of this cluster to restore. To start empty, delete all volumes");

        MemberReport[] reports = [.. members.Select(static s => s.Report).OfType<MemberReport>().Where(static r => r.Member != 0)];
        var order = new RecoveryOrder(newMember, newest?.Report!.Cluster ?? archive!.Timeline.Name.ClusterId)
        {
            Lineage = newest?.Report!.Lineage,
            Term = reports.Select(static r => r.Term).DefaultIfEmpty().Max(),
            Index = reports.Select(static r => r.Index).DefaultIfEmpty().Max(),
            Revision = reports.Select(static r => r.Revision).DefaultIfEmpty().Max(),
            Survivors = [.. reports.Where(static r => r.Condition != MemberState.Removed).Select(static r => r.Member)],
            Known = [.. reports.SelectMany(static r => (r.Members ?? []).Select(static m => m.Id).Concat(r.Removed ?? []).Append(r.Member)).Distinct()],
        };
        if (newest is not null && to == 0 && (archive is null || !IsNewer(archive, newest.Report!)))
            return new RecoveryPlan(newest, archive?.AsFloor(order) ?? order);

        // An empty volume has the most room.
        Sighting first = members.Where(static s => s.Report is not null).MinBy(static s => s.Report!.Condition != MemberState.Waiting)!;
        return new RecoveryPlan(first, archive!.AsSource(order, to));
    }

    /// <summary>Whatever members have written since they were rolled back, the archive is newer. A follower may still hold such entries unapplied.</summary>
    private static bool IsRefuted(MemberReport survivor, ArchiveEnd archive, Sighting[] survivors) => survivor.IsBehindArchive
        || (survivor.Condition == MemberState.Running && survivor.Index - survivor.Unapplied < archive.Timeline.LastIndex.Value
            && survivor.Term != archive.Term.Value && survivors.Any(static s => s.Report!.IsBehindArchive));

    /// <summary>The archive has only committed entries. A log has them all if it is as long, and does not end in an earlier term.</summary>
    private static bool IsNewer(ArchiveEnd archive, MemberReport survivor) =>
        archive.Timeline.LastIndex.Value > survivor.Index || archive.Term > new Term(survivor.Term);

    private static void Refuse(IEnumerable<Sighting> members, string message)
    {
        if (string.Join(", ", members.Select(static s => s.Name)) is { Length: > 0 } names)
            throw new RecoveryException(message.Replace("{0}", names, StringComparison.Ordinal));
    }
}
