using Microsoft.Extensions.Hosting;

namespace Etcd.Client.Hosting;

/// <summary>Creates a service for the leader from a scope.</summary>
/// <param name="Type">The service's type.</param>
/// <param name="Create">Creates it.</param>
/// <param name="Phase">When it starts.</param>
internal sealed record LeaderServiceFactory(Type Type, Func<IServiceProvider, ILeaderWork> Create, LeaderPhase Phase = LeaderPhase.Start);

/// <summary>The phases of a host's start. Each ends for all services before the next begins.</summary>
internal enum LeaderPhase
{
    Starting,
    Start,
    Started,
}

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

    /// <summary>
    /// Called before <see cref="StopAsync"/>. It does not delay the stop of other services, which must stop while the lease lasts.
    /// </summary>
    Task StoppingAsync(CancellationToken limit) => Task.CompletedTask;

    /// <summary>Called once all services have stopped.</summary>
    Task StoppedAsync(CancellationToken limit) => Task.CompletedTask;
}

/// <summary>Runs a .NET hosted service.</summary>
internal sealed class HostedLeaderService(IHostedService service) : ILeaderWork
{
    public Task? Completion => (service as BackgroundService)?.ExecuteTask;

    public Task StartAsync(EtcdLeadership leadership, CancellationToken stopping) => service.StartAsync(stopping);

    public Task StoppingAsync(CancellationToken limit) => (service as IHostedLifecycleService)?.StoppingAsync(limit) ?? Task.CompletedTask;

    public Task StopAsync(CancellationToken limit) => service.StopAsync(limit);

    /// <summary>The steps of an <see cref="IHostedLifecycleService"/> in the phases before and after the start.</summary>
    public ILeaderWork StepsIn(LeaderPhase phase) => new LifecycleSteps((IHostedLifecycleService)service, phase);

    // StoppedAsync must get to clean up whatever StartingAsync has set up, even if the term ends before StartAsync is called.
    private sealed class LifecycleSteps(IHostedLifecycleService service, LeaderPhase phase) : ILeaderWork
    {
        public Task? Completion => null;

        public Task StartAsync(EtcdLeadership leadership, CancellationToken stopping) =>
            phase == LeaderPhase.Starting ? service.StartingAsync(stopping) : service.StartedAsync(stopping);

        public Task StopAsync(CancellationToken limit) => Task.CompletedTask;

        public Task StoppedAsync(CancellationToken limit) => phase == LeaderPhase.Starting ? service.StoppedAsync(limit) : Task.CompletedTask;
    }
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
