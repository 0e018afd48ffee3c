using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle;

/// <summary>
/// The messages that tell an operator why a member does not serve, and what to do. The simulator's operator follows them.
/// </summary>
internal static class OperatorAdvice
{
    public const string ForCopy = "If this data directory is a copy, make it a cluster of its own: stop the other copies, give it its own archive "
        + "and peer credentials, start it once with --force-new-cluster, and add the others with empty data directories. Without --auto-bootstrap, "
        + "correct its peer URLs with etcdctl member update before you add them. If the member has moved, stop its old process, and run "
        + "etcdctl member update";

    private const string ToStartEmpty = "To start empty, give all members another --initial-cluster-token or --archive";

    public static string ForJoining => $"joining needs a quorum; if most members have lost their data, {Recover()}";

    public static string For(ServerOptions flags, WithdrawnFacts facts)
    {
        string own = facts.Own.Damage is { } damage ? $"cannot read its data: {damage}" : $"has {facts.Own.DescribeData()}";
        string sides = $"{facts.HistoryVerdict.Evidence}. This member {own}";
        string keep = Keep(flags, flags.Name);
        if (facts.Serving.MaxBy(static peer => peer.Index) is { } serving)
        {
            if (facts.HistoryVerdict.Fault == HistoryFault.Removed && HistoryComparison.AreSame(facts.Own, serving))
                return $"{facts.HistoryVerdict.Evidence}. The others have all its writes. Stop it for good, or {Rejoin(flags, "this member")}";

            return $"{sides}. The members that serve have {serving.DescribeData()}. "
                + $"To keep their data, and lose the writes that only this member has, {Rejoin(flags, "this member")}. "
                + $"To keep this member's data, and lose the writes that only they have, stop them and {keep}";
        }

        string compare = flags.AutoBootstrap ? $"{Recover()}, which only shows each side and what a recovery would lose"
            : "compare their data with \"etcdutl verify\"";
        string restore = facts.HistoryVerdict.Fault != HistoryFault.BehindArchive ? ""
            : "If these members are a copy, restart them with their own --archive, and then keep one member's data. "
                + (flags.AutoBootstrap ? "" : "To keep the archive's data, and lose the writes that only the members have, use \"etcdutl archive restore\". ");
        return $"{sides}. No other member is known to serve, so keep all volumes and start the others. If they have no quorum then, {compare}. "
            + $"{restore}To keep this member's data, and lose the writes that it lacks, {keep}";
    }

    public static string ForRival(ServerOptions flags, MemberReport own, ProbeResult rival) =>
        $"this member has {own.DescribeData()}. Member {rival.Report!.Member:x} at {rival.Urls[0]} has {rival.Report.DescribeData()}, "
        + $"and {(rival.Report.HasQuorum ? "serves" : "has no quorum")}. If you are restoring a snapshot on each host, continue. Otherwise choose one side. "
        + $"The other loses the writes that only it has: back up its members, stop them, and {Rejoin(flags, "each")}";

    /// <summary>Explains why the archive prevents empty members from founding a cluster.</summary>
    public static string For(ServerOptions flags, ArchiveProbeResult archive, string? failure)
    {
        string place = flags.Archive.Name;
        string now = archive.Content switch
        {
            ArchiveContentKind.Unread => "reading the archive",
            ArchiveContentKind.Unreadable =>
                $"the archive {place} may have this cluster's data, but cannot be read: {archive.Detail}. To start empty, give all members another --archive, or none",
            ArchiveContentKind.Several =>
                $"the archive {place} has several histories of this cluster: {archive.Detail}. To restore one, {Recover(" --timeline TIMELINE")}. {ToStartEmpty}",
            ArchiveContentKind.Written =>
                $"a running cluster is writing this cluster's data to the archive {place}. If these members are a copy, give them their own --archive",
            _ => $"the archive {place} has this cluster's data: {archive.Detail}. " + (flags.AutoRestore
                ? "The first member by name restores it, if nobody is writing it"
                : $"To restore it, {Recover()}, or set --auto-restore for all members. {ToStartEmpty}"),
        };
        return failure is null ? now
            : flags.AutoRestore && archive.Content is ArchiveContentKind.Unread or ArchiveContentKind.Own
                ? $"restoring the archive has failed, and will be tried again: {failure}. To restore an earlier point, {Recover(" --to REVISION")}. {ToStartEmpty}"
            : $"restoring the archive has failed: {failure}. Now: {now}";
    }

    public static string ForForeignArchive(ServerOptions flags, ArchiveProbeResult archive) =>
        "A cluster finds its data by its peer URLs and --initial-cluster-token. If those have changed, get the keys back with "
        + $"\"etcdctl restore --archive {flags.Archive.Name} --timeline TIMELINE --to REVISION\". The newest data is {archive.Detail}";

    public static string ForMissingArchive(ServerOptions flags) =>
        $"If this cluster had data, mount the volume with {flags.Archive.Name}, find its timeline with \"etcdutl archive list\", and get the keys back with "
        + $"\"etcdctl restore --archive {flags.Archive.Name} --timeline TIMELINE --to REVISION\"";

    private static string Rejoin(ServerOptions flags, string who) => flags.AutoBootstrap
        ? $"restart {who} with an empty data directory"
        : $"remove {who} from the member list, and add it again with an empty data directory";

    private static string Keep(ServerOptions flags, string name) => flags.AutoBootstrap
        ? Recover($" --keep {name}")
        : "start it once with --force-new-cluster, and add the others with empty data directories";

    private static string Recover(string flags = "") => $"run \"{ProgramName.Server} recover{flags}\"";
}
