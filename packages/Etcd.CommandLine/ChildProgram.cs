using System.ComponentModel;
using System.Diagnostics;

namespace Etcd.CommandLine;

/// <summary>Runs a program that the user names after a command, with this process's stdout and stderr.</summary>
public static class ChildProgram
{
    // ERROR_ACCESS_DENIED or EACCES.
    private static readonly int NoPermission = OperatingSystem.IsWindows() ? 5 : 13;

    /// <summary>Runs the program until it exits.</summary>
    /// <param name="command">The program and its arguments.</param>
    /// <param name="variables">Environment variables to set in addition to this process's.</param>
    /// <returns>The exit code, and the failure in Go's wording, which is null on success.</returns>
    public static async Task<(int ExitCode, string? Failure)> RunAsync(IReadOnlyList<string> command, IEnumerable<KeyValuePair<string, string>> variables)
    {
        var start = new ProcessStartInfo(command[0], command.Skip(1));
        foreach ((string name, string value) in variables)
            start.Environment[name] = value;

        try
        {
            using Process process = Process.Start(start)!;
            await process.WaitForExitAsync().ConfigureAwait(false);
            return (process.ExitCode, process.ExitCode == 0 ? null : $"exit status {process.ExitCode}");
        }
        catch (Win32Exception e)
        {
            return (ExitCodes.Error, Path.GetFileName(command[0]) == command[0] ? $"exec: \"{command[0]}\": executable file not found in $PATH"
                : $"fork/exec {command[0]}: {(e.NativeErrorCode == NoPermission ? "permission denied" : "no such file or directory")}");
        }
    }
}
