using Etcd.CommandLine.Help;
using Etcd.CommandLine.Parsing;

namespace Etcd.CommandLine.Commands;

/// <summary><c>help [command]</c>: the same as the command with <c>--help</c>.</summary>
/// <param name="group">Its section in the list of commands.</param>
public sealed class HelpCommand(CommandGroup? group = null) : ConsoleCommand("help [command]", "Shows help for a command", group)
{
    /// <inheritdoc/>
    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        try
        {
            call.Terminal.Output.Write(HelpText.Of(CommandSearch.Find(call.Program, call.Arguments).Command, call.Program));
        }
        catch (UnknownCommandException)
        {
            call.Terminal.Error.WriteLine($"Unknown help topic [{string.Join(' ', call.Arguments.Select(a => $"`{a}`"))}]");
            call.Terminal.Error.Write(HelpText.UsageOf(call.Program, call.Program));
        }

        return Task.CompletedTask;
    }
}
