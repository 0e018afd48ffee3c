using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Validation;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;

namespace Etcd.Configuration.Composition;

/// <summary>Connects one provider to its host's logging and lifetime, which do not exist yet when it is created.</summary>
internal sealed class HostConnection : IDisposable
{
    private readonly ProviderComponents _components;
    private readonly OtherSources _others;
    private readonly BufferingLoggerFactory _logging;
    private readonly IDisposable?[] _awaited;

    // Earlier providers of the same source, such as one that a ConfigureAppConfiguration callback has built to read a value. Null
    // once this provider has claimed the source.
    private HostConnection[]? _predecessors;

    public HostConnection(ProviderComponents components, OtherSources others, BufferingLoggerFactory logging, HostConnection? predecessor)
    {
        (_components, _others, _logging) = (components, others, logging);
        _predecessors = predecessor is null ? [] : [.. (predecessor._predecessors ?? []).Prepend(predecessor).Where(static p => !p.IsDisposed)];

        // Without the host's log, an application would never learn that its settings have stopped following etcd.
        _awaited = [NeedsOptions ? HostObserver.Building.Await() : null, NeedsOptions || components.Source.LoggerFactory is null ? HostObserver.Built.Await() : null];
    }

    /// <summary>Whether the provider needs the host's options even without validation.</summary>
    public bool NeedsOptions => _components.Backup is not null || _components.Reporter is not null;

    /// <summary>Whether the provider reports effects, but cannot tell which reads come from options binding.</summary>
    public bool LacksOptions { get; private set; }

    public ProviderComponents Components => _components;

    private bool IsDisposed => _components.Stopping.IsCancellationRequested;

    /// <summary>Has no effect on a provider that is already connected.</summary>
    public static void ConnectAll(IServiceProvider services)
    {
        if (services.GetService<IConfiguration>() is not { } configuration || services.GetService<ILoggerFactory>() is not { } logging)
            return;
        foreach (EtcdConfigurationProvider provider in ProviderSearch.Find<EtcdConfigurationProvider>(configuration))
            provider.Host.Connect(services, configuration, logging);
        foreach (UnconnectedProvider provider in ProviderSearch.Find<UnconnectedProvider>(configuration))
            provider.Warn(logging);
    }

    /// <summary>Whether a provider that the same source builds now takes this one's place in the application.</summary>
    public bool IsContinuedIn(IConfigurationBuilder builder) => _predecessors is not null && (IsDisposed || _others.Builder == builder);

    /// <summary>
    /// Makes this the only provider of its source that reports its status and saves the file. The earlier providers' settings are
    /// never validated.
    /// </summary>
    public void Claim()
    {
        foreach (HostConnection earlier in Interlocked.Exchange(ref _predecessors, null) ?? [])
        {
            earlier.Dispose();
            _ = earlier._components.RetireAsync();
        }
    }

    /// <summary>Called when the host starts, at which point its configuration has all its sources.</summary>
    public void OnStarting(IConfiguration whole)
    {
        _others.Complete(whole);
        _others.CheckMerges(_components.Port.State.Settings);
    }

    /// <summary>
    /// Stops reporting and interrupts blocked callbacks, because the host is about to dispose of the configuration without waiting
    /// for its providers.
    /// </summary>
    public Task OnStoppedAsync() => Task.WhenAll(_components.StopReportingAsync(), _components.Callbacks.InterruptAsync());

    public void Dispose() => Array.ForEach(_awaited, static awaited => awaited?.Dispose());

    private void Connect(IServiceProvider services, IConfiguration whole, ILoggerFactory logging)
    {
        Dispose();
        _logging.Use(logging);
        Claim();
        if (_components is not { Reads: { Phase: ReaderKind.Building } reads, Reporter: { } reporter })
            return;

        LacksOptions = _components.Rollouts is not null && services.GetService<IServiceProviderIsService>()?.IsService(typeof(HostValidation)) == false;
        if (LacksOptions)
            ConfigurationLog.OptionsNotTracked(logging.CreateLogger(EtcdConfigurationTelemetry.LogCategory));

        _others.Complete(whole);
        reads.Phase = ReaderKind.Starting;
        services.GetService<IHostApplicationLifetime>()?.ApplicationStarted.Register(() =>
        {
            reads.Phase = ReaderKind.Direct;
            reporter.Refresh();
        });

        // Another source may begin to override a key. The subscription ends with the configuration.
        _ = ChangeToken.OnChange(whole.GetReloadToken, reporter.Refresh);
        reporter.Refresh();
    }
}
