using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl;

/// <summary>Refuses a command line, with the exit codes of etcd's etcdctl. Each command has its own error text.</summary>
internal static class Refusals
{
    public static CommandFailedException BadArguments(string cause) => new(ExitCodes.BadArguments, cause);

    /// <summary>Returns the arguments if their number is right.</summary>
    /// <exception cref="CommandFailedException">There are too many or too few.</exception>
    public static IReadOnlyList<string> RequireArguments(this Invocation call, int count, string refusal) =>
        call.Arguments.Count == count ? call.Arguments : throw BadArguments(refusal);

    /// <summary>Checks <c>--write-out</c> before a command changes anything. Printing the result would check it too late.</summary>
    public static void RequireFormat(this Invocation call, params IReadOnlyList<string> formats)
    {
        string format = call.Get(GlobalFlags.Of(call).WriteOut);
        if (!formats.Contains(format))
            throw new CommandFailedException(ExitCodes.BadFeature, $"{format} not supported as output format");
    }

    /// <summary>Parses an argument. If that fails, <paramref name="describe"/> makes the error text from the parser's.</summary>
    public static T Parse<T>(string text, Func<string, T> parse, Func<string, string> describe, int exitCode = ExitCodes.BadArguments)
    {
        try
        {
            return parse(text);
        }
        catch (FormatException e)
        {
            throw new CommandFailedException(exitCode, describe(e.Message), e);
        }
    }
}
