using System.CommandLine;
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
public abstract class ConsoleCommand : Command
{
    // Names no user can type: the one place where System.CommandLine puts what is not a flag.
    private readonly Argument<string[]> _arguments = new("arguments") { Arity = ArgumentArity.ZeroOrMore, DefaultValueFactory = _ => [] };

    /// <summary>Creates a command.</summary>
    /// <param name="usage">Its name and what follows it: <c>get [options] &lt;key&gt; [range_end]</c>.</param>
    /// <param name="summary">One line for the list of commands.</param>
    /// <param name="group">Where the list has it; null below another command.</param>
    protected ConsoleCommand(string usage, string summary, CommandGroup? group = null)
        : base(usage.Split(' ')[0], summary)
    {
        Usage = usage;
        Group = group;
        Add(_arguments);
        Help = Flag.Switch("help", $"help for {Name}", 'h');
        Add(Help);
    }

    /// <summary>The name and what follows it.</summary>
    public string Usage { get; }

    /// <summary>Where the list of commands has it.</summary>
    public CommandGroup? Group { get; }

    /// <summary>What its own help says instead of the summary; null for nothing more than the summary.</summary>
    public virtual string? Details => null;

    /// <summary>Whether its usage ends in [flags], as cobra adds it.</summary>
    public virtual bool NamesFlagsInUsage => true;

    /// <summary>Whether it does something, and is not only the name before others.</summary>
    public virtual bool IsRunnable => true;

    /// <summary>Whether the program's flags may come from environment variables, as they do for all that connect to a server.</summary>
    public virtual bool ReadsVariables => false;

    /// <summary>Whether SIGINT reaches it even as a script's background job, as it does the commands of etcd that handle the signal.</summary>
    public virtual bool IsInterruptibleInBackground => false;

    /// <summary>What a shell proposes for its arguments.</summary>
    public virtual IReadOnlyList<string> ArgumentChoices => [];

    /// <summary>Asks for help instead.</summary>
    internal Flag<bool> Help { get; }

    /// <summary>Its own flags.</summary>
    internal IEnumerable<IFlag> OwnFlags => Options.OfType<IFlag>();

    /// <summary>Its flags and the program's.</summary>
    internal IReadOnlyList<IFlag> AllFlags =>
        [.. OwnFlags, .. Path.Take(1).Where(p => p != this).SelectMany(p => p.OwnFlags).Where(f => f.LongName != Help.LongName)];

    /// <summary>The program, the commands above this one, and this one.</summary>
    internal IEnumerable<ConsoleCommand> Path => [.. Parents.OfType<ConsoleCommand>().SelectMany(p => p.Path), this];

    /// <summary>Carries it out.</summary>
    /// <param name="call">What was asked for.</param>
    /// <param name="cancellation">Ends it.</param>
    /// <exception cref="CommandFailedException">It failed.</exception>
    public abstract Task RunAsync(Invocation call, CancellationToken cancellation);

    /// <summary>Reads the arguments behind its name, without carrying anything out.</summary>
    /// <param name="input">The arguments.</param>
    /// <param name="terminal">What it is to read from and write to.</param>
    /// <exception cref="UsageException">They cannot be read.</exception>
    public Invocation Read(IReadOnlyList<string> input, Terminal terminal)
    {
        (IReadOnlyList<GivenFlag> given, IReadOnlyList<string> arguments, int? beforeSeparator) = FlagReader.Read(AllFlags, input);
        return new Invocation(this, given, arguments, terminal) { BeforeSeparator = beforeSeparator };
    }

    internal string[] ArgumentsOf(ParseResult values) => values.GetValue(_arguments) ?? [];
}
