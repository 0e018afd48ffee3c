using Etcd.Configuration.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Composition;

/// <summary>A hosted service that notifies the host's etcd providers when the host starts and stops.</summary>
internal sealed class HostLifetimeService(IServiceProvider services, IConfiguration configuration) : IHostedLifecycleService
{
    public Task StartingAsync(CancellationToken cancellationToken)
    {
        HostConnection.ConnectAll(services);
        foreach (EtcdConfigurationProvider provider in ProviderSearch.Find<EtcdConfigurationProvider>(configuration))
            provider.Host.OnStarting(configuration);
        if (!ProviderSearch.Find<IConfigurationProvider>(configuration).Any() && services.GetService<ILoggerFactory>() is { } logging)
            ConfigurationLog.NoProvider(logging.CreateLogger(EtcdConfigurationTelemetry.LogCategory));
        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // The host disposes of providers without waiting, so the process could exit and leave their reports behind until the leases expire.
    public async Task StoppedAsync(CancellationToken cancellationToken) =>
        await Task.WhenAll(ProviderSearch.Find<EtcdConfigurationProvider>(configuration).Select(static provider => provider.Host.OnStoppedAsync()))
            .WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
