namespace Etcd.Ctl.Cluster.Restores;

/// <summary>Words of command lines that people copy.</summary>
internal static class ShellWord
{
    /// <summary>The text as one word of a POSIX shell. On Windows it gets double quotes where no shell expands it: cmd knows no others.</summary>
    public static string Of(string text) => text.Length > 0 && text.All(static c => char.IsAsciiLetterOrDigit(c) || "/._-:=@%+,".Contains(c, StringComparison.Ordinal))
        ? text
        : OperatingSystem.IsWindows() && !text.AsSpan().ContainsAny("\"$`%!") && !text.EndsWith('\\') ? $"\"{text}\""
        : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
