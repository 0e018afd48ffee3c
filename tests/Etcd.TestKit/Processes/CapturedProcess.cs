using System.Diagnostics;
using System.Text;

namespace Etcd.TestKit.Processes;

/// <summary>
/// A started program whose output is recorded. Disposing it kills the program if it still runs, and waits for its end. Thread safe.
/// </summary>
internal sealed class CapturedProcess : IAsyncDisposable
{
    /// <summary>How long tests wait for a build.</summary>
    public static readonly TimeSpan BuildTimeout = TimeSpan.FromMinutes(15);

    private readonly Process _process;
    private readonly Lock _gate = new();
    private readonly List<string> _lines = [];
    private readonly StringBuilder _stdout = new();
    private readonly StringBuilder _stderr = new();

    private CapturedProcess(Process process)
    {
        _process = process;
        process.OutputDataReceived += (_, line) => Keep(_stdout, line.Data);
        process.ErrorDataReceived += (_, line) => Keep(_stderr, line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
    }

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    /// <summary>The lines of both outputs so far, in order of arrival.</summary>
    public IReadOnlyList<string> Lines
    {
        get
        {
            lock (_gate)
                return [.. _lines];
        }
    }

    /// <summary>The lines of stdout so far.</summary>
    public IReadOnlyList<string> StdoutLines
    {
        get
        {
            lock (_gate)
                return _stdout.Length == 0 ? [] : _stdout.ToString()[..^1].Split('\n');
        }
    }

    /// <summary>Starts the program. It inherits this process's environment except for the ETCD variables.</summary>
    /// <param name="executable">The file, or a name that the test declares with <see cref="NeedsAttribute"/>.</param>
    /// <param name="arguments">Its arguments.</param>
    /// <param name="environment">Variables to set in addition.</param>
    /// <param name="input">Written to its stdin, which is then closed.</param>
    /// <param name="folder">Its working folder; this process's if null.</param>
    /// <param name="keepsInput">Keeps stdin open, for <see cref="Write"/>.</param>
    public static CapturedProcess Start(
        string executable,
        IEnumerable<string> arguments,
        IReadOnlyDictionary<string, string>? environment = null,
        string input = "",
        string? folder = null,
        bool keepsInput = false)
    {
        var start = new ProcessStartInfo(executable, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = folder ?? "",
        };
        foreach (string name in start.Environment.Keys.Where(n => n.StartsWith("ETCD", StringComparison.Ordinal)).ToList())
            start.Environment.Remove(name);

        foreach ((string name, string value) in environment ?? new Dictionary<string, string>())
            start.Environment[name] = value;

        var captured = new CapturedProcess(ExternalPrograms.Start(start));
        captured.Feed(input, keepsInput);
        return captured;
    }

    /// <summary>Runs the program to its end.</summary>
    /// <exception cref="TimeoutException">It did not end in <see cref="Patience"/>; it was killed.</exception>
    public static async Task<CommandResult> RunAsync(
        string executable,
        IEnumerable<string> arguments,
        IReadOnlyDictionary<string, string>? environment = null,
        string input = "",
        string? folder = null,
        CancellationToken cancellation = default)
    {
        await using CapturedProcess process = Start(executable, arguments, environment, input, folder);
        return await process.WaitForExitAsync(cancellation);
    }

    /// <summary>Writes to its stdin, if that is still open.</summary>
    public void Write(string input) => Feed(input, keepsOpen: true);

    /// <summary>Closes its stdin, if that is still open.</summary>
    public void EndInput() => Feed("", keepsOpen: false);

    /// <summary>Sends it a signal.</summary>
    public void Send(Signal signal)
    {
        if (OperatingSystem.IsWindows() && signal == Signal.Kill)
            _process.Kill();
        else
            Signals.Send(Id, signal);
    }

    /// <summary>Waits until it has ended and all its output was read.</summary>
    /// <exception cref="TimeoutException">It did not end in <see cref="Patience"/>.</exception>
    public Task<CommandResult> WaitForExitAsync(CancellationToken cancellation) => WaitForExitAsync(Patience, cancellation);

    /// <summary>The same with another deadline, for builds.</summary>
    public async Task<CommandResult> WaitForExitAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(timeout);
        try
        {
            await _process.WaitForExitAsync(limit.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new TimeoutException(Report("did not end"));
        }

        lock (_gate)
            return new CommandResult(_process.ExitCode, _stdout.ToString(), _stderr.ToString());
    }

    /// <summary>Waits until the condition holds.</summary>
    /// <exception cref="TimeoutException">
    /// The condition did not hold within <see cref="Patience"/>, or the process ended first; the message names it.
    /// </exception>
    public async Task WaitUntilAsync(string what, Func<ValueTask<bool>> holds, CancellationToken cancellation)
    {
        await UntilAsync(async () =>
        {
            cancellation.ThrowIfCancellationRequested();
            if (!HasExited)
                return await holds();

            // Its last output may still be in the pipe.
            await WaitForExitAsync(cancellation);
            return await holds() ? true : throw new TimeoutException(Report($"ended with exit code {_process.ExitCode}, waited for {what}"));
        }, what, () => Report("still runs"));
    }

    /// <summary>Waits until a line of either output contains the text.</summary>
    public Task WaitForLineAsync(string text, CancellationToken cancellation) =>
        WaitUntilAsync($"a line with \"{text}\"", () => new(Lines.Any(l => l.Contains(text, StringComparison.Ordinal))), cancellation);

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
            _process.Kill();

        await _process.WaitForExitAsync();
        _process.Dispose();
    }

    private string Report(string fate) =>
        $"{Path.GetFileName(_process.StartInfo.FileName)} {string.Join(' ', _process.StartInfo.ArgumentList)} {fate}; its output:\n{string.Join('\n', Lines)}";

    private void Feed(string input, bool keepsOpen)
    {
        try
        {
            _process.StandardInput.Write(input);
            _process.StandardInput.Flush();
            if (!keepsOpen)
                _process.StandardInput.Close();
        }
        catch (IOException)
        {
            // It ended without reading its input. Its output says why.
        }
    }

    private void Keep(StringBuilder output, string? line)
    {
        if (line is null)
            return;

        lock (_gate)
        {
            _lines.Add(line);
            output.Append(line).Append('\n');
        }
    }
}
