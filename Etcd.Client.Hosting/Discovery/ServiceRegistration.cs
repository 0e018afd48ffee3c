using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Etcd.Client.Hosting;

/// <summary>
/// Keeps this instance registered under a lease, from after the web server has started until before it stops. An etcd outage neither
/// delays nor fails the application's start.
/// </summary>
internal sealed class ServiceRegistration(string name, IServiceProvider services) : BackgroundService, IHostedLifecycleService
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    // Long enough for an election. Without a quorum, a longer wait would use up the application's time to shut down.
    private static readonly TimeSpan RevokeTimeout = TimeSpan.FromSeconds(2);

    private readonly IEtcdClient _client = services.GetRequiredService<IEtcdClient>();
    private readonly ILogger _logger = services.GetRequiredService<ILoggerFactory>().CreateLogger("Etcd.Client.Hosting");
    private readonly TaskCompletionSource<string[]> _addresses = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly EtcdServiceRegistrationOptions _options =
        services.GetRequiredService<IOptionsMonitor<EtcdServiceRegistrationOptions>>().Get(name);

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        _addresses.TrySetResult([.. (_options.Addresses.Count > 0 ? _options.Addresses : ServerAddresses.Find(services, _options.Host)).Distinct()]);
        return Task.CompletedTask;
    }

    public Task StoppingAsync(CancellationToken cancellationToken) => StopAsync(cancellationToken);

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            string[] addresses = await _addresses.Task.WaitAsync(stoppingToken).ConfigureAwait(false);
            // Not an error: the server of WebApplicationFactory has no address.
            if (addresses.Length == 0)
                HostingLog.NothingToRegister(_logger, name);
            else
                await StayRegisteredAsync(addresses, stoppingToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException && stoppingToken.IsCancellationRequested)
        {
            // The application is stopping.
        }
    }

    private async Task StayRegisteredAsync(string[] addresses, CancellationToken stopping)
    {
        var service = new EtcdEndpointManager(_client, _options.Prefix + name.ToLowerInvariant());
        // Every attempt uses the same keys, so that it replaces those of a lease that has yet to expire.
        string instance = $"{Environment.MachineName}-{RandomNumberGenerator.GetHexString(8, lowercase: true)}";
        KeyValuePair<EtcdKey, EtcdServiceEndpoint?>[] endpoints =
            [.. addresses.Select((address, i) => new KeyValuePair<EtcdKey, EtcdServiceEndpoint?>($"{instance}-{i}", new(address)))];
        LogLevel level = LogLevel.Warning;
        while (true)
        {
            try
            {
                EtcdSession session = await _client.Leases.CreateSessionAsync(_options.TimeToLive, stopping).ConfigureAwait(false);
                try
                {
                    await service.UpdateAsync(endpoints, session.LeaseId, stopping).ConfigureAwait(false);
                    HostingLog.Registered(_logger, service.Target, addresses);
                    level = LogLevel.Warning;
                    using var ended = CancellationTokenSource.CreateLinkedTokenSource(stopping, session.LostToken);
                    await Task.Delay(Timeout.Infinite, ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    stopping.ThrowIfCancellationRequested();
                    HostingLog.NotRegistered(_logger, level, service.Target, "The lease was lost.");
                }
                finally
                {
                    await session.DisposeAsync().AsTask().WaitAsync(RevokeTimeout, CancellationToken.None)
                        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            }
            catch (EtcdException e)
            {
                HostingLog.NotRegistered(_logger, level, service.Target, e.Message);
                level = LogLevel.Debug;
                await Task.Delay(RetryDelay, stopping).ConfigureAwait(false);
            }
        }
    }
}
