using Etcd.TestKit.Processes;

namespace Etcd.ClusterKit;

/// <summary>
/// A member of the real etcd behind its grpc-proxy, for a class of tests with <c>[Needs("etcd")]</c>.
/// </summary>
public sealed class RealProxy : IAsyncLifetime
{
    internal const string Started = "started gRPC proxy";

    private readonly ServerProcess? _server = RealEtcd.IsPresent
        ? ServerProcess.Create(ServerProgram.Real, "--unsafe-no-fsync", "--watch-progress-notify-interval=100ms")
        : null;

    private CapturedProcess? _proxy;

    /// <summary>The proxy's address.</summary>
    public string Address { get; } = $"http://127.0.0.1:{FreePorts.Take()}";

    /// <summary>The member's address.</summary>
    public string Member => _server!.ClientUrl;

    public async ValueTask InitializeAsync()
    {
        if (_server is null)
            return;
        await _server.StartAsync(CancellationToken.None);
        await StartAsync();
    }

    /// <summary>Ends the proxy and starts it again at the same address.</summary>
    public async Task RestartAsync()
    {
        await _proxy!.DisposeAsync();
        await StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (_proxy is not null)
            await _proxy.DisposeAsync();
        if (_server is not null)
            await _server.DisposeAsync();
    }

    /// <summary>Starts a proxy in front of any members. It logs <see cref="Started"/> once it listens.</summary>
    internal static CapturedProcess Launch(string address, string endpoints, string folder)
    {
        string place = new Uri(address).Authority;
        // The proxy connects to the address that it advertises, which by default is a fixed port.
        string[] arguments = ["grpc-proxy", "start", "--endpoints", endpoints, "--listen-addr", place, "--advertise-client-url", place];
        return CapturedProcess.Start(RealEtcd.Server, arguments, folder: folder);
    }

    private async Task StartAsync()
    {
        _proxy = Launch(Address, _server!.Endpoint, _server.Folder);
        await _proxy.WaitForLineAsync(Started, CancellationToken.None);
    }
}
