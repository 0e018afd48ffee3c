using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle;

/// <summary>What a member that does not serve tells its operator. The simulator's operator follows these texts.</summary>
internal static class Advice
{
    public const string ForCopy = "If this data directory is a copy, make it a cluster of its own: stop the other copies, give it its own archive "
        + "and peer credentials, start it once with --force-new-cluster, and add the others with empty data directories. Without --auto-bootstrap, "
        + "correct its peer URLs with etcdctl member update before you add them. If the member has moved, stop its old process, and run "
        + "etcdctl member update";

    private const string ToStartEmpty = "To start empty, give all members another --initial-cluster-token or --archive";

    public static string ForJoining => $"joining needs a quorum; if most members have lost their data, {Recover()}";

    public static string For(ServerOptions flags, Verdict verdict)
    {
        bool isAuto = flags.AutoBootstrap;
        string rejoin = "If the other members serve, " + (!isAuto ? "remove this one from their list if it is there, and add it with an empty data directory"
            : verdict.Fault == HistoryFault.RolledBack ? "this one joins them again by itself"
            : "restart this one with an empty data directory");
        string Force(string who) => $"start {who} once with --force-new-cluster, and add the others with empty data directories";
        string rebuild = "If the cluster has lost its quorum for good, " + (isAuto ? Recover() : Force("the member with the newest data"));
        return $"{verdict.Evidence}. " + verdict.Fault switch
        {
            HistoryFault.Removed => $"{rejoin}. {rebuild}",
            HistoryFault.RolledBack => $"The data directory was replaced by an older copy, or has lost writes. {rejoin}. {rebuild}",
            HistoryFault.BehindArchive => "If a copy of this cluster has written those entries, give it its own archive, and accept their loss. "
                + $"If not, volumes were replaced by older copies. {rejoin}. "
                + $"Otherwise, to get the archive's writes back, {(isAuto ? Recover() : "use \"etcdutl archive restore\"")}; "
                + $"to accept their loss, {(isAuto ? Recover(" --without-archive") : Force("the member with the newest data"))}",
            _ => $"This member has taken nothing from the other history, and may have the last copy of some writes: back it up. {rejoin}. "
                + $"To continue with its data instead, stop all other members and delete theirs; then {(isAuto ? Recover(" --without-archive") : Force("this member"))}",
        };
    }

    /// <summary>Why the archive keeps empty members from founding a cluster.</summary>
    public static string For(ServerOptions flags, ArchiveFinding archive, string? failure)
    {
        string place = flags.Archive.Name;
        string now = archive.Content switch
        {
            ArchiveContent.Unread => "reading the archive",
            ArchiveContent.Unreadable =>
                $"the archive {place} may have this cluster's data, but cannot be read: {archive.Detail}. To start empty, give all members another --archive, or none",
            ArchiveContent.Several =>
                $"the archive {place} has several histories of this cluster: {archive.Detail}. To restore one, {Recover(" --timeline TIMELINE")}. {ToStartEmpty}",
            ArchiveContent.Written =>
                $"a running cluster is writing this cluster's data to the archive {place}. If these members are a copy, give them their own --archive",
            _ => $"the archive {place} has this cluster's data: {archive.Detail}. " + (flags.AutoRestore
                ? "The first member by name restores it, if nobody is writing it"
                : $"To restore it, {Recover()}, or set --auto-restore for all members. {ToStartEmpty}"),
        };
        return failure is null ? now
            : flags.AutoRestore && archive.Content is ArchiveContent.Unread or ArchiveContent.Own
                ? $"restoring the archive has failed, and will be tried again: {failure}. To restore an earlier point, {Recover(" --to REVISION")}. {ToStartEmpty}"
            : $"restoring the archive has failed: {failure}. Now: {now}";
    }

    public static string ForForeignArchive(ServerOptions flags, ArchiveFinding archive) =>
        "A cluster finds its data by its peer URLs and --initial-cluster-token. If those have changed, get the keys back with "
        + $"\"etcdctl restore --archive {flags.Archive.Name} --timeline TIMELINE --to REVISION\". The newest data is {archive.Detail}";

    public static string ForMissingArchive(ServerOptions flags) =>
        $"If this cluster had data, mount the volume with {flags.Archive.Name}, find its timeline with \"etcdutl archive list\", and get the keys back with "
        + $"\"etcdctl restore --archive {flags.Archive.Name} --timeline TIMELINE --to REVISION\"";

    private static string Recover(string flags = "") => $"run \"{ProgramName.Server} recover{flags}\"";
}
