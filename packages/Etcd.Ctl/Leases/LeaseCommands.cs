using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;

namespace Etcd.Ctl.Leases;

/// <summary>The commands for leases.</summary>
internal static class LeaseCommands
{
    public static ParentCommand Create() => new(
        "lease <subcommand>",
        "Manages leases",
        CommandGroups.Keys,
        new LeaseGrantCommand(),
        new LeaseRevokeCommand(),
        new LeaseTimeToLiveCommand(),
        new LeaseListCommand(),
        new LeaseKeepAliveCommand());

    /// <summary>The only argument of a command, which is the id of a lease.</summary>
    /// <param name="call">The call.</param>
    /// <param name="missing">What to say if there are fewer or more arguments.</param>
    public static long LeaseOf(Invocation call, string missing) =>
        Refusals.Parse(call.RequireArguments(1, missing)[0], GoValue.ParseHex, reason => $"bad lease ID arg ({reason}), expecting ID in Hex");
}
