using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Etcd.TestKit.Processes;

namespace Etcd.Stress.Tests.Exhaustion;

/// <summary>
/// Goal: clients cannot take the files that the member needs. Method: a server with a low <c>ulimit -n</c>, and more connections than it has
/// files for. Without a limit the process ends with "Out of memory".
/// </summary>
[Needs("sh", "prlimit")]
public sealed class FileLimitTests
{
    // 400 files are the member's own.
    private const int Files = 440;
    private const int Connections = Files - 400;

    private static readonly byte[] Question = Encoding.ASCII.GetBytes("GET /health HTTP/1.1\r\nHost: x\r\n\r\n");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Clients_beyond_the_file_descriptor_limit_are_refused_until_others_disconnect()
    {
        await using var server = ServerProcess.Create(ServerProgram.Ours, "--unsafe-no-fsync");
        server.FilesMax = Files;
        await server.StartAsync("ready to serve client requests", Token);

        List<NetworkStream> served = [];
        for (int i = 0; i < Connections; i++)
        {
            served.Add(await AskAsync(server));
            Assert.StartsWith("HTTP/1.1 200", await AnswerAsync(served[i]), StringComparison.Ordinal);
        }

        for (int i = 0; i < 2 * Connections; i++)
            Assert.True(await IsRefusedAsync(server));

        await server.Process.WaitForLineAsync($"\"connections\":{Connections},\"file-limit\":{Files}", Token);
        // Those who are there do not feel it.
        await served[0].WriteAsync(Question, Token);
        Assert.StartsWith("HTTP/1.1 200", await AnswerAsync(served[0]), StringComparison.Ordinal);

        // One leaves, and another one is served as soon as the server has noticed.
        await served[0].DisposeAsync();
        await server.Process.WaitUntilAsync("a free place", async () => !await IsRefusedAsync(server), Token);

        served.ForEach(static s => s.Dispose());
        await server.Process.WaitUntilAsync("the count of refusals", async () => await RefusalsAsync(server) >= 2 * Connections, Token);
        Assert.Single(server.Process.Lines, static l => l.Contains("ulimit -n", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Member_without_file_descriptors_for_clients_exits_with_an_error()
    {
        await using var server = ServerProcess.Create(ServerProgram.Ours);
        server.FilesMax = 300;
        await server.LaunchAsync();

        CommandResult ended = await server.Process.WaitForExitAsync(Token);

        Assert.Equal(1, ended.ExitCode);
        Assert.Contains("file descriptor limit of etcd process is too low; please set higher", ended.Stderr, StringComparison.Ordinal);
        Assert.False(Directory.Exists(server.DataFolder));
    }

    /// <summary>Whatever has taken them: the port is served again when there are some.</summary>
    [Fact]
    public async Task Member_retries_a_connection_after_running_out_of_file_descriptors()
    {
        await using ServerProcess server = await ServerProcess.StartAsync(ServerProgram.Ours, [], Token);
        await LimitAsync(server, $"{FirstFree(server.Process.Id)}:");
        await using NetworkStream client = await AskAsync(server);
        await server.Process.WaitForLineAsync("failed to accept connections; retrying", Token);

        await LimitAsync(server, "1000:");

        Assert.StartsWith("HTTP/1.1 200", await AnswerAsync(client), StringComparison.Ordinal);
    }

    private static async Task<int> RefusalsAsync(ServerProcess server)
    {
        const string Series = "etcd_server_refusals_total{reason=\"connections\"} ";
        using var http = new HttpClient();
        try
        {
            string[] page = (await http.GetStringAsync(new Uri(server.ClientUrl + "/metrics"), Token)).Split('\n');
            return int.Parse(page.Single(static line => line.StartsWith(Series, StringComparison.Ordinal))[Series.Length..], CultureInfo.InvariantCulture);
        }
        catch (HttpRequestException)
        {
            return 0;
        }
    }

    // The number that the next file would get. With it as the limit there is no next one.
    private static int FirstFree(int process)
    {
        HashSet<string?> open = [.. Directory.EnumerateFileSystemEntries($"/proc/{process}/fd").Select(Path.GetFileName)];
        return Enumerable.Range(0, int.MaxValue).First(number => !open.Contains($"{number}"));
    }

    private static async Task LimitAsync(ServerProcess server, string limit)
    {
        CommandResult changed = await CapturedProcess.RunAsync(
            "prlimit", ["--pid", $"{server.Process.Id}", $"--nofile={limit}"], cancellation: Token);
        Assert.True(changed.ExitCode == 0, changed.Stderr);
    }

    private static async Task<NetworkStream> AskAsync(ServerProcess server)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(System.Net.IPEndPoint.Parse(server.Endpoint), Token);
        var client = new NetworkStream(socket, ownsSocket: true);
        await client.WriteAsync(Question, Token);
        return client;
    }

    private static async Task<bool> IsRefusedAsync(ServerProcess server)
    {
        try
        {
            await using NetworkStream client = await AskAsync(server);
            return (await AnswerAsync(client)).Length == 0;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            // It was closed while the question was on its way.
            return true;
        }
    }

    private static async Task<string> AnswerAsync(NetworkStream client)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Token);
        limit.CancelAfter(Patience);
        byte[] bytes = new byte[1024];
        return Encoding.ASCII.GetString(bytes, 0, await client.ReadAsync(bytes, limit.Token));
    }
}
