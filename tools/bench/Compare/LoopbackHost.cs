using System.Diagnostics;

namespace Etcd.Bench.Compare;

/// <summary>Runs a member as a plain child process.</summary>
internal sealed class LoopbackHost : IMemberHost
{
    public static readonly LoopbackHost Instance = new();

    public string PeerAddress => "127.0.0.1";

    // The shell redirects the output to the file and then replaces itself with the server, so the process id stays the same.
    public Process Start(string executable, IReadOnlyList<string> flags, string logFile) =>
        Process.Start("/bin/sh", ["-c", "log=$1; shift; exec \"$@\" >>\"$log\" 2>&1", "sh", logFile, executable, .. flags]);
}
