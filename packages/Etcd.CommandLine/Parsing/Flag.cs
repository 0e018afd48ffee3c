using System.CommandLine;
using Etcd.CommandLine.Output;
using Etcd.Server.Primitives;

namespace Etcd.CommandLine.Parsing;

/// <summary>A flag of a command, with its value's type.</summary>
public sealed class Flag<T> : Option<T>, IFlag
{
    private readonly Func<string, T> _parse;

    internal Flag(string name, string description, string valueName, T value, string defaultText, Func<string, T> parse)
        : base("--" + name)
    {
        _parse = parse;
        LongName = name;
        ValueName = valueName;
        DefaultText = defaultText;
        Description = description;
        Arity = ArgumentArity.ExactlyOne;
        AllowMultipleArgumentsPerToken = false;
        DefaultValueFactory = _ => value;
        CustomParser = result => parse(result.Tokens[^1].Value);
    }

    /// <inheritdoc/>
    public string LongName { get; }

    /// <inheritdoc/>
    public char? Letter { get; init; }

    /// <inheritdoc/>
    public string ValueName { get; }

    /// <inheritdoc/>
    public string DefaultText { get; }

    /// <inheritdoc/>
    public IReadOnlyList<string> Choices { get; init; } = [];

    string IFlag.Description => Description!;

    /// <inheritdoc/>
    public void Check(string value) => _parse(value);
}

/// <summary>Creates flags.</summary>
public static class Flag
{
    /// <summary>Creates a switch, which is off unless it is given.</summary>
    public static Flag<bool> Switch(string name, string description, char? letter = null, bool isOn = false) =>
        new(name, description, "", isOn, GoText.Bool(isOn), GoValue.ParseBool) { Letter = letter };

    /// <summary>Creates a flag with text.</summary>
    public static Flag<string> Text(string name, string description, string value = "", char? letter = null, params IReadOnlyList<string> choices) =>
        new(name, description, "string", value, value, text => text) { Letter = letter, Choices = choices };

    /// <summary>Creates a flag whose value is, or may contain, a secret.</summary>
    public static Flag<SecretValue> Secret(string name, string description) => new(name, description, "string", new(""), "", text => new(text));

    /// <summary>Creates a flag with URLs, which must have no credentials.</summary>
    public static Flag<string> Urls(string name, string description, string value = "") => new(
        name, description, "string", value, value, text => Redaction.HasUrlCredentials(text) ? throw new FormatException(Redaction.UrlRefusal) : text);

    /// <summary>Creates a flag with a whole number.</summary>
    public static Flag<long> Number(string name, string description, long value = 0) =>
        new(name, description, "int", value, GoText.Number(value), GoValue.ParseInt64);

    /// <summary>Creates a flag with a whole number that has no sign.</summary>
    public static Flag<ulong> Unsigned(string name, string description, ulong value = 0) =>
        new(name, description, "uint", value, GoText.Number(value), GoValue.ParseUnsigned);

    /// <summary>Creates a flag with a duration.</summary>
    public static Flag<TimeSpan> Duration(string name, string description, TimeSpan value) =>
        new(name, description, "duration", value, GoText.Duration(value), GoValue.ParseDuration);

    /// <summary>Creates a flag with texts, separated by commas or given one by one.</summary>
    public static Flag<IReadOnlyList<string>> Texts(string name, string description, params IReadOnlyList<string> value) =>
        new(name, description, "strings", value, $"[{string.Join(',', value)}]", CommaList.Parse)
        {
            Arity = ArgumentArity.OneOrMore,
            CustomParser = result => [.. result.Tokens.SelectMany(t => CommaList.Parse(t.Value))],
        };
}
