using System.Net.Sockets;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting;

/// <summary>
/// Reports progress to systemd if that started the program as a service of <c>Type=notify</c>, as etcd's own unit does: units that depend on the
/// member start once it serves clients. The host's lifetime would report ready as soon as the listeners are open, and would handle signals.
/// </summary>
internal static class SystemdNotify
{
    private static readonly SystemdNotifier Notifier = new();

    /// <summary>Sends a state. Never throws: a member that serves must not fail because systemd does not listen.</summary>
    public static void Notify(ServiceState state, ILogger log)
    {
        try
        {
            Notifier.Notify(state);
        }
        catch (SocketException e)
        {
            HostingLogMessages.NotifyFailed(log, e.Message);
        }
    }
}
