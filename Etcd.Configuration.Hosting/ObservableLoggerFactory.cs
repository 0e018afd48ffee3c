using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Rollouts;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Hosting;

/// <summary>
/// Decorates the logger factory of a host that takes part in rollouts. A provider would not do: Serilog's and NLog's factories ignore
/// providers, and the application may clear or filter them. The loggers are .NET's own, with the application's factory as one of their
/// providers. A logger of ours would be on the stack, where NLog would take it for the call site.
/// </summary>
/// <param name="inner">The application's factory.</param>
/// <param name="ownsInner">False if the container disposes of it directly.</param>
internal sealed class ObservableLoggerFactory(ILoggerFactory inner, bool ownsInner) : IObservableLoggerFactory, IAsyncDisposable
{
    private static readonly string[] Libraries = ["Serilog", "NLog"];
    // Adds a last step to the registrations of every host in the process, by the event that WebApplicationFactory uses too. It has no
    // state, so hosts may be built concurrently.
    private static readonly Lazy<IDisposable> Subscription = new(static () =>
        HostEvents.Subscribe<IHostBuilder>("HostBuilding", static builder => builder.ConfigureServices(static (_, services) => Decorate(services))));

    // Never disposed of: it holds no resource, and would then refuse to create loggers, which the application's factory may allow.
    private readonly LoggerFactory _loggers = new([new Provider(inner)]);

    /// <summary>Call it before a host's <c>Build</c>. The application may replace its factory until then.</summary>
    public static void DecorateOnBuild() => _ = Subscription.Value;

    public ILogger CreateLogger(string categoryName) => _loggers.CreateLogger(categoryName);

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    public void Observe(ILoggerProvider observer) => _loggers.AddProvider(observer);

    public IEnumerable<string> FindLibraries(IServiceProvider services)
    {
        // Resolving the providers would start them if the factory does not use them.
        object[] parts = IsFrom("Microsoft", inner) ? [.. services.GetServices<ILoggerProvider>()] : [inner];
        return Libraries.Where(library => parts.Any(part => IsFrom(library, part)));

        static bool IsFrom(string owner, object part) => part.GetType().Namespace?.Split('.')[0] == owner;
    }

    public void Dispose()
    {
        if (ownsInner)
            inner.Dispose();
    }

    public async ValueTask DisposeAsync()
    {
        if (ownsInner && inner is IAsyncDisposable disposable)
            await disposable.DisposeAsync().ConfigureAwait(false);
        else
            Dispose();
    }

    private static void Decorate(IServiceCollection registrations)
    {
        ServiceDescriptor? own = registrations.LastOrDefault(static r => r.ServiceType == typeof(ILoggerFactory) && !r.IsKeyedService);
        if (own is not { Lifetime: ServiceLifetime.Singleton } || !HostHealth.HasSignals(registrations))
            return;

        // The container disposes of what it creates, but not of instances, so the decorator is registered as the factory was.
        if (own.ImplementationType is { } type)
            registrations.TryAddSingleton(type);
        registrations[registrations.IndexOf(own)] = own.ImplementationInstance is ILoggerFactory instance
            ? ServiceDescriptor.Singleton<ILoggerFactory>(new ObservableLoggerFactory(instance, ownsInner: true))
            : ServiceDescriptor.Singleton<ILoggerFactory>(services => own.ImplementationFactory is { } create
                ? new ObservableLoggerFactory((ILoggerFactory)create(services), ownsInner: true)
                : new ObservableLoggerFactory((ILoggerFactory)services.GetRequiredService(own.ImplementationType!), ownsInner: false));
    }

    private sealed class Provider(ILoggerFactory factory) : ILoggerProvider
    {
        public ILogger CreateLogger(string categoryName) => factory.CreateLogger(categoryName);

        public void Dispose()
        {
        }
    }
}
