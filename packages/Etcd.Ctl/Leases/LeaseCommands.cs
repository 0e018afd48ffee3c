using Etcd.CommandLine;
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
    public static long LeaseOf(Invocation call, string missing)
    {
        if (call.Arguments.Count != 1)
            throw new CommandFailedException(ExitCodes.BadArguments, missing);

        try
        {
            return GoValue.ParseHex(call.Arguments[0]);
        }
        catch (FormatException e)
        {
            throw new CommandFailedException(ExitCodes.BadArguments, $"bad lease ID arg ({e.Message}), expecting ID in Hex", e);
        }
    }
}
