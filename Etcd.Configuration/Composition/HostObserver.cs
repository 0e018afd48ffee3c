using System.Diagnostics;
using Microsoft.Extensions.Hosting;

namespace Etcd.Configuration.Composition;

/// <summary>
/// Finds the host of a provider that was added only to the configuration, and not to the services. It uses the hosting
/// diagnostic events, as WebApplicationFactory and EF Core's tools do, and listens only while a provider is waiting for its
/// host.
/// </summary>
internal sealed class HostObserver(string name, Action<object?> handle) : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>
{
    private readonly Lock _gate = new();
    private readonly HashSet<Waiter> _waiters = [];
    private IDisposable? _subscription;

    /// <summary><c>HostBuilder</c> raises this event before it creates any provider, so that builder needs <c>AddEtcdConfiguration</c>.</summary>
    public static HostObserver Building { get; } =
        new("HostBuilding", static payload => (payload as IHostBuilder)?.ConfigureServices(static (_, services) => HostOptionsHook.Complete(services)));

    public static HostObserver Built { get; } = new("HostBuilt", static payload =>
    {
        if (payload is IHost host)
            HostConnection.ConnectAll(host.Services);
    });

    /// <summary>Listens until the result is disposed of, which may happen more than once.</summary>
    public IDisposable Await()
    {
        var waiter = new Waiter(this);
        lock (_gate)
        {
            _waiters.Add(waiter);
            _subscription ??= DiagnosticListener.AllListeners.Subscribe(this);
        }

        return waiter;
    }

    public void OnNext(DiagnosticListener value)
    {
        // The subscription ends with the listener, when the host is built.
        if (value.Name == "Microsoft.Extensions.Hosting")
            _ = value.Subscribe(this, raised => raised == name);
    }

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value.Key == name)
            handle(value.Value);
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
    }

    private sealed class Waiter(HostObserver observer) : IDisposable
    {
        public void Dispose()
        {
            lock (observer._gate)
            {
                if (observer._waiters.Remove(this) && observer._waiters.Count == 0)
                    Interlocked.Exchange(ref observer._subscription, null)?.Dispose();
            }
        }
    }
}
