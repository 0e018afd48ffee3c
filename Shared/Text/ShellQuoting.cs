namespace Etcd.Ctl.Cluster.Restores;

/// <summary>Shell quoting for the command lines that users copy.</summary>
internal static class ShellQuoting
{
    /// <summary>
    /// Quotes text as one word for a POSIX shell. On Windows it uses double quotes, the only kind that cmd knows, if no shell would
    /// expand the text.
    /// </summary>
    public static string Of(string text) => text.Length > 0 && text.All(static c => char.IsAsciiLetterOrDigit(c) || "/._-:=@%+,".Contains(c, StringComparison.Ordinal))
        ? text
        : OperatingSystem.IsWindows() && !text.AsSpan().ContainsAny("\"$`%!") && !text.EndsWith('\\') ? $"\"{text}\""
        : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
