using System.Text.RegularExpressions;
using Etcd.TestKit.Processes;

namespace Etcd.Documentation.Tests;

/// <summary>A shell command in a process group of its own, so that Ctrl+C reaches all its processes, as in a terminal. Linux only.</summary>
internal sealed class Terminal(string command, string folder, IReadOnlyDictionary<string, string> variables) : IAsyncDisposable
{
    private readonly CapturedProcess _process = CapturedProcess.Start("setsid", ["sh", "-c", $"exec {command}"], variables, folder: folder);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Whether a line is the one that a page shows, where <c>...</c> is any text.</summary>
    public static bool Matches(string shown, string line) =>
        Regex.IsMatch(line.Trim(), $"^{Regex.Escape(shown.Trim()).Replace(@"\.\.\.", ".+", StringComparison.Ordinal)}$");

    public Task<CommandResult> WaitForExitAsync() => _process.WaitForExitAsync(CapturedProcess.BuildTimeout, Token);

    public Task WaitForLineAsync(string shown) => WaitUntilAsync(shown, () => _process.Lines.Any(line => Matches(shown, line)));

    public Task WaitUntilAsync(string what, Func<bool> holds) => _process.WaitUntilAsync(what, () => new(holds()), Token);

    /// <summary>The number of lines so far that contain a text.</summary>
    public int Count(string text) => _process.Lines.Count(line => line.Contains(text, StringComparison.Ordinal));

    /// <summary>Presses Ctrl+C, and waits for the command to end.</summary>
    public Task<CommandResult> InterruptAsync()
    {
        Signals.Send(-_process.Id, Signal.Interrupt);
        return _process.WaitForExitAsync(CancellationToken.None);
    }

    public async ValueTask DisposeAsync()
    {
        // A killed "dotnet run" would leave its program running.
        await using (_process)
        {
            if (!_process.HasExited)
                await InterruptAsync();
        }
    }
}
