namespace Etcd.CommandLine.Parsing;

/// <summary>A flag that the user has set. Creating it throws <see cref="FormatException"/> if the text is invalid.</summary>
internal sealed record GivenFlag(IFlag Flag, string Text)
{
    /// <summary>The parsed text.</summary>
    public object Value { get; } = Flag.Parse(Text);

    /// <summary>The environment variable that set the flag; null for the command line.</summary>
    public string? Variable { get; init; }
}
