using System.Diagnostics;
using Etcd.TestKit.Processes;

namespace Etcd.Server.Tests.Diagnostics;

/// <summary>
/// Goal: a member serves, stops and crashes as usual while nobody reads its stderr. Method: a real process that logs to a pipe and to a
/// file, and gets requests until the pipe's queue overflows.
/// </summary>
[Trait("Category", "CI")]
public sealed class UnreadStderrTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly Process _server;
    private readonly HttpClient _http = new();

    public UnreadStderrTests()
    {
        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        _http.BaseAddress = new Uri(url);
        string[] flags =
        [
            "--data-dir", _folder.File("data"), "--unsafe-no-fsync", "--log-level", "debug", "--log-outputs", $"stderr,{LogFile}",
            "--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", $"http://127.0.0.1:{FreePorts.Take()}",
        ];
        // Not ServerProgram.Ours: that may be the native server, which loads no startup hook.
        var start = new ProcessStartInfo(Path.Combine(AppContext.BaseDirectory, "Etcd.Server" + (OperatingSystem.IsWindows() ? ".exe" : "")), flags)
        {
            RedirectStandardInput = true,
            RedirectStandardError = true,
            WorkingDirectory = Path.GetDirectoryName(LogFile),
            Environment = { ["DOTNET_STARTUP_HOOKS"] = typeof(StartupHook).Assembly.Location },
        };
        _server = ExternalPrograms.Start(start);
    }

    public static bool HasSignals => !OperatingSystem.IsWindows();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string LogFile => _folder.File("etcd.log");

    public void Dispose()
    {
        _server.Kill();
        _server.WaitForExit();
        _server.Dispose();
        _http.Dispose();
        _folder.Dispose();
    }

    [Fact(Skip = "Needs SIGTERM", SkipUnless = nameof(HasSignals))]
    public async Task The_member_serves_and_stops()
    {
        await OverflowAsync();
        using var put = new StringContent("""{"key":"YQ=="}""");
        (await _http.PostAsync("/v3/kv/put", put, Cancel)).EnsureSuccessStatusCode();

        Signals.Send(_server.Id, Signal.Terminate);

        Assert.Equal(0, await ExitCodeAsync());
        Assert.Contains("closed etcd server", ReadLogFile(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_reader_that_returns_learns_of_the_gap()
    {
        await OverflowAsync();

        while (await _server.StandardError.ReadLineAsync(Cancel).AsTask().WaitAsync(Patience, Cancel) is var line)
        {
            Assert.NotNull(line);
            if (line.Contains("\"dropped-lines\":", StringComparison.Ordinal))
                return;
        }
    }

    [Fact]
    public async Task A_crash_is_logged_and_ends_the_process()
    {
        await OverflowAsync();

        // Longer than any room that may be left in the pipe.
        await _server.StandardInput.WriteLineAsync("the test's crash".PadRight(10_000, '!'));

        Assert.NotEqual(0, await ExitCodeAsync());
        Assert.Contains("\"unhandled exception; aborting\",\"error\":\"the test's crash", ReadLogFile(), StringComparison.Ordinal);
    }

    private async Task OverflowAsync()
    {
        // The file exists once the first line is logged.
        await _server.StandardError.ReadLineAsync(Cancel);
        await UntilAsync(() => ReadLogFile().Contains("serving client traffic", StringComparison.Ordinal), "the start");
        await UntilAsync(async () =>
        {
            // At the debug level, the URL of each request is logged.
            for (int i = 0; i < 50; i++)
                await _http.GetStringAsync("/version?" + new string('x', 7000), Cancel);

            string[] metrics = (await _http.GetStringAsync("/metrics", Cancel)).Split('\n');
            return metrics.Any(line => line.Split(' ') is ["etcd_server_logger_dropped_lines_total", not "0"]);
        }, "dropped lines");
    }

    private string ReadLogFile()
    {
        using var reader = new StreamReader(new FileStream(LogFile, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        return reader.ReadToEnd();
    }

    private async Task<int> ExitCodeAsync()
    {
        await _server.WaitForExitAsync(Cancel).WaitAsync(Patience, Cancel);
        return _server.ExitCode;
    }
}
