using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;

namespace Etcd.CommandLine.Variables;

/// <summary>
/// Sets global flags from environment variables, such as <c>--dial-timeout</c> from ETCDCTL_DIAL_TIMEOUT. As in etcd, setting both a
/// flag and its variable is an error, because it is unclear which is meant.
/// </summary>
internal static class FlagVariables
{
    private const string Conflict =
        "conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag))";

    /// <summary>Adds the flags that environment variables set to an invocation.</summary>
    /// <exception cref="CommandFailedException">A flag is also set on the command line.</exception>
    public static Invocation Apply(ProgramCommand program, Invocation call)
    {
        var given = new List<GivenFlag>();
        string prefix = program.VariablePrefix + "_";
        var flags = program.OwnFlags.Where(f => f != program.Help).ToDictionary(f => prefix + f.LongName.Replace('-', '_').ToUpperInvariant());
        foreach ((string name, string value) in call.Terminal.Variables)
        {
            if (!name.StartsWith(prefix, StringComparison.Ordinal))
                continue;

            if (!flags.TryGetValue(name, out IFlag? flag))
            {
                if (!program.OtherVariables.Contains(name))
                    ToolLog.WriteOfVariable(call.Terminal.Error, "warn", "unrecognized environment variable", name);
            }
            else if (call.Has(flag))
            {
                ToolLog.WriteOfVariable(call.Terminal.Error, "fatal", Conflict, name);
                throw new CommandFailedException(ExitCodes.Error);
            }
            else if (value.Length > 0 && Parse(flag, name, value, call.Terminal) is { } parsed)
            {
                given.Add(parsed);
            }
        }

        return given.Count == 0 ? call : call.With(given);
    }

    // etcd's tools silently continue with the default if a variable is invalid.
    private static GivenFlag? Parse(IFlag flag, string name, string value, Terminal terminal)
    {
        try
        {
            return new GivenFlag(flag, value) { Variable = name };
        }
        catch (FormatException e)
        {
            ToolLog.WriteOfVariable(terminal.Error, "warn", $"ignored an environment variable with an invalid value: {e.Message}", name);
            return null;
        }
    }
}
