using Etcd.CommandLine.Help;

namespace Etcd.CommandLine.Commands;

/// <summary><c>options</c>: lists the flags that all commands take, where their own help leaves them out.</summary>
/// <param name="group">Its section in the list of commands.</param>
public sealed class OptionsCommand(CommandGroup? group = null) : ConsoleCommand("options", "Lists the global flags", group)
{
    /// <inheritdoc/>
    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.Terminal.Output.Write($"Every command takes these flags:\n\n{FlagTable.Of(call.Program.OwnFlags.Where(f => f != call.Program.Help))}");
        return Task.CompletedTask;
    }
}
