using Etcd.CommandLine.Commands;
using Etcd.Ctl.Cluster.Alarms;
using Etcd.Ctl.Cluster.Endpoints;
using Etcd.Ctl.Cluster.Members;
using Etcd.Ctl.Cluster.Restores;
using Etcd.Ctl.Cluster.Snapshots;
using DowngradeAction = Etcd.Protocol.Etcdserverpb.DowngradeRequest.Types.DowngradeAction;

namespace Etcd.Ctl.Cluster;

/// <summary>The commands for cluster administration.</summary>
internal static class ClusterCommands
{
    public static IEnumerable<ConsoleCommand> All =>
    [
        new ParentCommand(
            "member <subcommand>", "Manages cluster members", CommandGroups.Maintenance,
            new MemberAddCommand(), new MemberRemoveCommand(), new MemberUpdateCommand(), new MemberListCommand(), new MemberPromoteCommand(),
            new MemberShrinkCommand()),
        Endpoint(),
        new ParentCommand(
            "alarm <subcommand>", "Lists and disarms alarms", CommandGroups.Maintenance,
            new AlarmDisarmCommand(), new AlarmListCommand()),
        new DefragCommand(),
        new ParentCommand(
            "snapshot <subcommand>", "Manages snapshots", CommandGroups.Maintenance,
            new SnapshotSaveCommand(), new EtcdutlCommand(new SnapshotStatusCommand()),
            new EtcdutlCommand(new Utl.Snapshots.SnapshotRestoreCommand())),
        new RestoreCommand(),
        new MoveLeaderCommand(),
        new ParentCommand(
            "downgrade <subcommand>", "Manages cluster downgrades", CommandGroups.Maintenance,
            new DowngradeCommand(DowngradeAction.Validate, "validate <TARGET_VERSION>", "Checks whether the cluster can be downgraded to a version"),
            new DowngradeCommand(DowngradeAction.Enable, "enable <TARGET_VERSION>", "Starts a downgrade, allowing members to run the target version"),
            new DowngradeCommand(DowngradeAction.Cancel, "cancel", "Cancels a downgrade in progress")),
    ];

    private static ParentCommand Endpoint()
    {
        var family = new ParentCommand(
            "endpoint <subcommand>", "Inspects individual endpoints", CommandGroups.Maintenance,
            new EndpointHealthCommand(), new EndpointStatusCommand(), new EndpointHashKvCommand());
        // The flag may also come before the subcommand, which reads it.
        family.Add(EndpointList.ClusterFlag());
        return family;
    }
}
