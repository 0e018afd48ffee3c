namespace Etcd.TestKit.Processes;

/// <summary>
/// One member of etcd or of this project's server as a process, with free ports and a temporary data folder. It can be stopped, killed and restarted
/// on the same folder and ports; disposing it ends the process and deletes the folder. Wherever they listen, all members claim to be "default" at
/// http://localhost:2380 and to serve http://localhost:2379, so their ids are equal and answers can be compared directly.
/// </summary>
internal sealed class ServerProcess : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("etcd-member-");
    private readonly int _clientPort = FreePorts.Take();
    private readonly int _peerPort = FreePorts.Take();
    private readonly HttpClient _http;
    private CapturedProcess? _process;

    private ServerProcess(ServerProgram program, IReadOnlyList<string> flags, IReadOnlyDictionary<string, string> environment)
    {
        Program = program;
        Flags = flags;
        Environment = environment;
        _http = new HttpClient { BaseAddress = new Uri(ClientUrl), Timeout = TimeSpan.FromSeconds(5) };
    }

    public ServerProgram Program { get; }

    /// <summary>Further flags. Those for addresses and the data folder take precedence.</summary>
    public IReadOnlyList<string> Flags { get; set; }

    /// <summary>Variables to set in addition to this process's environment.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; set; }

    /// <summary>The limit of open files; null for this process's limit.</summary>
    public int? FilesMax { get; set; }

    /// <summary>A folder with the lifetime of this object; it contains the data folder.</summary>
    public string Folder => _folder.FullName;

    public string DataFolder => Path.Combine(_folder.FullName, "data");

    /// <summary>Host and port for clients.</summary>
    public string Endpoint => $"127.0.0.1:{_clientPort}";

    /// <summary>Host and port for peers.</summary>
    public string PeerEndpoint => $"127.0.0.1:{_peerPort}";

    /// <summary>The URL for clients.</summary>
    public string ClientUrl => "http://" + Endpoint;

    /// <summary>The running process, or the last one.</summary>
    public CapturedProcess Process => _process ?? throw new InvalidOperationException("it was not started");

    /// <summary>Prepares a member without starting it.</summary>
    /// <param name="program">The program to run.</param>
    /// <param name="flags">Further flags, under their 3.7 names, besides those for ports and data.</param>
    public static ServerProcess Create(ServerProgram program, params IReadOnlyList<string> flags) =>
        new(program, flags, new Dictionary<string, string>());

    /// <summary>Starts a member without fsync, and waits until it is healthy.</summary>
    public static async Task<ServerProcess> StartAsync(ServerProgram program, IReadOnlyList<string> flags, CancellationToken cancellation)
    {
        ServerProcess server = Create(program, ["--unsafe-no-fsync", .. flags]);
        try
        {
            await server.StartAsync(cancellation);
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts the process on its folder and waits until it reports that it is healthy and knows the cluster version.</summary>
    public async Task StartAsync(CancellationToken cancellation)
    {
        await LaunchAsync();
        await Process.WaitUntilAsync("health", () => IsHealthyAsync(cancellation), cancellation);
    }

    /// <summary>Starts the process on its folder and waits until a line of its output contains the text.</summary>
    public async Task StartAsync(string awaitedLine, CancellationToken cancellation)
    {
        await LaunchAsync();
        await Process.WaitForLineAsync(awaitedLine, cancellation);
    }

    /// <summary>Starts the process on its folder, without waiting.</summary>
    public async Task LaunchAsync()
    {
        if (_process is not null)
            await _process.DisposeAsync();

        string[] command = FilesMax is { } files ? ["sh", "-c", $"ulimit -n {files} && exec \"$0\" \"$@\"", Program.Executable] : [Program.Executable];
        _process = CapturedProcess.Start(
            command[0], [.. command[1..], .. PlaceFlags(), .. Flags.Select(Program.Flag)], Environment, folder: _folder.FullName);
    }

    /// <summary>Kills the process, as in a crash, and waits for its end.</summary>
    public async Task KillAsync(CancellationToken cancellation)
    {
        Process.Send(Signal.Kill);
        await Process.WaitForExitAsync(cancellation);
    }

    /// <summary>Stops the process cleanly and waits for its end.</summary>
    public async Task<CommandResult> TerminateAsync(CancellationToken cancellation)
    {
        Process.Send(Signal.Terminate);
        return await Process.WaitForExitAsync(cancellation);
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
            await _process.DisposeAsync();

        _http.Dispose();
        _folder.Delete(recursive: true);
    }

    private string[] PlaceFlags() =>
    [
        "--data-dir", DataFolder,
        "--listen-client-urls", ClientUrl, "--advertise-client-urls", "http://localhost:2379",
        "--listen-peer-urls", "http://" + PeerEndpoint,
    ];

    private async ValueTask<bool> IsHealthyAsync(CancellationToken cancellation)
    {
        try
        {
            using HttpResponseMessage answer = await _http.GetAsync(new Uri("/health", UriKind.Relative), cancellation);
            // etcd may be healthy before it has a cluster version. Until then it refuses all calls, and its log has one entry less.
            return answer.IsSuccessStatusCode
                && await ClusterVersion.IsAgreedAsync(_http, _http.BaseAddress!, cancellation);
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException && !cancellation.IsCancellationRequested)
        {
            return false;
        }
    }
}
