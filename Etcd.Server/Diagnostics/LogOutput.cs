using Etcd.Server.Io.Os;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Diagnostics;

/// <summary>A destination of log lines. One thread at a time.</summary>
internal interface ILogOutput : IDisposable
{
    /// <summary>Writes one line.</summary>
    /// <param name="level">The level, for outputs that record it.</param>
    /// <param name="caller">The component that logs.</param>
    /// <param name="line">The formatted line, including the line break.</param>
    /// <exception cref="IOException">It could not be written.</exception>
    void Write(LogLevel level, string caller, ReadOnlySpan<byte> line);
}

/// <summary>Opens the outputs that --log-outputs names.</summary>
internal static class LogOutput
{
    private const string FileScheme = "file://";

    /// <summary>Whether a name in --log-outputs is a file.</summary>
    public static bool IsFile(string name) => name is not ("default" or "stderr" or "stdout" or JournalOutput.Name);

    /// <summary>Opens an output.</summary>
    /// <param name="name">"default" or "stderr", "stdout", "systemd/journal", or a path, also as a file URL.</param>
    /// <param name="rotation">When to rotate a file; null for never.</param>
    /// <param name="clock">For the names and ages of rotated files.</param>
    /// <exception cref="IOException">It cannot be opened; the message names it and says why.</exception>
    public static ILogOutput Open(string name, LogRotation? rotation, TimeProvider clock)
    {
        switch (name)
        {
            case "default" or "stderr":
                return new StreamOutput(Console.OpenStandardError());
            case "stdout":
                return new StreamOutput(Console.OpenStandardOutput());
            case JournalOutput.Name:
                return new JournalOutput(JournalOutput.SystemSocket, Console.OpenStandardError());
            default:
                string path = name.StartsWith(FileScheme, StringComparison.Ordinal) ? name[FileScheme.Length..] : name;
                try
                {
                    return rotation is not null ? new RotatingFile(path, rotation, clock) : new StreamOutput(OpenFile(path));
                }
                catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
                {
                    throw new IOException($"the log output {name} cannot be opened: {e.Message.TrimEnd('.')}", e);
                }
        }
    }

    /// <summary>Opens a log file for appending, without a buffer.</summary>
    public static FileStream OpenFile(string path)
    {
        var file = new FileStream(path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
        // .NET keeps its own position: it would leave zeros in a file that logrotate has emptied, and overwrite the lines of other processes.
        Unix.AlwaysAppend(file.SafeFileHandle);
        return file;
    }

    private sealed class StreamOutput(Stream stream) : ILogOutput
    {
        public void Write(LogLevel level, string caller, ReadOnlySpan<byte> line) => stream.Write(line);

        public void Dispose() => stream.Dispose();
    }
}
