using Etcd.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.Tests;

/// <summary>A started host that has nothing but a registered source.</summary>
internal sealed class RegisteredSource : IAsyncDisposable
{
    private readonly IHost _host;

    public RegisteredSource(Action<EtcdConfigurationSource> configure)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.AddEtcdSource(source =>
        {
            configure(source);
            builder.Services.AddSingleton(source.TimeProvider);
        });
        builder.Services.AddSingleton<IHostLifetime, NoSignals>();
        (Root, _host) = (builder.Configuration, builder.Build());
        _host.Start();
    }

    public IConfigurationRoot Root { get; }

    public async ValueTask DisposeAsync()
    {
        foreach (EtcdConfigurationProvider provider in Root.GetEtcdProviders())
            await provider.DisposeAsync();

        // The configuration cannot be disposed of while a test's listener is blocked.
        if (Root.GetEtcdProviders().All(static provider => provider.Status.State != EtcdConfigurationState.Blocked))
            _host.Dispose();
    }

    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}

internal static class RegisteredSourceExtensions
{
    /// <summary>The host's registration, with the defaults of a plain source, and without a health check or telemetry.</summary>
    public static void AddEtcdSource(this IHostApplicationBuilder builder, Action<EtcdConfigurationSource> configure) => builder.AddEtcdConfiguration(
        "source",
        static settings => settings.DisableHealthChecks = settings.DisableMetrics = settings.DisableTracing = settings.DisableReload = true,
        source =>
        {
            source.Selections = [];
            configure(source);
        });
}
