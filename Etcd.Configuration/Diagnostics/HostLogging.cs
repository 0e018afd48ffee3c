using System.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Diagnostics;

/// <summary>
/// Connects providers to their host's logging, even if the application registers nothing for them. Otherwise it would never learn that its
/// settings have stopped following etcd. Hosts are found through the event that WebApplicationFactory uses.
/// </summary>
internal sealed class HostLogging : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>
{
    // One for the process. It holds no provider and no host.
    private static readonly Lazy<IDisposable> Subscription = new(static () => DiagnosticListener.AllListeners.Subscribe(new HostLogging()));

    public static void ObserveHosts() => _ = Subscription.Value;

    /// <summary>Has no effect on a provider that is already connected.</summary>
    public static void Connect(IConfiguration configuration, ILoggerFactory logging)
    {
        foreach (EtcdConfigurationProvider provider in configuration.GetEtcdProviders())
            provider.UseLogging(logging);
        foreach (UnconnectedProvider provider in UnconnectedProvider.In(configuration))
            provider.Warn(logging);
    }

    public void OnNext(DiagnosticListener value)
    {
        // The subscription ends with the listener, when the host is built.
        if (value.Name == "Microsoft.Extensions.Hosting")
            _ = value.Subscribe(this, static name => name == "HostBuilt");
    }

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value is { Key: "HostBuilt", Value: IHost { Services: var services } }
            && services.GetService<IConfiguration>() is { } configuration
            && services.GetService<ILoggerFactory>() is { } logging)
        {
            // Connect before the host starts, since missing settings may make its startup fail.
            Connect(configuration, logging);
        }
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
    }
}
