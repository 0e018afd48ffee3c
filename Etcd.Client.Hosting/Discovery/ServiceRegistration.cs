using System.Security.Cryptography;
using Etcd.Protocol.Testing;
using Microsoft.Extensions.Configuration;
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
    private readonly TimeProvider _time = services.DeadlineClock;
    private readonly ILogger _logger = services.GetRequiredService<ILoggerFactory>().CreateLogger("Etcd.Client.Hosting");
    private readonly TaskCompletionSource<EtcdServiceEndpoint[]> _addresses = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly EtcdServiceRegistrationOptions _options =
        services.GetRequiredService<IOptionsMonitor<EtcdServiceRegistrationOptions>>().Get(name);

    // Every attempt uses the same keys, so that it replaces those of a lease that has yet to expire.
    private readonly string _instance = $"{Environment.MachineName}-{RandomNumberGenerator.GetHexString(8, lowercase: true)}-";
    private InstanceHealth? _health;

    // Only the first failure after a success is a warning.
    private LogLevel _level = LogLevel.Warning;

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        _health = _options.HealthChecks is null ? null : new InstanceHealth(_options, services);
        return Task.CompletedTask;
    }

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        _addresses.TrySetResult(FindEndpoints());
        return Task.CompletedTask;
    }

    public Task StoppingAsync(CancellationToken cancellationToken) => StopAsync(cancellationToken);

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            EtcdServiceEndpoint[] addresses = await _addresses.Task.WaitAsync(stoppingToken).ConfigureAwait(false);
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

    private EtcdServiceEndpoint[] FindEndpoints()
    {
        IConfiguration? configuration = services.GetService<IConfiguration>();
        EtcdServiceEndpoint[] named = [.. _options.NamedAddresses.Select(static pair => EndpointNames.With(pair.Value, pair.Key))];
        IEnumerable<EtcdServiceEndpoint> usual = _options.Addresses.Count > 0
            ? _options.Addresses.Select(static address => new EtcdServiceEndpoint(address))
            : ServerAddresses.Find(services, _options.Host)
                .Where(url => named.All(n => n.Address.TrimEnd('/') != url))
                .Select(url => EndpointNames.With(url, EndpointNames.InKestrel(configuration, url)));
        return [.. usual.DistinctBy(static endpoint => endpoint.Address), .. named];
    }

    private async Task StayRegisteredAsync(EtcdServiceEndpoint[] addresses, CancellationToken stopping)
    {
        KeyValuePair<EtcdKey, EtcdServiceEndpoint?>[] endpoints =
            [.. addresses.Select((address, i) => new KeyValuePair<EtcdKey, EtcdServiceEndpoint?>($"{_instance}{i}", address))];
        var service = new EtcdEndpointManager(_client, WorkNames.Unquote(_options.Prefix + name.ToLowerInvariant()));
        while (true)
        {
            if (_health is not null)
                await _health.UntilHealthyAsync(reason => Report(service, reason), stopping).ConfigureAwait(false);
            try
            {
                EtcdSession session = await _client.Leases.CreateSessionAsync(_options.TimeToLive, stopping).ConfigureAwait(false);
                try
                {
                    Report(service, await HoldAsync(service, endpoints, session, stopping).ConfigureAwait(false));
                }
                finally
                {
                    await session.DisposeAsync().AsTask().WaitAsync(RevokeTimeout, _time, CancellationToken.None)
                        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            }
            catch (EtcdException e)
            {
                Report(service, e.Message);
                await Task.Delay(RetryDelay, _time, stopping).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Keeps the keys registered while the session lasts and the instance is healthy. Returns the reason why the registration
    /// ended.
    /// </summary>
    private async Task<string> HoldAsync(
        EtcdEndpointManager service, KeyValuePair<EtcdKey, EtcdServiceEndpoint?>[] endpoints, EtcdSession session, CancellationToken stopping)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stopping, session.LostToken);
        Task writing = KeepWritingAsync(service, endpoints, session.LeaseId, ended.Token);
        Task<string>? unhealthy = _health?.UntilUnhealthyAsync(ended.Token);
        await Task.WhenAny(writing, unhealthy ?? writing).ConfigureAwait(false);
        await ended.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(writing, unhealthy ?? writing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        stopping.ThrowIfCancellationRequested();
        if (writing.IsFaulted)
            await writing.ConfigureAwait(false);
        return unhealthy is { IsCompletedSuccessfully: true } ? await unhealthy.ConfigureAwait(false) : "The lease was lost.";
    }

    private async Task KeepWritingAsync(
        EtcdEndpointManager service, KeyValuePair<EtcdKey, EtcdServiceEndpoint?>[] endpoints, EtcdLeaseId lease, CancellationToken ended)
    {
        while (true)
        {
            long revision = await service.UpdateAsync(endpoints, lease, ended).ConfigureAwait(false);
            HostingLog.Registered(_logger, service.Target, [.. endpoints.Select(static endpoint => endpoint.Value!.Address)]);
            _level = LogLevel.Warning;
            Report(service, await UntilChangedAsync(service, revision, ended).ConfigureAwait(false));
            // The delay prevents a busy loop with a client that keeps deleting the keys.
            await Task.Delay(RetryDelay, _time, ended).ConfigureAwait(false);
        }
    }

    private async Task<string> UntilChangedAsync(EtcdEndpointManager service, long revision, CancellationToken ended)
    {
        try
        {
            await foreach (EtcdWatchBatch batch in _client.Watch.WatchAsync(
                EtcdRange.Prefix(service.Target.Append("/" + _instance)),
                new EtcdWatchOptions { StartRevision = revision + 1 }, ended).ConfigureAwait(false))
            {
                if (batch.Events.Count != 0)
                    break;
            }
        }
        catch (EtcdAuthException e)
        {
            HostingLog.RegistrationNotWatched(_logger, service.Target, e.Message);
            await Task.Delay(Timeout.Infinite, ended).ConfigureAwait(false);
        }
        catch (EtcdException e)
        {
            // A compaction or a restore may hide a change. Ending the session would remove keys that are still there.
            return e.Message;
        }

        return "Its key was deleted or replaced.";
    }

    private void Report(EtcdEndpointManager service, string reason)
    {
        HostingLog.NotRegistered(_logger, _level, service.Target, reason);
        _level = LogLevel.Debug;
    }
}
