using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Etcd.TestKit.Processes;

namespace Etcd.TestKit.Network;

/// <summary>
/// Peers with a defect each, on loopback ports, and the cause that etcd's log gives for it. The member under test must trust the authority.
/// </summary>
internal sealed class BrokenPeers : IAsyncDisposable
{
    private const string Unverified = "tls: failed to verify certificate: x509: ";

    private readonly TestCa _other = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly List<Task> _listening = [];
    private readonly ConcurrentBag<Task> _serving = [];
    private readonly Dictionary<string, (string Scheme, string Cause, Func<NetworkStream, Task>? ServeAsync)> _peers;

    /// <summary>Creates their certificates.</summary>
    /// <param name="authority">The authority that the member trusts.</param>
    public BrokenPeers(TestCa authority)
    {
        string[] here = ["127.0.0.1"];
        TestCertificate good = authority.Issue("member", here);
        _peers = new()
        {
            ["nobody"] = ("http", "dial tcp ADDRESS: connect: connection refused", null),
            ["another authority"] = ("https", Unverified + "certificate signed by unknown authority", Tls(_other.Issue("member", here))),
            ["expired"] = ("https", Unverified + "certificate has expired or is not yet valid: current time T is after T", Tls(authority.Issue("member", here, toHours: -1))),
            ["not yet valid"] = ("https", Unverified + "certificate has expired or is not yet valid: current time T is before T", Tls(authority.Issue("member", here, fromHours: 1))),
            ["for clients only"] = ("https", Unverified + "certificate specifies an incompatible key usage", Tls(authority.Issue("member", here, usages: [TestCa.ClientUsage]))),
            ["another address"] = ("https", Unverified + "certificate is valid for 10.9.8.7, not 127.0.0.1", Tls(authority.Issue("member", ["10.9.8.7"]))),
            ["a name only"] = ("https", Unverified + "cannot validate certificate for 127.0.0.1 because it doesn't contain any IP SANs", Tls(authority.Issue("member", null, ["member.test"]))),
            ["no common cipher"] = ("https", "remote error: tls: handshake failure", Tls(good, ForRsa)),
            ["HTTP for TLS"] = ("https", "tls: first record does not look like a TLS handshake", RefuseAsync("")),
            ["another cluster"] = ("http", "cluster ID mismatch", RefuseAsync("cluster ID mismatch\n")),
            ["another version"] = ("http", "incompatible version", RefuseAsync("incompatible version\n")),
            ["TLS for HTTP"] = ("http", "EOF", Tls(good)),
            ["a reset"] = ("http", "read tcp ADDRESS: read: connection reset by peer", ResetAsync),
            ["silence"] = ("http", "read tcp ADDRESS: i/o timeout", s => Task.Delay(Timeout.Infinite, _stopping.Token)),
            ["silence for TLS"] = ("https", "net/http: TLS handshake timeout", s => Task.Delay(Timeout.Infinite, _stopping.Token)),
        };
    }

    /// <summary>Peers whose defect shows at once.</summary>
    public static IEnumerable<string> Names =>
    [
        "nobody", "another authority", "expired", "not yet valid", "for clients only", "another address", "a name only", "no common cipher", "HTTP for TLS",
        "TLS for HTTP", "another cluster", "another version", "a reset",
    ];

    /// <summary>Peers that never answer: etcd waits for them for ten seconds and more.</summary>
    public static IEnumerable<string> Silent => ["silence", "silence for TLS"];

    /// <summary>Opens a port with a defective peer.</summary>
    /// <param name="name">One of <see cref="Names"/> or <see cref="Silent"/>.</param>
    /// <returns>Its URL, and the cause expected in the log, with T in place of times.</returns>
    public (string Url, string Cause) Open(string name)
    {
        (string scheme, string cause, Func<NetworkStream, Task>? serve) = _peers[name];
        int port = FreePorts.Take();
        if (serve is not null)
        {
            var listener = new TcpListener(IPAddress.Loopback, port);
            listener.Start();
            _listening.Add(ServeAsync(listener, serve));
        }

        return ($"{scheme}://127.0.0.1:{port}", cause.Replace("ADDRESS", $"127.0.0.1:{port}", StringComparison.Ordinal));
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        // Once the listeners have ended, no connection is added.
        await Task.WhenAll(_listening);
        await Task.WhenAll(_serving);
        _stopping.Dispose();
        _other.Dispose();
    }

    private async Task ServeAsync(TcpListener listener, Func<NetworkStream, Task> serve)
    {
        using (listener)
        {
            try
            {
                while (true)
                {
                    Socket socket = await listener.AcceptSocketAsync(_stopping.Token);
                    _serving.Add(ServeAsync(socket, serve));
                }
            }
            catch (OperationCanceledException)
            {
                // The test is over.
            }
        }
    }

    private static async Task ServeAsync(Socket socket, Func<NetworkStream, Task> serve)
    {
        await using var stream = new NetworkStream(socket, ownsSocket: true);
        try
        {
            await serve(stream);
        }
        catch (Exception e) when (e is IOException or AuthenticationException or OperationCanceledException or SocketException)
        {
            // The member has disconnected, as expected.
        }
    }

    private Func<NetworkStream, Task> Tls(TestCertificate shown, Action<SslServerAuthenticationOptions>? also = null) => async stream =>
    {
        var tls = new SslServerAuthenticationOptions { ServerCertificateContext = SslStreamCertificateContext.Create(shown.Certificate, null, offline: true) };
        also?.Invoke(tls);
        await using var secure = new SslStream(stream);
        await secure.AuthenticateAsServerAsync(tls, _stopping.Token);
        _ = await secure.ReadAsync(new byte[1], _stopping.Token);
    };

    /// <summary>The test certificates use elliptic curves; this allows only RSA suites.</summary>
    private static void ForRsa(SslServerAuthenticationOptions tls)
    {
        tls.EnabledSslProtocols = SslProtocols.Tls12;
#pragma warning disable CA1416 // Tests with it do not run on Windows.
        tls.CipherSuitesPolicy = new CipherSuitesPolicy([TlsCipherSuite.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]);
#pragma warning restore CA1416
    }

    /// <summary>A member that refuses the request with a reason.</summary>
    private Func<NetworkStream, Task> RefuseAsync(string reason) => async stream =>
    {
        _ = await stream.ReadAsync(new byte[4096], _stopping.Token);
        string answer = $"HTTP/1.1 412 Precondition Failed\r\nX-Server-Version: 3.5.0\r\nX-Etcd-Cluster-Id: 1f\r\nContent-Length: {reason.Length}\r\nConnection: close\r\n\r\n{reason}";
        await stream.WriteAsync(Encoding.ASCII.GetBytes(answer), _stopping.Token);
    };

    private async Task ResetAsync(NetworkStream stream)
    {
        _ = await stream.ReadAsync(new byte[1], _stopping.Token);
        // Close the socket directly: disposing the stream would shut the connection down in an orderly way first.
        stream.Socket.LingerState = new LingerOption(true, 0);
        stream.Socket.Dispose();
    }
}
