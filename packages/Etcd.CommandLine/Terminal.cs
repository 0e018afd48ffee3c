using System.Collections;
using System.Text;
using Etcd.CommandLine.Output;
using Microsoft.Win32.SafeHandles;

namespace Etcd.CommandLine;

/// <summary>What a command reads and writes: the process's streams and environment variables, or a test's.</summary>
/// <param name="Input">Its stdin.</param>
/// <param name="Output">Its stdout.</param>
/// <param name="Error">Its stderr.</param>
/// <param name="Variables">Its environment variables.</param>
public sealed record Terminal(StandardInput Input, ByteOutput Output, ByteOutput Error, IReadOnlyDictionary<string, string> Variables)
{
    /// <summary>Its stderr. Lines are not buffered, so a warning appears while the user can still interrupt the command.</summary>
    public ByteOutput Error { get; } = Error.AsStandardError();

    /// <summary>Whether this is the process's own terminal, from which single key presses can be read.</summary>
    public bool IsOfProcess { get; private init; }

    /// <summary>Creates the terminal of this process.</summary>
    public static Terminal OfProcess()
    {
        if (OperatingSystem.IsWindows() && !Console.IsOutputRedirected)
            ShowUnicode();

        return new Terminal(
            new StandardInput(
                IsTerminal(Console.IsInputRedirected)
                    ? new FileStream(new SafeFileHandle(0, ownsHandle: false), FileAccess.Read, bufferSize: 0)
                    : Console.OpenStandardInput()),
            new ByteOutput(IsTerminal(Console.IsOutputRedirected) ? new TerminalStream(1) : Console.OpenStandardOutput())
            {
                HasNoReader = FileDescriptorPoll.OutputHasNoReader,
            },
            new ByteOutput(IsTerminal(Console.IsErrorRedirected) ? new TerminalStream(2) : Console.OpenStandardError()),
            Environment.GetEnvironmentVariables().Cast<DictionaryEntry>().ToDictionary(v => (string)v.Key, v => (string?)v.Value ?? ""))
        {
            IsOfProcess = true,
        };
    }

    /// <summary>
    /// Whether to bypass .NET's console, which would first write escape codes that switch the terminal's keypad mode. Under "docker exec
    /// -t" and the like, those codes would precede the output that a script reads.
    /// </summary>
    private static bool IsTerminal(bool isRedirected) => !isRedirected && !OperatingSystem.IsWindows();

    /// <summary>Without this, a Windows console shows bytes in an old code page. The setting would outlive the program.</summary>
    private static void ShowUnicode()
    {
        Encoding before = Console.OutputEncoding;
        Console.OutputEncoding = Encoding.UTF8;
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Console.OutputEncoding = before;
    }
}
