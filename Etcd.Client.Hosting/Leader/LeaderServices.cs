using Microsoft.Extensions.Hosting;

namespace Etcd.Client.Hosting;

/// <summary>Creates a service for the leader from a scope.</summary>
/// <param name="Name">The name for log messages.</param>
/// <param name="Create">Creates it.</param>
internal sealed record LeaderServiceFactory(string Name, Func<IServiceProvider, ILeaderWork> Create);

/// <summary>A service that runs while this instance leads. Its methods run user code, which may throw, block or never return.</summary>
internal interface ILeaderWork
{
    /// <summary>Starts the service.</summary>
    /// <param name="leadership">The leadership.</param>
    /// <param name="stopping">Fires when the service must stop.</param>
    Task StartAsync(EtcdLeadership leadership, CancellationToken stopping);

    /// <summary>Completes when the service has finished or failed; null if that cannot be observed. Valid once the service has started.</summary>
    Task? Completion { get; }

    /// <summary>Asks the service to stop, after the token passed to <see cref="StartAsync"/> has fired. It may return before <see cref="Completion"/>.</summary>
    /// <param name="limit">Fires when the service should have stopped.</param>
    Task StopAsync(CancellationToken limit);
}

/// <summary>Runs a .NET hosted service.</summary>
internal sealed class HostedLeaderService(IHostedService service) : ILeaderWork
{
    public Task? Completion => (service as BackgroundService)?.ExecuteTask;

    public Task StartAsync(EtcdLeadership leadership, CancellationToken stopping) => service.StartAsync(stopping);

    public Task StopAsync(CancellationToken limit) => service.StopAsync(limit);
}

/// <summary>Runs a service that consists of a single task.</summary>
internal sealed class RunningLeaderService(ILeaderService service) : ILeaderWork
{
    public Task? Completion { get; private set; }

    public Task StartAsync(EtcdLeadership leadership, CancellationToken stopping)
    {
        // Do not pass the token to Task.Run: the service must start, and see the token, even if the token has already fired.
        Completion = Task.Run(() => service.RunAsync(leadership, stopping), CancellationToken.None);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken limit) => Task.CompletedTask;
}
