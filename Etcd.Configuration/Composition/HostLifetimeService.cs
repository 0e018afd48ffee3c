using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.Configuration.Composition;

/// <summary>A hosted service that notifies the host's etcd providers when the host starts and stops.</summary>
internal sealed class HostLifetimeService(IServiceProvider services) : IHostedLifecycleService
{
    private IEnumerable<EtcdConfigurationProvider> Providers => HostConnection.ProvidersOf(services).OfType<EtcdConfigurationProvider>();

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        // In case the application has replaced the options services that would have done this during Build.
        services.GetService<HostConnection>()?.Validate(null);
        HostLogging.Connect(services);
        foreach (EtcdConfigurationProvider provider in Providers)
        {
            provider.Components.Rollouts?.OnHostStarting();
            provider.CheckMerges();
        }

        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // The host disposes of providers without waiting, so the process could exit and leave their reports behind until the leases expire.
    public async Task StoppedAsync(CancellationToken cancellationToken) =>
        await Task.WhenAll(Providers.Select(static provider => provider.Components.StopReportingAsync()))
            .WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
