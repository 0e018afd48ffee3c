using System.Net.Sockets;
using System.Text;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Member;

/// <summary>The socket on which systemd hears from a service of Type=notify.</summary>
internal sealed class NotifySocket : IDisposable
{
    /// <summary>The variable that names it to the service.</summary>
    public const string Variable = "NOTIFY_SOCKET";

    private readonly Socket _socket;

    /// <summary>Listens.</summary>
    /// <param name="path">The socket's file, which is created.</param>
    public NotifySocket(string path)
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows has no unix datagram sockets.");
        _socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        _socket.Bind(new UnixDomainSocketEndPoint(path));
        Environment = new Dictionary<string, string> { [Variable] = path };
    }

    /// <summary>The service's environment.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; }

    /// <summary>Waits for the next state that the service reports.</summary>
    /// <exception cref="TimeoutException">It ended without one, or took too long; the message has its output.</exception>
    public async Task<string> ReceiveAsync(CapturedProcess service, CancellationToken cancellation)
    {
        await service.WaitUntilAsync("a message to systemd", () => new(_socket.Poll(0, SelectMode.SelectRead)), cancellation);
        byte[] state = new byte[256];
        return Encoding.ASCII.GetString(state, 0, _socket.Receive(state)).TrimEnd('\n');
    }

    public void Dispose() => _socket.Dispose();
}
