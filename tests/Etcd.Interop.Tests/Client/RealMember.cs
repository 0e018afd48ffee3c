using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Client;

/// <summary>
/// One member of the real etcd for a class of tests with <c>[Needs("etcd")]</c>.
/// </summary>
public sealed class RealMember : IAsyncLifetime
{
    private readonly ServerProcess? _server = RealEtcd.IsPresent ? ServerProcess.Create(ServerProgram.Real, "--unsafe-no-fsync") : null;

    public string Address => _server!.ClientUrl;

    public ValueTask InitializeAsync() => _server is null ? ValueTask.CompletedTask : new(_server.StartAsync(CancellationToken.None));

    public ValueTask DisposeAsync() => _server?.DisposeAsync() ?? ValueTask.CompletedTask;
}
