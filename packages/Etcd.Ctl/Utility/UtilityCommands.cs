using Etcd.CommandLine.Commands;
using Etcd.Ctl.Diagnosis;
using Etcd.Ctl.Utility.Checks;
using Etcd.Ctl.Utility.Mirror;
using Etcd.Ctl.Utility.Top;

namespace Etcd.Ctl.Utility;

/// <summary>The commands that do more than call the API.</summary>
internal static class UtilityCommands
{
    public static IEnumerable<ConsoleCommand> All =>
    [
        new MakeMirrorCommand(),
        new ParentCommand("check <subcommand>", "Checks cluster performance", CommandGroups.Utility, new CheckPerfCommand(), new CheckDatascaleCommand()),
        new DiagnoseCommand(),
        new TopCommand(),
        new MakeCaCommand(),
    ];
}
