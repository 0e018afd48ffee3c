using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using Etcd.Bench.Faults;
using Etcd.Bench.Load;

namespace Etcd.Bench.AppHost;

/// <summary>
/// A command and all processes that it starts. They are found by an inherited environment variable, because Aspire's orchestrator detaches from
/// its parent.
/// </summary>
internal sealed partial class ProcessFamily : IDisposable
{
    private const int SignalKill = 9;
    private const int SignalTerminate = 15;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(15);

    private readonly string _mark = Guid.NewGuid().ToString("N");
    private readonly ConcurrentQueue<string> _lines = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly Process _process;
    private readonly string _command;

    public ProcessFamily(string folder, string[] command)
    {
        _command = string.Join(' ', command);
        _process = Process.Start(new ProcessStartInfo(command[0], command[1..])
        {
            WorkingDirectory = folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            // Every build starts cold: it finds no build node or compiler of an earlier one.
            Environment = { ["BENCH_FAMILY"] = _mark, ["MSBUILDDISABLENODEREUSE"] = "1", ["SharedCompilationId"] = _mark },
        })!;
        _process.OutputDataReceived += (_, line) => _lines.Enqueue(line.Data ?? "");
        _process.ErrorDataReceived += (_, line) => _lines.Enqueue(line.Data ?? "");
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>The time since the command was started.</summary>
    public double Seconds => _clock.Elapsed.TotalSeconds;

    /// <summary>Runs a command to its end, and returns its output.</summary>
    public static async Task<string> RunAsync(string folder, string[] command, CancellationToken stop)
    {
        using var family = new ProcessFamily(folder, command);
        await family._process.WaitForExitAsync(stop);
        return family._process.ExitCode == 0 ? string.Join('\n', family._lines).Trim() : throw family.Failure("failed");
    }

    /// <summary>Waits for a line that starts with a text, and returns the rest of it.</summary>
    public async Task<string> ReadAsync(string start, CancellationToken stop)
    {
        string? line;
        while ((line = _lines.FirstOrDefault(text => text.StartsWith(start, StringComparison.Ordinal))) is null)
        {
            if (_process.HasExited || _clock.Elapsed > Timeout)
                throw Failure($"did not print '{start}'");
            await Task.Delay(Polling.Interval, stop);
        }

        return line[start.Length..];
    }

    /// <summary>The CPU seconds of the running processes, by program.</summary>
    public Dictionary<string, double> CpuSeconds() => Read(static id => ProcessFacts.CpuTime(id).TotalSeconds)
        .GroupBy(static p => p.Program, static p => p.Value).ToDictionary(static g => g.Key, static g => g.Sum());

    /// <summary>The proportional set size of each running process, in MB.</summary>
    public double[] Memory() => [.. Read(static id => ProcessFacts.ProportionalBytes(id) / 1e6).Select(static p => p.Value)];

    /// <summary>Sends SIGTERM to the command, and returns the seconds until it and all members have exited.</summary>
    public async Task<double> TerminateAsync(CancellationToken stop)
    {
        double start = Seconds;
        _ = Kill(_process.Id, SignalTerminate);
        return await Polling.UntilAsync(() => Task.FromResult(_process.HasExited && !CpuSeconds().ContainsKey("Etcd.Server")), stop)
            ? Seconds - start
            : throw Failure("did not exit");
    }

    public void Dispose()
    {
        // A process may start another one while the list is read.
        while (Ids().ToList() is [_, ..] ids)
            ids.ForEach(static id => _ = Kill(id, SignalKill));
        _process.Dispose();
    }

    private SetupException Failure(string what) => new($"'{_command}' {what}:\n{string.Join('\n', _lines.TakeLast(30))}");

    private IEnumerable<int> Ids() => Directory.EnumerateDirectories("/proc")
        .Select(static path => int.TryParse(Path.GetFileName(path), CultureInfo.InvariantCulture, out int id) ? id : 0)
        .Where(id => id > 0 && IfRunning(() => File.ReadAllText($"/proc/{id}/environ").Contains($"BENCH_FAMILY={_mark}", StringComparison.Ordinal)));

    // The compiler lingers after a build, and is no part of the application.
    private IEnumerable<(string Program, double Value)> Read(Func<int, double> figure) =>
        Ids().Select(id => IfRunning(() => (Program: ProgramOf(id), figure(id))))
            .Where(static p => p.Program?.StartsWith("VBCSCompiler", StringComparison.Ordinal) == false);

    private static string ProgramOf(int id)
    {
        string[] arguments = File.ReadAllText($"/proc/{id}/cmdline").Split('\0');
        return Array.Find(arguments, static a => a.EndsWith(".dll", StringComparison.Ordinal)) is { } assembly
            ? Path.GetFileNameWithoutExtension(assembly)
            : Path.GetFileName(arguments[0]);
    }

    private static T? IfRunning<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return default;
        }
    }

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Kill(int processId, int signal);
}
