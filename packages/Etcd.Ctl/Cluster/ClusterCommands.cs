using Etcd.CommandLine.Commands;
using Etcd.Ctl.Cluster.Alarms;
using Etcd.Ctl.Cluster.Downgrades;
using Etcd.Ctl.Cluster.Endpoints;
using Etcd.Ctl.Cluster.Members;
using Etcd.Ctl.Cluster.Restores;
using Etcd.Ctl.Cluster.Snapshots;

namespace Etcd.Ctl.Cluster;

/// <summary>The commands that look after a cluster.</summary>
internal static class ClusterCommands
{
    public static IEnumerable<ConsoleCommand> All =>
    [
        new CommandFamily(
            "member <subcommand>", "Shows and changes the members of the cluster", CommandGroups.Maintenance,
            new MemberAddCommand(), new MemberRemoveCommand(), new MemberUpdateCommand(), new MemberListCommand(), new MemberPromoteCommand(),
            new MemberShrinkCommand()),
        Endpoint(),
        new CommandFamily(
            "alarm <subcommand>", "Shows and lowers alarms", CommandGroups.Maintenance,
            new AlarmDisarmCommand(), new AlarmListCommand()),
        new DefragCommand(),
        new CommandFamily(
            "snapshot <subcommand>", "Saves what a member stores", CommandGroups.Maintenance,
            new SnapshotSaveCommand(), new EtcdutlCommand(new SnapshotStatusCommand()), new EtcdutlCommand(new Utl.Snapshots.SnapshotRestoreCommand())),
        new RestoreCommand(),
        new MoveLeaderCommand(),
        new CommandFamily(
            "downgrade <subcommand>", "Prepares the cluster for an older version", CommandGroups.Maintenance,
            new DowngradeValidateCommand(), new DowngradeEnableCommand(), new DowngradeCancelCommand()),
    ];

    private static CommandFamily Endpoint()
    {
        var family = new CommandFamily(
            "endpoint <subcommand>", "Shows the state of members, one by one", CommandGroups.Maintenance,
            new EndpointHealthCommand(), new EndpointStatusCommand(), new EndpointHashKvCommand());
        // It may also stand before the subcommand, which reads it.
        family.Add(EndpointList.ClusterFlag());
        return family;
    }
}
