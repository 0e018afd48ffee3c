using System.Diagnostics;
using Microsoft.Extensions.Hosting;

namespace Etcd.Configuration;

/// <summary>
/// Finds the host of a provider that was added only to the configuration, through the events that WebApplicationFactory and EF Core's tools use.
/// </summary>
internal sealed class HostObserver(string name, Action<object?> handle) : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>
{
    /// <summary><c>HostBuilder</c> raises this event before it creates any provider, so that builder needs <c>AddEtcdConfiguration</c>.</summary>
    public static IDisposable OnBuilding(Action<IHostBuilder> handle) => Subscribe("HostBuilding", handle);

    public static IDisposable OnBuilt(Action<IHost> handle) => Subscribe("HostBuilt", handle);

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

    private static IDisposable Subscribe<T>(string name, Action<T> handle) => DiagnosticListener.AllListeners.Subscribe(new HostObserver(name, payload =>
    {
        if (payload is T expected)
            handle(expected);
    }));
}
