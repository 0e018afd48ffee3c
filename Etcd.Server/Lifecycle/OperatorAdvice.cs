using Etcd.Server.Hosting.Flags;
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

    private const string ToStartEmpty = "To start empty instead, start all members once with --start-empty";

    public static string ForJoining => $"joining needs a quorum; if most members have lost their data, {Recover()}";

    public static string For(ServerOptions flags, WithdrawnFacts facts)
    {
        string own = facts.Own.Damage is { } damage ? $"cannot read its data: {damage}" : $"has {facts.Own.DescribeData()}";
        string sides = $"{facts.HistoryVerdict.Evidence}. This member {own}";
        string keep = Keep(flags, flags.Name);
        if (facts.Serving is [var serving, ..])
        {
            if (facts.HistoryVerdict.Fault == HistoryFault.Removed && HistoryComparison.AreSame(facts.Own, serving))
                return $"{facts.HistoryVerdict.Evidence}. The others have all its writes. Stop it for good, or {Rejoin(flags, "this member")}";

            keep = facts.HistoryVerdict.IsWait ? "start them with empty data directories. If this member then still waits, restart it" : keep;
            return $"{sides}. The members that serve have {serving.DescribeData()}. "
                + $"To keep their data, and lose the writes that only this member has, {Rejoin(flags, "this member")}. "
                + $"To keep this member's data, and lose the writes that only they have, stop them and {keep}";
        }

        string compare = flags.AutoBootstrap ? $"{Recover()}, which only shows each side and what a recovery would lose"
            : "compare their data with \"etcdutl verify\"";
        string keepHistory = facts.Finding?.OwnTimeline is not { } timeline ? keep
            : $"run \"etcdutl archive keep {ArchiveOf(flags)} --timeline {timeline}\". "
                + $"If clients have used the other history, raise the revision above theirs instead: {keep}";
        return facts.HistoryVerdict switch
        {
            { Fault: HistoryFault.Rival } => $"{sides}. If that peer's volume does not belong here, stop it: this member then starts by itself. "
                + $"Otherwise start that side's other members, and {Rejoin(flags, "this member")}",
            { Fault: HistoryFault.BehindArchive } => $"{sides}. If these members are a copy, restart them with their own --archive. "
                + $"To keep the archive's writes, and lose those that only the members have, {Restore(flags)}. "
                + $"To keep this member's data instead, {keepHistory}",
            _ => $"{sides}. No other member is known to serve, so keep all volumes and start the others. If they have no quorum then, {compare}. "
                + $"To keep this member's data, and lose the writes that it lacks, {keep}",
        };
    }

    public static string ForRival(ServerOptions flags, MemberReport own, ProbeResult rival) =>
        $"this member has {own.DescribeData()}. Member {rival.Report!.Member:x} at {rival.Urls[0]} has {rival.Report.DescribeData()}, "
        + $"and {(rival.Report.HasQuorum ? "serves" : "has no quorum")}. "
        + "If you are restoring a snapshot on each host, continue. Otherwise choose one side. "
        + $"The other loses the writes that only it has: back up its members, stop them, and {Rejoin(flags, "each")}";

    public static string ForArchiveWithData(ServerOptions flags) =>
        $"the archive {flags.Archive.Name} has data. If these members' volumes are only missing, mount them. "
        + "If the members are a copy, give them their own --archive. "
        + $"To restore it, {Restore(flags)}. {ToStartEmpty}";

    public static string ForUnreadableArchive(ServerOptions flags, string error) =>
        $"the archive {flags.Archive.Name} may have data, but cannot be read: {error}. {ToStartEmpty}";

    private static string Restore(ServerOptions flags) => flags.AutoBootstrap
        ? Recover()
        : $"stop them, run \"etcdutl archive restore {ArchiveOf(flags)} --snapshot archive.db\", and restore that snapshot on each host";

    private static string ArchiveOf(ServerOptions flags) =>
        $"'{flags.Archive.Name.Replace("'", "'\\''", StringComparison.Ordinal)}'"
        + (flags.Archive.S3Endpoint.Length > 0 ? $" --s3-endpoint {flags.Archive.S3Endpoint}" : "");

    private static string Rejoin(ServerOptions flags, string who) => flags.AutoBootstrap
        ? $"restart {who} with an empty data directory"
        : $"remove {who} from the member list, and add it again with an empty data directory";

    private static string Keep(ServerOptions flags, string name) => flags.AutoBootstrap
        ? Recover($" --keep {name}")
        : "start it once with --force-new-cluster, and add the others with empty data directories";

    private static string Recover(string flags = "") => $"run \"{ProgramName.Server} recover{flags}\"";
}
