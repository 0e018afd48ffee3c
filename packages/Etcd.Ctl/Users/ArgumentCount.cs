using Etcd.CommandLine;
using Etcd.CommandLine.Commands;

namespace Etcd.Ctl.Users;

/// <summary>Checks the argument count of the user and role commands, each of which has its own error text.</summary>
internal static class ArgumentCount
{
    /// <summary>Returns the arguments if their number is right.</summary>
    /// <exception cref="CommandFailedException">There are too many or too few.</exception>
    public static IReadOnlyList<string> RequireArguments(this Invocation call, int count, string refusal) =>
        call.Arguments.Count == count ? call.Arguments : throw new CommandFailedException(ExitCodes.BadArguments, refusal);
}
