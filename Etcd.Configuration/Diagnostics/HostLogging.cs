using Etcd.Configuration.Validation;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Diagnostics;

/// <summary>
/// Connects providers to their host's logging and lifetime, even if the application registers nothing for them. Otherwise it would never learn that its
/// settings have stopped following etcd.
/// </summary>
internal static class HostLogging
{
    // One for the process. It holds no provider and no host.
    private static readonly Lazy<IDisposable> Subscription = new(static () => HostObserver.OnBuilt(static host => Connect(host.Services)));

    public static void ObserveHosts() => _ = Subscription.Value;

    /// <summary>Has no effect on a provider that is already connected.</summary>
    public static void Connect(IConfiguration configuration, ILoggerFactory logging, IHostApplicationLifetime? lifetime)
    {
        foreach (EtcdConfigurationProvider provider in configuration.GetEtcdProviders())
        {
            provider.UseLogging(logging);
            provider.OnHostBuilt(configuration, lifetime);
        }

        foreach (UnconnectedProvider provider in UnconnectedProvider.In(configuration))
            provider.Warn(logging);
    }

    // Before the host starts, since missing settings may make its startup fail.
    public static void Connect(IServiceProvider services)
    {
        if (services.GetService<IConfiguration>() is not { } configuration || services.GetService<ILoggerFactory>() is not { } logging)
            return;

        Connect(configuration, logging, services.GetService<IHostApplicationLifetime>());
        if (configuration.GetEtcdProviders().Any(static provider => provider.NeedsHealth)
            && services.GetService<IServiceProviderIsService>()?.IsService(typeof(OptionsValidation)) == false)
        {
            ConfigurationLog.OptionsNotTracked(logging.CreateLogger(EtcdConfigurationTelemetry.LogCategory));
        }
    }
}
