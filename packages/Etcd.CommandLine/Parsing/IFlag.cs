namespace Etcd.CommandLine.Parsing;

/// <summary>What the reader of a command line and the help need to know of a flag, whatever its type is.</summary>
public interface IFlag
{
    /// <summary>The name without dashes.</summary>
    string LongName { get; }

    /// <summary>The letter for its short form, such as w in <c>-w</c>; null if it has none.</summary>
    char? Letter { get; }

    /// <summary>What it takes, as the help calls it: string, strings, int, duration; empty for a switch.</summary>
    string ValueName { get; }

    /// <summary>The default as one would write it; a list stands in brackets.</summary>
    string DefaultText { get; }

    /// <summary>The description.</summary>
    string Description { get; }

    /// <summary>The values that a shell proposes.</summary>
    IReadOnlyList<string> Choices { get; }

    /// <summary>Whether it is a switch, which needs no value: <c>--prefix</c> means <c>--prefix=true</c>.</summary>
    bool IsSwitch => ValueName.Length == 0;

    /// <summary>Whether it may be given several times. Of any other flag the last value counts.</summary>
    bool IsList => ValueName == "strings";

    /// <summary>Whether its value must never be shown.</summary>
    bool IsSecret => this is Flag<SecretValue>;

    /// <summary>Checks a value.</summary>
    /// <exception cref="FormatException">The flag cannot have it; the message says why in Go's words.</exception>
    void Check(string value);
}
