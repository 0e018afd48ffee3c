using Etcd.CommandLine.Commands;
using Etcd.Ctl.Cluster.Alarms;
using Etcd.Ctl.Cluster.Downgrades;
using Etcd.Ctl.Cluster.Endpoints;
using Etcd.Ctl.Cluster.Members;
using Etcd.Ctl.Cluster.Restores;
using Etcd.Ctl.Cluster.Snapshots;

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
            new SnapshotSaveCommand(), new EtcdutlCommand(new SnapshotStatusCommand()), new EtcdutlCommand(new Utl.Snapshots.SnapshotRestoreCommand())),
        new RestoreCommand(),
        new MoveLeaderCommand(),
        new ParentCommand(
            "downgrade <subcommand>", "Manages cluster downgrades", CommandGroups.Maintenance,
            new DowngradeValidateCommand(), new DowngradeEnableCommand(), new DowngradeCancelCommand()),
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
