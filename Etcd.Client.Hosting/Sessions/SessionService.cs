using System.Diagnostics.Metrics;
using Etcd.Protocol.Hosting;
using Etcd.Protocol.Testing;
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Etcd.Client.Hosting;

/// <summary>
/// The base class of the hosted services for elections, schedules and partition groups. Once the application has started, it
/// participates under a session, and continues with a new session whenever that one ends. Work is told to stop before its lease
/// can expire, and its keys are removed only after it has stopped or is lost.
/// </summary>
internal abstract partial class SessionService : BackgroundService
{
    private const int ConcurrentRemovalsMax = 32;

    // Half of the 30 s after which Kubernetes' default probes restart a container.
    private static readonly TimeSpan DefaultStartupWait = TimeSpan.FromSeconds(15);

    private readonly ISessionOptions _options;
    private readonly SharedLease.Pool _leases;
    private readonly IHostApplicationLifetime? _lifetime;

    /// <param name="title">The service's name in log messages.</param>
    /// <param name="options">The validated options.</param>
    /// <param name="services">The application's services.</param>
    protected SessionService(string title, ISessionOptions options, IServiceProvider services)
    {
        (Title, _options, _service) = (title, options, ServiceNames.Of(services));
        _leases = services.GetRequiredService<SharedLease.Pool>();
        _lifetime = services.GetService<IHostApplicationLifetime>();
        _observer = services.GetService<IWorkObserver>();
        Client = options.ClientKey is { } key ? services.GetRequiredKeyedService<IEtcdClient>(key) : services.GetRequiredService<IEtcdClient>();
        Scopes = services.GetRequiredService<IServiceScopeFactory>();
        Time = services.GetService<TimeProvider>() ?? TimeProvider.System;
        Log = services.GetRequiredService<ILoggerFactory>().CreateLogger("Etcd.Client.Hosting");
        _created = Time.ForDeadlines.GetTimestamp();
        CountRunning(0);
    }

    public TimeProvider Time { get; }

    public ILogger Log { get; }

    public bool IsShuttingDown => HostStopping.IsCancellationRequested || _lifetime is { ApplicationStopping.IsCancellationRequested: true };

    protected string Title { get; }

    protected Lock Gate { get; } = new();

    protected IEtcdClient Client { get; }

    protected IServiceScopeFactory Scopes { get; }

    protected Meter Meter { get; } = new(EtcdTelemetry.MeterName);

    /// <summary>Fires when the host stops this hosted service.</summary>
    protected CancellationToken HostStopping { get; private set; }

    /// <summary>Fires when <see cref="IsShuttingDown"/> becomes true.</summary>
    protected CancellationToken ShuttingDown { get; private set; }

    protected TimeSpan TickInterval => SharedLease.IntervalOf(_options.TimeToLive);

    private bool IsWaitingForStartup { get; set; } = true;

    public override Task StartAsync(CancellationToken cancellationToken) => _leases.Titles.GetOrAdd(Title, this) == this
        ? Time.Track(() => base.StartAsync(cancellationToken))
        : throw new InvalidOperationException($"Two names stand for {Title}. Write both the same way.");

    /// <summary>
    /// Checks the lease's remaining time. The lease's timer calls this, so it also runs while the service waits for a response.
    /// </summary>
    /// <returns>How soon it must be called again.</returns>
    public TimeSpan Tick(TimeSpan remaining, DateTimeOffset now)
    {
        TimeSpan left = remaining - _options.StopTimeout;
        if (left > TimeSpan.Zero)
            OnTick(now);
        else
            OnCutOff(remaining);
        return left > TimeSpan.Zero ? left + TimeSpan.FromMilliseconds(1) : TimeSpan.MaxValue;
    }

    public override void Dispose()
    {
        base.Dispose();
        Meter.Dispose();
    }

    protected sealed override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        HostStopping = stoppingToken;
        using var leaving = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, _lifetime?.ApplicationStopping ?? default);
        ShuttingDown = leaving.Token;
        await WaitForStartupAsync(leaving.Token).ConfigureAwait(false);
        IsWaitingForStartup = false;
        await SuperviseAsync(leaving.Token).ConfigureAwait(false);
    }

    protected virtual async Task SuperviseAsync(CancellationToken leaving)
    {
        while (!IsShuttingDown)
            await AttemptAsync(leaving).ConfigureAwait(false);
    }

    /// <summary>Participates under one session. Returns or throws only after its work has stopped or is lost.</summary>
    /// <returns>False to pause before the next attempt.</returns>
    protected abstract Task<bool> ParticipateAsync(EtcdSession session);

    /// <summary>Whether a key on the shared lease belongs to this service.</summary>
    protected abstract bool Owns(EtcdKey key, EtcdLeaseId lease);

    /// <summary>
    /// Called when the lease may expire within the stop timeout, so the work must stop. It is called repeatedly while that is the
    /// case, and must not block.
    /// </summary>
    protected abstract void OnCutOff(TimeSpan remaining);

    protected virtual void OnTick(DateTimeOffset now)
    {
    }

    /// <summary>
    /// Awaits a delay of the main loop. All of them go through here, so that a subclass knows when the loop is idle. Never throws.
    /// </summary>
    protected virtual async Task IdleAsync(Task wait) => await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    protected Task RetryDelayAsync(CancellationToken cancellation) => Task.Delay(_options.RetryDelay, Time, cancellation);

    /// <summary>Whether a slow startup may be waiting for this service, which must then join to avoid a deadlock. Never throws.</summary>
    protected abstract Task<bool> MayBlockStartupAsync(CancellationToken cancellation);

    /// <summary>Participates under one session, and waits for the retry delay if that fails. Never throws.</summary>
    protected async Task AttemptAsync(CancellationToken cancellation)
    {
        SharedLease lease = _leases.Join(this, Client, _options.TimeToLive);
        EtcdSession? session = null;
        bool succeeded = false;
        try
        {
            session = await lease.OpenAsync(cancellation).ConfigureAwait(false);
            succeeded = await ParticipateAsync(session).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            if (!IsShuttingDown)
                ReportFailure(e);
        }

        // Remove this service's keys before the next attempt. If that attempt reused them, a delete that is still in flight could take
        // them away from running work.
        if (session is { IsLost: false } && lease.HasOtherUsers && !await TryRemoveKeysAsync(lease, session).ConfigureAwait(false))
            await IdleAsync(RemoveKeysLaterAsync(lease, session).WaitAsync(cancellation)).ConfigureAwait(false);
        await lease.LeaveAsync(this).ConfigureAwait(false);
        if (!succeeded)
            await IdleAsync(RetryDelayAsync(cancellation)).ConfigureAwait(false);
    }

    // This continues after the service has stopped, because another service's job may keep the shared lease alive for a long time.
    private async Task RemoveKeysLaterAsync(SharedLease lease, EtcdSession session)
    {
        do
            await Task.Delay(TickInterval, Time, session.LostToken).ConfigureAwait(false);
        while (!await TryRemoveKeysAsync(lease, session).ConfigureAwait(false));
    }

    // The other users keep the lease alive, and with it any claim that is left behind.
    private async Task<bool> TryRemoveKeysAsync(SharedLease lease, EtcdSession session)
    {
        try
        {
            EtcdLeaseInfo? info = await Client.Leases.TimeToLiveAsync(session.LeaseId, keys: true, null, session.LostToken).ConfigureAwait(false);
            foreach (EtcdKey[] batch in (info?.Keys ?? []).Where(key => Owns(key, session.LeaseId)).Chunk(ConcurrentRemovalsMax))
                await Task.WhenAll(batch.Select(RemoveAsync)).ConfigureAwait(false);
            return true;
        }
        catch (Exception e)
        {
            if (e is EtcdException { Code: StatusCode.PermissionDenied } && !IsShuttingDown)
                lease.Abandon();
            return false;
        }

        async Task RemoveAsync(EtcdKey key)
        {
            if (await Client.Kv.GetAsync(key, null, session.LostToken).ConfigureAwait(false) is { } found && found.Lease == session.LeaseId)
                await Client.Kv.CommitAsync(WorkStep.Delete(found).Transaction, null, session.LostToken).ConfigureAwait(false);
        }
    }

    private async Task WaitForStartupAsync(CancellationToken leaving)
    {
        CancellationToken started = _lifetime?.ApplicationStarted ?? new(canceled: true);
        using var over = CancellationTokenSource.CreateLinkedTokenSource(leaving, started);
        TimeSpan wait = _options.StartupWait ?? DefaultStartupWait;
        for (bool isFirst = true; wait != TimeSpan.Zero; isFirst = false)
        {
            // Use the real clock: a test would advance a fake one only after the host has started.
            await IdleAsync(Task.Delay(isFirst ? wait : TimeSpan.FromSeconds(1), Time.ForDeadlines, over.Token)).ConfigureAwait(false);
            if (started.IsCancellationRequested || IsShuttingDown)
                return;
            if (_options.StartupWait is not null || await MayBlockStartupAsync(over.Token).ConfigureAwait(false))
            {
                WorkLog.JoinsDuringStartup(Log, Title);
                return;
            }

            if (isFirst)
                WorkLog.WaitsForStartup(Log, Title);
        }
    }
}
