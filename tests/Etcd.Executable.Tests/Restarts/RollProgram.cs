using System.Diagnostics;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Restarts;

/// <summary>The program of <c>--restart-with</c>: a script that asks the <see cref="Supervisor"/> to roll, and records what it was given.</summary>
internal sealed class RollProgram : IDisposable
{
    // It waits in a child process, which keeps the command's output open unless it is stopped too.
    private const string Script = """
        cd "${0%/*}"
        printf '[%s]\n' "$@" >arguments
        env >environment
        cat >input
        echo 'the program prints'
        echo 'the program warns' >&2
        echo $$ >>runs
        (while [ -e held ]; do sleep 0.1; done)
        """;

    private readonly TempFolder _folder = new();

    public RollProgram()
    {
        _folder.Write("runs", "");
        CommandLine = $"sh '{_folder.Write("roll", Script)}'";
    }

    public string CommandLine { get; }

    /// <summary>How often it has asked for a roll.</summary>
    public int Runs => ProcessIds.Length;

    public bool IsRunning => Process.GetProcesses().Select(static process => $"{process.Id}").Intersect(ProcessIds).Any();

    private string[] ProcessIds => File.ReadAllLines(_folder.File("runs"));

    /// <summary>Keeps it from exiting after its request, as a program that waits for the platform does.</summary>
    public void Hold() => _folder.Write("held", "");

    public void Release() => File.Delete(_folder.File("held"));

    /// <summary>Runs it as an operator would, outside of a rollout.</summary>
    public Task RunAsync(CancellationToken cancellation) => CapturedProcess.RunAsync("sh", [_folder.File("roll")], cancellation: cancellation);

    /// <param name="record">"arguments", "environment" or "input".</param>
    public string Read(string record) => File.ReadAllText(_folder.File(record));

    public void Dispose() => _folder.Dispose();
}
