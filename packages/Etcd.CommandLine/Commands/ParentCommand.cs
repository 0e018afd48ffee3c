namespace Etcd.CommandLine.Commands;

/// <summary>A command that only has subcommands, such as lease in <c>lease grant</c>. By itself it shows its help.</summary>
public sealed class ParentCommand : ConsoleCommand
{
    /// <summary>Creates a parent command.</summary>
    /// <param name="usage">Its name and what follows it: <c>lease &lt;subcommand&gt;</c>.</param>
    /// <param name="summary">One line for the list of commands.</param>
    /// <param name="group">Its section in the list of commands.</param>
    /// <param name="commands">The subcommands.</param>
    public ParentCommand(string usage, string summary, CommandGroup? group, params IEnumerable<ConsoleCommand> commands)
        : base(usage, summary, group) => Add(commands);

    /// <summary>Whether a mistyped subcommand is an error. etcd's tools show the help and exit with 0, which a pipeline takes for success.</summary>
    public bool RejectsUnknownCommands { get; init; }

    /// <inheritdoc/>
    public override bool IsRunnable => false;

    /// <inheritdoc/>
    public override Task RunAsync(Invocation call, CancellationToken cancellation) =>
        throw new NotSupportedException($"{Name} only has commands below it.");
}
