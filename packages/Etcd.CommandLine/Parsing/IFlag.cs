namespace Etcd.CommandLine.Parsing;

/// <summary>A flag as the parser and the help see it, independent of its value's type.</summary>
public interface IFlag
{
    /// <summary>The name without dashes.</summary>
    string LongName { get; }

    /// <summary>The letter for its short form, such as w in <c>-w</c>; null if it has none.</summary>
    char? Letter { get; }

    /// <summary>The value's type as the help shows it: string, strings, int, duration; empty for a switch.</summary>
    string ValueName { get; }

    /// <summary>The default as one would write it; a list stands in brackets.</summary>
    string DefaultText { get; }

    /// <summary>The description.</summary>
    string Description { get; }

    /// <summary>The values for shell completion.</summary>
    IReadOnlyList<string> Choices { get; }

    /// <summary>Whether it is a switch, which needs no value: <c>--prefix</c> means <c>--prefix=true</c>.</summary>
    bool IsSwitch => ValueName.Length == 0;

    /// <summary>Whether it may be given several times. Of any other flag the last value counts.</summary>
    bool IsList => ValueName == "strings";

    /// <summary>Whether its value must never be shown.</summary>
    bool IsSecret => this is Flag<SecretValue>;

    /// <summary>Parses a value.</summary>
    /// <exception cref="FormatException">The value is invalid; the message says why, in Go's wording.</exception>
    object Parse(string text);
}
