using Etcd.Configuration.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Composition;

/// <summary>
/// Gives providers their host's log, without which an application would never learn that its settings have stopped following etcd.
/// A plain provider has no service, so it waits for the diagnostic event that WebApplicationFactory and EF Core's tools use too.
/// </summary>
internal static class HostLogging
{
    private static readonly Lock Gate = new();
    private static readonly HashSet<IConfigurationProvider> Waiting = [];
    private static IDisposable? _subscription;

    public static void Await(IConfigurationProvider provider)
    {
        lock (Gate)
        {
            Waiting.Add(provider);
            _subscription ??= HostEvents.Subscribe<IHost>("HostBuilt", static host => Connect(host.Services));
        }
    }

    public static void StopAwaiting(IConfigurationProvider provider)
    {
        lock (Gate)
        {
            if (Waiting.Remove(provider) && Waiting.Count == 0)
                Interlocked.Exchange(ref _subscription, null)?.Dispose();
        }
    }

    /// <summary>Has no effect on a provider that is already connected.</summary>
    public static void Connect(IServiceProvider services)
    {
        if (services.GetService<ILoggerFactory>() is not { } logging)
            return;
        foreach (IConfigurationProvider provider in HostConnection.ProvidersOf(services))
        {
            StopAwaiting(provider);
            (provider as EtcdConfigurationProvider)?.Connect(logging, services.GetRequiredService<IConfiguration>());
            (provider as UnconnectedProvider)?.Warn(logging);
        }
    }
}
