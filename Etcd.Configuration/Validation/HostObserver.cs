using System.Diagnostics;
using Microsoft.Extensions.Hosting;

namespace Etcd.Configuration.Validation;

/// <summary>
/// Finds the host of a provider that was added only to the configuration, through the event that WebApplicationFactory and EF Core's tools use.
/// <c>HostBuilder</c> raises it before it creates any provider, so that builder needs <c>AddEtcdConfiguration</c>.
/// </summary>
internal sealed class HostObserver : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>
{
    public static IDisposable Start() => DiagnosticListener.AllListeners.Subscribe(new HostObserver());

    public void OnNext(DiagnosticListener value)
    {
        // The subscription ends with the listener, when the host is built.
        if (value.Name == "Microsoft.Extensions.Hosting")
            _ = value.Subscribe(this);
    }

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value is { Key: "HostBuilding", Value: IHostBuilder host })
            host.ConfigureServices((_, services) => OptionsValidation.AddIfNeeded(services));
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
    }
}
