using Etcd.Protocol.Etcdserverpb;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.TestKit.Processes.Clusters;

/// <summary>
/// One member of a <see cref="ServerCluster"/> as a process. It can be stopped, killed, paused, wiped and restarted at the same place. Calls to the
/// member are thread safe; control of its process is not.
/// </summary>
internal sealed class ClusterMember : IAsyncDisposable
{
    // The kernel takes up to a second to notice that a connection is dead; the channel's back-off must not add to that.
    private static readonly TimeSpan ReconnectFirst = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan ReconnectMax = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(2);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("etcd-cluster-");
    private CapturedProcess? _process;

    internal ClusterMember(ServerProgram program, MemberAddresses addresses, string initialCluster, IReadOnlyList<string> flags)
    {
        Program = program;
        Addresses = addresses;
        InitialCluster = initialCluster;
        Flags = flags;
        Channel = GrpcChannel.ForAddress(
            addresses.ClientUrl,
            new GrpcChannelOptions { InitialReconnectBackoff = ReconnectFirst, MaxReconnectBackoff = ReconnectMax });
    }

    public MemberAddresses Addresses { get; }

    /// <summary>The program to run from the next start on.</summary>
    public ServerProgram Program { get; set; }

    public string Name => Addresses.Name;

    /// <summary>--initial-cluster for a new member: name=URL, comma-separated.</summary>
    public string InitialCluster { get; set; }

    /// <summary>"new", or "existing" for a member that joins.</summary>
    public string InitialClusterState { get; set; } = "new";

    /// <summary>Further flags, under their 3.7 names, besides those for name and URLs.</summary>
    public IReadOnlyList<string> Flags { get; set; }

    /// <summary>A channel to it, usable whether it runs or not.</summary>
    public GrpcChannel Channel { get; }

    public string DataFolder => Path.Combine(_folder.FullName, "data");

    /// <summary>The running process, or the last one.</summary>
    public CapturedProcess Process => _process ?? throw new InvalidOperationException($"{Name} was not started");

    /// <summary>Whether its process runs and is not paused.</summary>
    public bool IsActive => _process is { HasExited: false } && !IsPaused;

    /// <summary>Whether it is paused.</summary>
    public bool IsPaused { get; private set; }

    /// <summary>Its member id; 0 until it first answered a status request.</summary>
    public ulong Id { get; private set; }

    /// <summary>Starts the process on its folder, without waiting.</summary>
    public async Task LaunchAsync()
    {
        if (_process is not null)
            await _process.DisposeAsync();

        IsPaused = false;
        string[] command = Addresses.Network is null ? [Program.Executable] : ["ip", "netns", "exec", Addresses.Network, Program.Executable];
        _process = CapturedProcess.Start(
            command[0], [.. command[1..], .. PlaceFlags(), .. Flags.Select(Program.Flag)], folder: _folder.FullName);
    }

    /// <summary>Starts the process on its folder and waits until the member knows a leader.</summary>
    public async Task StartAsync(CancellationToken cancellation)
    {
        await LaunchAsync();
        await WaitUntilReadyAsync(cancellation);
    }

    /// <summary>Waits until the member knows a leader.</summary>
    public Task WaitUntilReadyAsync(CancellationToken cancellation) =>
        Process.WaitUntilAsync($"a leader that {Name} knows", async () => await StatusAsync(cancellation) is { Leader: not 0 }, cancellation);

    /// <summary>Kills the process, as in a crash, and waits for its end.</summary>
    public async Task KillAsync(CancellationToken cancellation)
    {
        Process.Send(Signal.Kill);
        IsPaused = false;
        await Process.WaitForExitAsync(cancellation);
    }

    /// <summary>Stops the process cleanly and waits for its end.</summary>
    public async Task<CommandResult> TerminateAsync(CancellationToken cancellation)
    {
        Process.Send(Signal.Terminate);
        return await Process.WaitForExitAsync(cancellation);
    }

    /// <summary>Suspends the process; its sockets stay open.</summary>
    public void Pause()
    {
        Process.Send(Signal.Stop);
        IsPaused = true;
    }

    /// <summary>Resumes the process.</summary>
    public void Resume()
    {
        Process.Send(Signal.Continue);
        IsPaused = false;
    }

    /// <summary>Deletes its data. It must not be running.</summary>
    public void Wipe() => Directory.Delete(DataFolder, recursive: true);

    /// <summary>Its status, or null if it does not answer soon.</summary>
    public async Task<StatusResponse?> StatusAsync(CancellationToken cancellation)
    {
        try
        {
            StatusResponse status = await new Maintenance.MaintenanceClient(Channel).StatusAsync(
                new StatusRequest(), deadline: DateTime.UtcNow + StatusTimeout, cancellationToken: cancellation);
            Id = status.Header.MemberId;
            return status;
        }
        catch (RpcException) when (!cancellation.IsCancellationRequested)
        {
            return null;
        }
    }

    /// <summary>Its status, retried until it answers.</summary>
    public async Task<StatusResponse> AwaitStatusAsync(CancellationToken cancellation)
    {
        StatusResponse? status = null;
        await Process.WaitUntilAsync($"an answer of {Name}", async () => (status = await StatusAsync(cancellation)) is not null, cancellation);
        return status!;
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
            await _process.DisposeAsync();

        Channel.Dispose();
        _folder.Delete(recursive: true);
    }

    private string[] PlaceFlags() =>
    [
        "--name", Name, "--data-dir", DataFolder,
        "--listen-client-urls", Addresses.ClientUrl, "--advertise-client-urls", Addresses.ClientUrl,
        "--listen-peer-urls", Addresses.PeerUrl, "--initial-advertise-peer-urls", Addresses.PeerUrl,
        "--initial-cluster", InitialCluster, "--initial-cluster-token", "test", "--initial-cluster-state", InitialClusterState,
    ];
}
