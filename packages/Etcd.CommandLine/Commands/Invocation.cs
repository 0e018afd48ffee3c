using Etcd.CommandLine.Parsing;
using Etcd.Server.Primitives;

namespace Etcd.CommandLine.Commands;

/// <summary>A parsed command line: the command, its flags and arguments, and its terminal.</summary>
public sealed class Invocation
{
    internal Invocation(ConsoleCommand command, IReadOnlyList<GivenFlag> given, IReadOnlyList<string> arguments, Terminal terminal)
    {
        Command = command;
        Given = given;
        Terminal = terminal;
        Arguments = arguments;
    }

    /// <summary>The command.</summary>
    public ConsoleCommand Command { get; }

    /// <summary>The program that the command belongs to.</summary>
    public ProgramCommand Program => (ProgramCommand)Command.Path.First();

    /// <summary>The positional arguments.</summary>
    public IReadOnlyList<string> Arguments { get; }

    /// <summary>Whether the command line contains <c>--</c>, after which nothing is a flag.</summary>
    public bool HasSeparator => BeforeSeparator is not null;

    /// <summary>How many arguments come before <c>--</c>; all of them if there is no separator.</summary>
    public int ArgumentsBeforeSeparator => BeforeSeparator ?? Arguments.Count;

    /// <summary>Where the command reads and writes.</summary>
    public Terminal Terminal { get; }

    /// <summary>The flags that were set.</summary>
    internal IReadOnlyList<GivenFlag> Given { get; }

    internal int? BeforeSeparator { get; init; }

    /// <summary>The value of a flag.</summary>
    public T Get<T>(Flag<T> flag)
        where T : notnull =>
        Given.Where(g => g.Flag == flag).Select(g => (T)g.Value).DefaultIfEmpty(flag.Default).Aggregate(flag.Merge);

    /// <summary>The value of a flag as it was given, or its default, with secrets and URL credentials masked.</summary>
    public string TextOf(IFlag flag) => Redaction.OfValue(TextsOf(flag).LastOrDefault() ?? flag.DefaultText);

    /// <summary>Each value of a repeatable flag as it was given, with secrets masked.</summary>
    public IEnumerable<string> TextsOf(IFlag flag) =>
        Given.Where(g => g.Flag == flag).Select(g => flag.IsSecret ? Redaction.Mask : g.Text);

    /// <summary>Whether the command line or an environment variable has the flag.</summary>
    public bool Has(IFlag flag) => Given.Any(g => g.Flag == flag);

    /// <summary>The name by which the user set a flag: the flag itself, or its environment variable.</summary>
    public string NameOf(IFlag flag) => Given.LastOrDefault(g => g.Flag == flag)?.Variable ?? "--" + flag.LongName;

    /// <summary>Requires exactly this many arguments, with cobra's error text.</summary>
    /// <exception cref="UsageException">There are more or fewer arguments.</exception>
    public void RequireArguments(int count)
    {
        if (Arguments.Count != count)
            throw new UsageException($"accepts {count} arg(s), received {Arguments.Count}");
    }

    /// <summary>Requires these flags, with cobra's error text.</summary>
    /// <exception cref="UsageException">A flag is missing.</exception>
    public void RequireFlags(params IEnumerable<IFlag> flags)
    {
        string[] missing = [.. flags.Where(f => !Has(f)).Select(f => f.LongName).Order(StringComparer.Ordinal)];
        if (missing.Length > 0)
            throw new UsageException($"required flag(s) \"{string.Join("\", \"", missing)}\" not set");
    }

    /// <summary>Returns a copy with additional flags.</summary>
    internal Invocation With(IEnumerable<GivenFlag> given) =>
        new(Command, [.. given, .. Given], Arguments, Terminal) { BeforeSeparator = BeforeSeparator };
}
