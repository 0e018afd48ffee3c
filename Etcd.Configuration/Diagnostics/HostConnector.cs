using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Diagnostics;

/// <summary>Connects the providers to the host's logging and lifetime, which do not exist yet when they are created.</summary>
internal sealed class HostConnector(IConfiguration configuration, ILoggerFactory logging, IHostApplicationLifetime? lifetime = null) : IHostedLifecycleService
{
    public Task StartingAsync(CancellationToken cancellationToken)
    {
        HostLogging.Connect(configuration, logging, lifetime);
        foreach (EtcdConfigurationProvider provider in configuration.GetEtcdProviders())
            provider.OnHostStarting(configuration);
        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // The host disposes of providers without waiting, so the process could exit and leave their reports behind until the leases expire.
    public async Task StoppedAsync(CancellationToken cancellationToken) =>
        await Task.WhenAll(configuration.GetEtcdProviders().Select(provider => provider.OnHostStoppedAsync()))
            .WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
