using Etcd.CommandLine.Output;
using Etcd.Server.Primitives;

namespace Etcd.CommandLine.Parsing;

/// <summary>A flag of a command, with its value's type.</summary>
public sealed class Flag<T> : IFlag
    where T : notnull
{
    private readonly Func<string, T> _parse;

    internal Flag(string name, string description, string valueName, T value, string defaultText, Func<string, T> parse)
    {
        _parse = parse;
        LongName = name;
        ValueName = valueName;
        DefaultText = defaultText;
        Description = description;
        Default = value;
    }

    /// <inheritdoc/>
    public string LongName { get; }

    /// <summary>The name as users type it, with its dashes.</summary>
    public string Name => "--" + LongName;

    /// <inheritdoc/>
    public char? Letter { get; init; }

    /// <inheritdoc/>
    public string ValueName { get; }

    /// <inheritdoc/>
    public string DefaultText { get; }

    /// <inheritdoc/>
    public IReadOnlyList<string> Choices { get; init; } = [];

    /// <inheritdoc/>
    public string Description { get; }

    internal T Default { get; }

    /// <summary>Combines two values of a flag that is given twice. By default, the last one wins.</summary>
    internal Func<T, T, T> Merge { get; init; } = static (_, last) => last;

    /// <inheritdoc/>
    public object Parse(string text) => _parse(text);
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
        name, description, "string", value, value,
        text => Redaction.HasUrlCredentials(text) ? throw new FormatException(Redaction.UrlRefusal) : text);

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
            Merge = static (first, next) => [.. first, .. next],
        };
}
