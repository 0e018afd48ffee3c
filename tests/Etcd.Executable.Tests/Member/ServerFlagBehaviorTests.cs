using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Member;

/// <summary>Goal: flags that existing start commands have do what they do in etcd, and what cannot be done ends the start with a reason, not a crash.</summary>
public sealed class ServerFlagBehaviorTests : IDisposable
{
    private readonly TempFolder _folder = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_log_has_the_words_that_scripts_for_etcd_wait_for()
    {
        await using ServerProcess server = await ServerProcess.StartAsync(
            ServerProgram.Ours, ["--max-snapshots=3", "--v2-deprecation=gone", "--experimental-bootstrap-defrag-threshold-megabytes=1000"], Token);
        await CtlProgram.Own.RunAsync(["--endpoints", server.Endpoint, "defrag"], "", Token);

        string[] messages =
        [
            "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.",
            "--v2-deprecation is deprecated and scheduled for removal in v3.8. The default value is enforced, ignoring user input.",
            "--experimental-bootstrap-defrag-threshold-megabytes is deprecated in v3.6 and will be decommissioned in v3.7. "
                + "Use '--bootstrap-defrag-threshold-megabytes' instead.",
            "Skipping defragmentation", "defragmenting", "finished defragmenting directory",
        ];
        foreach (string message in messages)
            await server.Process.WaitForLineAsync($"\"msg\":\"{message}\"", Token);
    }

    [Fact]
    public async Task HTTP_may_have_ports_of_its_own()
    {
        string http = $"http://127.0.0.1:{FreePorts.Take()}";
        await using var server = ServerProcess.Create(ServerProgram.Ours, "--unsafe-no-fsync", "--listen-client-http-urls", http);
        await server.StartAsync("serving client traffic", Token);
        using var client = new HttpClient();
        using HttpResponseMessage onGrpc = await client.GetAsync(server.ClientUrl + "/health", Token);
        using var range = new StringContent("{\"key\":\"YQ==\"}");
        using HttpResponseMessage gateway = await client.PostAsync(http + "/v3/kv/range", range, Token);
        using var call = new HttpRequestMessage(HttpMethod.Post, http + "/etcdserverpb.KV/Range")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent([0, 0, 0, 0, 0]) { Headers = { { "Content-Type", "application/grpc" } } },
        };
        using HttpResponseMessage onHttp = await client.SendAsync(call, Token);

        Assert.Equal("""{"health":"true","reason":""}""", await client.GetStringAsync(http + "/health", Token));
        Assert.Equal(
            (HttpStatusCode.UnsupportedMediaType, HttpStatusCode.OK, HttpStatusCode.NotFound), (onGrpc.StatusCode, gateway.StatusCode, onHttp.StatusCode));
        await using var grpc = new Etcd.Client.EtcdClient(server.ClientUrl);
        await grpc.Kv.PutAsync("a", "1", null, Token);
        Assert.Contains(server.Process.Lines, l => l.Contains("\"traffic\":\"http\"", StringComparison.Ordinal));
    }

    /// <summary>Both members listen on one port; which of them answers is the system's choice.</summary>
    [Fact]
    public async Task A_port_may_be_shared_with_other_processes()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows has no such ports.");
        string shared = $"http://127.0.0.1:{FreePorts.Take()}";
        string[] flags = ["--unsafe-no-fsync", "--socket-reuse-port", "--socket-reuse-address", "--listen-metrics-urls", shared];
        await using ServerProcess first = await ServerProcess.StartAsync(ServerProgram.Ours, flags, Token);
        await using ServerProcess second = await ServerProcess.StartAsync(ServerProgram.Ours, flags, Token);
        await using var third = ServerProcess.Create(ServerProgram.Ours, "--listen-metrics-urls", shared);
        await third.LaunchAsync();
        Assert.Contains("address already in use", (await third.Process.WaitForExitAsync(Token)).Output, StringComparison.Ordinal);
    }

    /// <summary>A volume of its own for the log has a lost+found, and the server runs as somebody who may not delete it.</summary>
    [Fact]
    public async Task WAL_can_be_on_a_separate_volume()
    {
        string wal = _folder.File("wal");
        Directory.CreateDirectory(Path.Combine(wal, "lost+found"));
        Directory.CreateDirectory(wal + ".tmp");
        await using ServerProcess server = await ServerProcess.StartAsync(ServerProgram.Ours, ["--wal-dir", wal], Token);
        await server.KillAsync(Token);
        await server.StartAsync(Token);
        Assert.True(Directory.Exists(Path.Combine(wal, "lost+found")));
        Assert.True(Directory.Exists(wal + ".tmp"));
    }

    [Fact]
    public async Task Peers_and_clients_may_use_a_socket_without_a_host()
    {
        string socket = _folder.File("p");
        await using var server = ServerProcess.Create(
            ServerProgram.Ours, "--unsafe-no-fsync", "--listen-peer-urls", "unix:" + socket, "--max-txn-ops=0x80");
        await server.StartAsync(Token);
        Assert.True(File.Exists(socket));
    }

    [Fact]
    public async Task Version_flag_works_after_other_flags()
    {
        CommandResult result = await RunAsync("--data-dir", "x", "--version");
        Assert.Equal((0, true), (result.ExitCode, result.Stdout.StartsWith("etcd Version: 3.7.1\n", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("the log output /no/such/folder/x.log cannot be opened", "--log-outputs=/no/such/folder/x.log")]
    [InlineData("the path is too long for a socket", "--listen-peer-urls=unix:///LONG")]
    public async Task Startup_error_names_the_resource_that_cannot_be_opened(string reason, string flag)
    {
        CommandResult result = await RunAsync(flag.Replace("LONG", new string('x', 200), StringComparison.Ordinal));
        Assert.Contains(reason, result.Stderr, StringComparison.Ordinal);
        Assert.DoesNotContain("Unhandled exception", result.Stderr, StringComparison.Ordinal);
        Assert.InRange(result.ExitCode, 1, 2);
    }

    [Fact]
    public async Task Startup_log_lists_effective_settings_and_reports_ignored_flags_once()
    {
        string log = _folder.File("etcd.log");
        await using ServerProcess server = await ServerProcess.StartAsync(
            ServerProgram.Ours, ["--max-snapshots=3", "--enable-pprof", "--log-outputs", log, "--enable-log-rotation"], Token);
        // Windows lets a reader in only if it shares the file with the writer.
        using var reader = new StreamReader(new FileStream(log, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        string[] lines = (await reader.ReadToEndAsync(Token)).Split('\n');
        Assert.EndsWith("\"settings\":[\"max-snapshots\",\"enable-pprof\"]}", Assert.Single(lines, l => l.Contains("no effect", StringComparison.Ordinal)), StringComparison.Ordinal);
        using var settings = JsonDocument.Parse(Assert.Single(lines, l => l.Contains("starting an etcd server", StringComparison.Ordinal)));
        Assert.Equal("1s", settings.RootElement.GetProperty("election-timeout").GetString());
        Assert.Equal(server.DataFolder, settings.RootElement.GetProperty("data-dir").GetString());
        Assert.Equal(128, settings.RootElement.GetProperty("max-txn-ops").GetInt32());
    }

    /// <summary>As in grpc-go, which etcd serves with: the third ping that comes too soon is one too many.</summary>
    [Fact]
    public async Task Client_that_pings_too_often_is_notified_and_disconnected()
    {
        await using ServerProcess server = await ServerProcess.StartAsync(ServerProgram.Ours, ["--grpc-keepalive-min-time=1m"], Token);
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPEndPoint.Parse(server.Endpoint), Token);
        NetworkStream stream = socket.GetStream();
        byte[] ping = [0, 0, 8, 6, 0, 0, 0, 0, 0, 1, 2, 3, 4, 5, 6, 7, 8];
        await stream.WriteAsync((byte[])[.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, 0, 0, 0, 4, 0, 0, 0, 0, 0, .. ping, .. ping, .. ping], Token);
        var received = new MemoryStream();
        byte[] buffer = new byte[4096];
        while (Answers(received) < 3)
        {
            await ReceiveAsync();
        }

        await stream.WriteAsync(ping, Token);
        while (await ReceiveAsync() > 0)
        {
            // Until it hangs up.
        }

        Assert.Contains("too_many_pings", System.Text.Encoding.Latin1.GetString(received.ToArray()), StringComparison.Ordinal);

        async Task<int> ReceiveAsync()
        {
            int count = await stream.ReadAsync(buffer, Token);
            received.Write(buffer, 0, count);
            return count;
        }

        static int Answers(MemoryStream received) =>
            System.Text.Encoding.Latin1.GetString(received.ToArray()).Split("\u0001\u0002\u0003\u0004\u0005\u0006\u0007\u0008").Length - 1;
    }

    [Fact]
    public async Task Debug_variables_are_published_in_Go_expvar_format()
    {
        await using ServerProcess server = await ServerProcess.StartAsync(ServerProgram.Ours, [], Token);
        using var http = new HttpClient();
        using var variables = JsonDocument.Parse(await http.GetStringAsync(server.ClientUrl + "/debug/vars", Token));
        Assert.Equal("8e9e05c52164694d", variables.RootElement.GetProperty("raft.status").GetProperty("id").GetString());
        Assert.Contains("--data-dir", variables.RootElement.GetProperty("cmdline").EnumerateArray().Select(a => a.GetString()));
        Assert.True(variables.RootElement.GetProperty("memstats").GetProperty("HeapAlloc").GetInt64() > 0);
        using HttpResponseMessage post = await http.PostAsync(server.ClientUrl + "/debug/vars", null, Token);
        Assert.Equal(HttpStatusCode.MethodNotAllowed, post.StatusCode);
    }

    private async Task<CommandResult> RunAsync(params string[] arguments) =>
        await CapturedProcess.RunAsync(ServerProgram.Ours.Executable, arguments, folder: _folder.Path, cancellation: Token);
}
