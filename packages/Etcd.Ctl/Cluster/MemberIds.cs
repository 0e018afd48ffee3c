using Etcd.CommandLine;
using Etcd.CommandLine.Parsing;

namespace Etcd.Ctl.Cluster;

/// <summary>Reads the ids of members in arguments.</summary>
internal static class MemberIds
{
    /// <summary>Parses a member ID.</summary>
    /// <param name="text">The ID in hexadecimal.</param>
    /// <param name="wrap">Formats the error message around the reason.</param>
    /// <exception cref="CommandFailedException">The text is not a valid ID.</exception>
    public static ulong Parse(string text, Func<string, string> wrap)
    {
        try
        {
            return GoValue.ParseUnsignedHex(text);
        }
        catch (FormatException e)
        {
            throw new CommandFailedException(ExitCodes.BadArguments, wrap(e.Message));
        }
    }

    /// <summary>Parses the only argument of a member command.</summary>
    /// <exception cref="CommandFailedException">There is not exactly one argument, or it is not a valid ID.</exception>
    public static ulong ParseOnly(IReadOnlyList<string> arguments) => arguments.Count == 1
        ? Parse(arguments[0], reason => $"bad member ID arg ({reason}), expecting ID in Hex")
        : throw new CommandFailedException(ExitCodes.BadArguments, "member ID is not provided");
}
