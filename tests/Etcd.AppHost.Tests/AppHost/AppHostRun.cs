using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Etcd.TestKit.Processes;

namespace Etcd.AppHost.Tests.AppHost;

/// <summary>The AppHost as a process, with a cluster name of its own. Disposing it ends it and deletes what it stored.</summary>
internal sealed class AppHostRun : IAsyncDisposable
{
    private static readonly TimeSpan s_lastWordsMax = TimeSpan.FromSeconds(5);

    // What the AppHost starts has its environment, and so has what those start.
    private const string Marker = "ETCD_TEST_APPHOST";

    private readonly Process _process;
    private readonly ConcurrentQueue<string> _output = new();

    private AppHostRun(Process process, string cluster)
    {
        _process = process;
        Cluster = cluster;
    }

    public string Cluster { get; }

    public int Id => _process.Id;

    public IEnumerable<string> Output => _output;

    public static string DataOf(string cluster) => Path.Combine(Projects.AppHost.ProjectPath, ".data", cluster);

    public static string NewCluster() => $"test-{Guid.NewGuid():N}";

    /// <summary>Starts the AppHost without samples; <paramref name="cluster"/> is deleted in the end.</summary>
    public static AppHostRun Start(string cluster, int portBase, params string[] arguments) =>
        StartWithSamples(cluster, portBase, [.. arguments, "--no-samples"]);

    /// <summary>Starts the AppHost as a user does; <paramref name="cluster"/> is deleted in the end.</summary>
    public static AppHostRun StartWithSamples(string cluster, int portBase, params string[] arguments)
    {
        var start = new ProcessStartInfo("dotnet")
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
            Environment = { [Marker] = cluster },
        };
        string[] all = [typeof(Projects.AppHost).Assembly.Location, "--cluster", cluster, "--port-base", $"{portBase}", .. arguments];
        foreach (string argument in all)
            start.ArgumentList.Add(argument);

        var run = new AppHostRun(ExternalPrograms.Start(start), cluster);
        run._process.OutputDataReceived += (_, e) => run.Add(e.Data);
        run._process.ErrorDataReceived += (_, e) => run.Add(e.Data);
        run._process.BeginOutputReadLine();
        run._process.BeginErrorReadLine();
        return run;
    }

    /// <summary>Waits for a line, the given number of times.</summary>
    public async Task<string> LineAsync(Func<string, bool> isIt, int times = 1)
    {
        var sinceEnd = new Stopwatch();
        await UntilAsync(() =>
        {
            if (_process.HasExited)
                sinceEnd.Start();

            return _output.Count(isIt) >= times || sinceEnd.Elapsed > s_lastWordsMax;
        }, "a line", Printed);
        return _output.Where(isIt).ElementAtOrDefault(times - 1) ?? throw new EndOfStreamException($"The AppHost ended without the line:\n{Printed()}");
    }

    /// <summary>Asks how the members are until one of them is said to do that; it may have another leader, or none, for a moment.</summary>
    /// <param name="member">Its name and port.</param>
    /// <param name="does">What it is to do, as a regular expression.</param>
    public async Task MemberAsync((string Name, int Port) member, string does)
    {
        var line = new Regex($"^{member.Name} +http://localhost:{member.Port} +({does})$");
        int since = _output.Count;
        await UntilAsync(async () =>
        {
            // Wait for each response, so that commands do not pile up.
            int before = _output.Count(IsStatus);
            await TypeAsync("status");
            await LineAsync(IsStatus, before + 1);
            return _output.Skip(since).Any(line.IsMatch);
        }, $"{line}", Printed);

        bool IsStatus(string printed) => printed.StartsWith($"{member.Name} ", StringComparison.Ordinal);
    }

    /// <summary>Types a line.</summary>
    public async Task TypeAsync(string line)
    {
        await _process.StandardInput.WriteLineAsync(line);
        await _process.StandardInput.FlushAsync(TestContext.Current.CancellationToken);
    }

    /// <summary>The process of a program that belongs to this run: the AppHost started it, or somebody whom it started.</summary>
    /// <param name="program">The name of its file.</param>
    /// <param name="text">What stands in its command line or environment, whose parts end with a zero.</param>
    public int ProcessId(string program, string text = "") => Processes()
        .Single(p => p.Command.Split('\0').Take(2).Select(Path.GetFileName).Any(file => file == program || file == $"{program}.dll")
            && (p.Command + p.Environment).Contains(text, StringComparison.Ordinal)).Id;

    /// <summary>Waits until no process of this run is left.</summary>
    public Task NobodyIsLeftAsync() =>
        UntilAsync(() => !Processes().Any(), "all processes to end", () => string.Join('\n', Processes().Select(p => p.Command.Replace('\0', ' '))));

    /// <summary>Sends a signal to the AppHost alone.</summary>
    public void Send(Signal signal) => Signals.Send(Id, signal);

    public async Task<int> ExitCodeAsync()
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        limit.CancelAfter(Patience);
        await _process.WaitForExitAsync(limit.Token);
        return _process.ExitCode;
    }

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
        {
            Send(Signal.Terminate);
            if (!_process.WaitForExit(Patience))
                _process.Kill();
        }

        _process.Dispose();
        if (Directory.Exists(DataOf(Cluster)))
            Directory.Delete(DataOf(Cluster), recursive: true);
    }

    private IEnumerable<(int Id, string Command, string Environment)> Processes() =>
        from folder in Directory.EnumerateDirectories("/proc")
        let id = int.TryParse(Path.GetFileName(folder), CultureInfo.InvariantCulture, out int number) ? number : 0
        where id > 0
        let environment = ReadOrEmpty($"{folder}/environ")
        where environment.Contains($"{Marker}={Cluster}\0", StringComparison.Ordinal)
        select (id, ReadOrEmpty($"{folder}/cmdline"), environment);

    /// <summary>What a file of /proc says; nothing where the process is gone, or is somebody else's.</summary>
    private static string ReadOrEmpty(string path)
    {
        try
        {
            return File.ReadAllText(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    private string Printed() => string.Join('\n', _output);

    private void Add(string? line)
    {
        if (line is not null)
            _output.Enqueue(line);
    }
}
