using System.Runtime.InteropServices;

namespace Etcd.CommandLine.Output;

/// <summary>Polls the file descriptors of this process.</summary>
internal static class FileDescriptorPoll
{
    private const int StandardOutput = 1;
    private const short Writable = 0x4;

    // POLLERR and POLLHUP of Linux and macOS.
    private const short Gone = 0x8 | 0x10;

    /// <summary>
    /// Whether stdout is a broken pipe. .NET ignores SIGPIPE and drops what is written to such a pipe, so a command that runs until it is
    /// interrupted would run forever. This cannot be detected on Windows.
    /// </summary>
    public static bool OutputHasNoReader()
    {
        // macOS reports nothing for a descriptor without requested events.
        var output = new PollEntry { File = StandardOutput, Events = Writable };
        return !OperatingSystem.IsWindows() && Poll(ref output, 1, 0) > 0 && (output.Found & Gone) != 0;
    }

    /// <summary>Waits until the descriptor is writable, or has failed.</summary>
    public static void WaitUntilWritable(int descriptor)
    {
        var output = new PollEntry { File = descriptor, Events = Writable };
        _ = Poll(ref output, 1, -1);
    }

    [DllImport("libc", EntryPoint = "poll")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Poll(ref PollEntry entries, nuint count, int milliseconds);

    /// <summary>struct pollfd.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct PollEntry
    {
        public int File;
        public short Events;
        public short Found;
    }
}
