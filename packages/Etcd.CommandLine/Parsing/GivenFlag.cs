namespace Etcd.CommandLine.Parsing;

/// <summary>A flag that the user has set, with its validated value.</summary>
internal sealed record GivenFlag(IFlag Flag, string Value)
{
    /// <summary>The environment variable that set the flag; null for the command line.</summary>
    public string? Variable { get; init; }

    /// <summary>The equivalent tokens for System.CommandLine, which accepts an empty value only as a separate argument.</summary>
    public IEnumerable<string> Tokens => Value.Length == 0 ? [$"--{Flag.LongName}", ""] : [$"--{Flag.LongName}={Value}"];
}
