using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Completion;
using Etcd.Ctl.Cluster;
using Etcd.Ctl.Concurrency;
using Etcd.Ctl.Config;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Keys;
using Etcd.Ctl.Keys.Rollback;
using Etcd.Ctl.Leases;
using Etcd.Ctl.Users;
using Etcd.Ctl.Utility;
using Etcd.Ctl.Watches;
using Etcd.Ctl.Work;

namespace Etcd.Ctl;

/// <summary>The program etcdctl.</summary>
internal sealed class EtcdctlCommand : ProgramCommand
{
    public EtcdctlCommand()
        : base("etcdctl", "A command-line client for etcd.")
    {
        Groups = CommandGroups.All;
        HelpFooter = "Use \"etcdctl options\" to list the global flags.";
        ListsOwnFlags = false;
        VariablePrefix = "ETCDCTL";
        // Tutorials for etcd 3.3 and older set the first one; the others are arguments of watch.
        OtherVariables = ["ETCDCTL_API", "ETCDCTL_WATCH_KEY", "ETCDCTL_WATCH_RANGE_END"];
        Global = new GlobalFlags(this);
        ConsoleCommand[] all =
        [
            new GetCommand(), new PutCommand(), new DelCommand(), new TxnCommand(),
            new CompactionCommand(), new RollbackCommand(), new WatchCommand(), LeaseCommands.Create(),
            ConfigCommand.CreateFamily(),
            .. ClusterCommands.All,
            new LockCommand(), new ElectCommand(), LocksCommands.Create(),
            .. WorkCommand.All,
            .. UserCommands.All,
            .. UtilityCommands.All,
            new VersionCommand(Name, CommandGroups.Utility), new OptionsCommand(CommandGroups.Utility),
            new CompletionCommand(Name, CommandGroups.Utility),
            new HelpCommand(CommandGroups.Utility),
        ];
        Add(all);
    }

    /// <summary>The flags of all commands.</summary>
    public GlobalFlags Global { get; }

    /// <summary>Whether the process runs only this command, which may then change process-wide settings.</summary>
    public bool OwnsProcess { get; init; }

    protected override CommandFailedException? Explain(Exception exception) => ErrorMessages.Explain(exception);
}
