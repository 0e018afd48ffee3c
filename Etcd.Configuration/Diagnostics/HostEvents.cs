using System.Diagnostics;

namespace Etcd.Configuration.Diagnostics;

/// <summary>The diagnostic events that every host of this process raises while it is built.</summary>
internal static class HostEvents
{
    public static IDisposable Subscribe<T>(string name, Action<T> handle)
    {
        var events = new Observer<KeyValuePair<string, object?>>(raised =>
        {
            if (raised.Key == name && raised.Value is T payload)
                handle(payload);
        });
        return DiagnosticListener.AllListeners.Subscribe(new Observer<DiagnosticListener>(listener =>
        {
            // The subscription ends with the listener, when the host is built.
            if (listener.Name == "Microsoft.Extensions.Hosting")
                _ = listener.Subscribe(events, raised => raised == name);
        }));
    }
}

internal sealed class Observer<T>(Action<T> onNext) : IObserver<T>
{
    public void OnNext(T value) => onNext(value);

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
    }
}
