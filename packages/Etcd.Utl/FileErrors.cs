using Etcd.CommandLine;
using Etcd.Server.Io;

namespace Etcd.Utl;

/// <summary>Formats file errors with the texts of Go and Unix, which scripts look for.</summary>
internal static class FileErrors
{
    /// <summary>
    /// Converts a file operation's failure to the exception that ends the command; returns null if it is a bug in the program.
    /// </summary>
    public static CommandFailedException? Explain(Exception failure) =>
        failure is IOException or InvalidDataException or FormatException or UnauthorizedAccessException
            ? new CommandFailedException(ExitCodes.Error, TextOf(failure), failure)
            : null;

    /// <summary>The message of a failure, which may be an error of a file.</summary>
    public static string TextOf(Exception failure) => failure is FileSystemException error ? Describe(error) : failure.Message;

    /// <summary>Describes an error: <c>open backup.db: no such file or directory</c>.</summary>
    private static string Describe(FileSystemException error)
    {
        string? cause = error.Error switch
        {
            FileSystemError.NotFound => "no such file or directory",
            FileSystemError.AccessDenied => "permission denied",
            FileSystemError.AlreadyExists => "file exists",
            FileSystemError.NoSpace => "no space left on device",
            _ => null,
        };
        int end = error.Message.IndexOf(error.Path, StringComparison.Ordinal);
        return cause is null || end < 0 ? error.Message : $"{error.Message[..end]}{error.Path}: {cause}";
    }
}
