using Etcd.CommandLine.Parsing;

namespace Etcd.CommandLine.Commands;

/// <summary>A command of a program. Derive from it, add the flags in the constructor, and carry it out in <see cref="RunAsync"/>.</summary>
/// <example>
/// <code>
/// internal sealed class CompactionCommand : ConsoleCommand
/// {
///     private readonly Flag&lt;bool&gt; _physical = Flag.Switch("physical", "wait until old revisions are gone from the disk");
///
///     public CompactionCommand()
///         : base("compaction [options] &lt;revision&gt;", "Removes the history before a revision", CtlGroups.Keys) => Add(_physical);
/// }
/// </code>
/// </example>
public abstract class ConsoleCommand
{
    private readonly List<IFlag> _flags = [];
    private readonly List<ConsoleCommand> _subcommands = [];

    /// <summary>Creates a command.</summary>
    /// <param name="usage">Its name and arguments: <c>get [options] &lt;key&gt; [range_end]</c>.</param>
    /// <param name="summary">One line for the list of commands.</param>
    /// <param name="group">Its section in the list of commands; null for a subcommand.</param>
    protected ConsoleCommand(string usage, string summary, CommandGroup? group = null)
    {
        Name = usage.Split(' ')[0];
        Usage = usage;
        Summary = summary;
        Group = group;
        Help = Flag.Switch("help", $"help for {Name}", 'h');
        Add(Help);
    }

    /// <summary>The word that calls it.</summary>
    public string Name { get; }

    /// <summary>One line for the list of commands.</summary>
    public string Summary { get; }

    /// <summary>The command above this one; null for a program.</summary>
    public ConsoleCommand? Parent { get; private set; }

    /// <summary>The commands below this one.</summary>
    public IReadOnlyList<ConsoleCommand> Subcommands => _subcommands;

    /// <summary>Its own flags. Those of a program apply to all of its commands.</summary>
    public IReadOnlyList<IFlag> OwnFlags => _flags;

    /// <summary>The usage line: the name and the arguments.</summary>
    public string Usage { get; }

    /// <summary>Its section in the list of commands.</summary>
    public CommandGroup? Group { get; }

    /// <summary>The long description in the command's own help; null to show the summary.</summary>
    public virtual string? Details => null;

    /// <summary>Whether its usage ends in [flags], as cobra adds it.</summary>
    public virtual bool NamesFlagsInUsage => true;

    /// <summary>False for a command that only groups subcommands.</summary>
    public virtual bool IsRunnable => true;

    /// <summary>
    /// Whether the global flags may come from environment variables, as they may for all commands that connect to a server.
    /// </summary>
    public virtual bool ReadsVariables => false;

    /// <summary>
    /// Whether SIGINT reaches the command even in a script's background job, as it does for etcd's commands that handle the signal.
    /// </summary>
    public virtual bool IsInterruptibleInBackground => false;

    /// <summary>The shell completions for its arguments.</summary>
    public virtual IReadOnlyList<string> ArgumentChoices => [];

    /// <summary>The <c>--help</c> flag.</summary>
    internal Flag<bool> Help { get; }

    /// <summary>Its flags and the program's.</summary>
    internal IReadOnlyList<IFlag> AllFlags =>
        [.. OwnFlags, .. Path.Take(1).Where(p => p != this).SelectMany(p => p.OwnFlags).Where(f => f.LongName != Help.LongName)];

    /// <summary>The program, the commands above this one, and this one.</summary>
    internal IEnumerable<ConsoleCommand> Path => [.. Parent?.Path ?? [], this];

    /// <summary>Adds flags.</summary>
    public void Add(params IEnumerable<IFlag> flags) => _flags.AddRange(flags);

    /// <summary>Adds commands below this one.</summary>
    public void Add(params IEnumerable<ConsoleCommand> commands)
    {
        foreach (ConsoleCommand command in commands)
        {
            command.Parent = this;
            _subcommands.Add(command);
        }
    }

    /// <summary>Runs the command.</summary>
    /// <param name="call">The parsed command line.</param>
    /// <param name="cancellation">Cancels the command.</param>
    /// <exception cref="CommandFailedException">The command failed.</exception>
    public abstract Task RunAsync(Invocation call, CancellationToken cancellation);

    /// <summary>Parses the arguments after the command's name, without running anything.</summary>
    /// <param name="input">The arguments.</param>
    /// <param name="terminal">The streams that the command will use.</param>
    /// <exception cref="UsageException">The arguments are invalid.</exception>
    public Invocation Read(IReadOnlyList<string> input, Terminal terminal)
    {
        (IReadOnlyList<GivenFlag> given, IReadOnlyList<string> arguments, int? beforeSeparator) = FlagReader.Read(AllFlags, input);
        return new Invocation(this, given, arguments, terminal) { BeforeSeparator = beforeSeparator };
    }
}
