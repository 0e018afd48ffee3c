using Etcd.CommandLine.Output;
using Etcd.Server.Primitives;

namespace Etcd.CommandLine.Parsing;

/// <summary>
/// Reads arguments by the rules of Go's pflag, which etcd's tools follow: flags stand anywhere before <c>--</c>, as <c>--flag=value</c>,
/// <c>--flag value</c>, <c>-f value</c>, <c>-fvalue</c> or <c>-f=value</c>; switches take a value only after <c>=</c>; <c>-ab</c> is <c>-a -b</c>.
/// .NET's parsers have other rules, and scripts match pflag's error texts.
/// </summary>
internal sealed class FlagReader
{
    private readonly IReadOnlyList<IFlag> _flags;
    private readonly IReadOnlyList<string> _input;
    private readonly List<GivenFlag> _given = [];
    private readonly List<string> _arguments = [];
    private int _next;
    private int? _beforeSeparator;

    private FlagReader(IReadOnlyList<IFlag> flags, IReadOnlyList<string> input)
    {
        _flags = flags;
        _input = input;
    }

    /// <summary>Parses the arguments after a command.</summary>
    /// <param name="flags">The command's flags.</param>
    /// <param name="input">The arguments.</param>
    /// <returns>The flags, the positional arguments, and how many of those come before <c>--</c> (null if there is no separator).</returns>
    /// <exception cref="UsageException">The arguments are invalid.</exception>
    public static (IReadOnlyList<GivenFlag> Given, IReadOnlyList<string> Arguments, int? BeforeSeparator) Read(
        IReadOnlyList<IFlag> flags, IReadOnlyList<string> input)
    {
        var reader = new FlagReader(flags, input);
        while (reader._next < input.Count)
        {
            string argument = input[reader._next++];
            if (argument == "--")
            {
                reader._beforeSeparator = reader._arguments.Count;
                reader._arguments.AddRange(input.Skip(reader._next));
                break;
            }

            if (argument.Length < 2 || argument[0] != '-')
                reader._arguments.Add(argument);
            else if (argument[1] == '-')
                reader.ReadLong(argument);
            else
                reader.ReadShort(argument[1..]);
        }

        return (reader._given, reader._arguments, reader._beforeSeparator);
    }

    private void ReadLong(string argument)
    {
        string name = argument[2..];
        if (name[0] is '-' or '=')
            throw new UsageException($"bad flag syntax: {Redaction.OfUnknown(argument)}");

        int end = name.IndexOf('=', StringComparison.Ordinal);
        string? value = end < 0 ? null : name[(end + 1)..];
        name = end < 0 ? name : name[..end];
        IFlag flag = _flags.FirstOrDefault(f => f.LongName == name)
            ?? throw new UsageException($"unknown flag: --{Redaction.OfUnknown(name)}");
        Add(flag, value ?? (flag.IsSwitch ? "true" : TakeNext() ?? throw new UsageException($"flag needs an argument: --{name}")));
    }

    private void ReadShort(string letters)
    {
        while (letters.Length > 0)
        {
            string rest = letters[1..];
            IFlag flag = _flags.FirstOrDefault(f => f.Letter == letters[0])
                ?? throw new UsageException($"unknown shorthand flag: {GoText.QuoteCharacter(letters[0])} in -{Redaction.OfUnknown(letters)}");
            bool hasValue = rest.Length > 1 && rest[0] == '=';
            if (flag.IsSwitch && !hasValue)
            {
                Add(flag, "true");
                letters = rest;
                continue;
            }

            Add(flag, hasValue ? rest[1..] : rest.Length > 0 ? rest
                : TakeNext() ?? throw new UsageException($"flag needs an argument: {GoText.QuoteCharacter(letters[0])} in -{letters}"));
            return;
        }
    }

    private string? TakeNext() => _next < _input.Count ? _input[_next++] : null;

    private void Add(IFlag flag, string value)
    {
        // In "--cacert $UNSET --password=x", the password would become a file name, and so part of an error.
        if (_flags.Any(f => f.IsSecret && value.StartsWith($"--{f.LongName}=", StringComparison.Ordinal)))
            throw new UsageException($"flag needs an argument: --{flag.LongName}");

        try
        {
            _given.Add(new GivenFlag(flag, value));
        }
        catch (FormatException e)
        {
            string name = flag.Letter is { } letter ? $"-{letter}, --{flag.LongName}" : $"--{flag.LongName}";
            throw new UsageException($"invalid argument {GoText.Quote(Redaction.OfValue(value))} for {GoText.Quote(name)} flag: {e.Message}");
        }
    }
}
