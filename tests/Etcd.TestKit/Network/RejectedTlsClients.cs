using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Etcd.TestKit.Processes;

namespace Etcd.TestKit.Network;

/// <summary>
/// Clients that a TLS port refuses, each for a different reason, and the cause that etcd's log gives. The port must require client certificates of
/// the authority, and present one for <see cref="Host"/>.
/// </summary>
internal sealed class RejectedTlsClients : IDisposable
{
    private const string Unverified = "tls: failed to verify certificate: x509: ";

    private readonly TestCa _other = new();
    private readonly Dictionary<string, (string Cause, Func<NetworkStream, Task> KnockAsync)> _knocks;

    /// <summary>Creates their certificates.</summary>
    /// <param name="authority">The authority that the port trusts.</param>
    public RejectedTlsClients(TestCa authority)
    {
        TestCertificate Issue(TestCa by, string[]? usages = null, int from = -24, int to = 24) => by.Issue("client", [Host], null, usages, from, to);
        _knocks = new()
        {
            ["plain HTTP"] = ("tls: first record does not look like a TLS handshake", s => s.WriteAsync("GET /version HTTP/1.1\r\nHost: x\r\n\r\n"u8.ToArray()).AsTask()),
            ["no certificate"] = ("tls: client didn't provide a certificate", s => SpeakAsync(s, null)),
            ["another authority"] = (Unverified + "certificate signed by unknown authority", s => SpeakAsync(s, Issue(_other))),
            ["expired"] = (Unverified + "certificate has expired or is not yet valid: current time T is after T", s => SpeakAsync(s, Issue(authority, to: -1))),
            ["not yet valid"] = (Unverified + "certificate has expired or is not yet valid: current time T is before T", s => SpeakAsync(s, Issue(authority, from: 1))),
            ["for servers only"] = (Unverified + "certificate specifies an incompatible key usage", s => SpeakAsync(s, Issue(authority, [TestCa.ServerUsage]))),
            ["another protocol"] = ("tls: client requested unsupported application protocols", s => SpeakAsync(s, Issue(authority), tls => tls.ApplicationProtocols = [new("x")])),
            ["no common cipher"] = ("tls: no cipher suite supported by both client and server", s => SpeakAsync(s, Issue(authority), ForRsa)),
            ["a distrustful client"] = ("remote error: tls: bad certificate", DistrustAsync),
            ["gone at once"] = ("EOF", _ => Task.CompletedTask),
        };
    }

    /// <summary>The host that the certificates are issued for.</summary>
    public static string Host => "127.0.0.1";

    /// <summary>The names of all clients.</summary>
    public static IEnumerable<string> Names =>
    [
        "plain HTTP", "no certificate", "another authority", "expired", "not yet valid", "for servers only", "another protocol", "no common cipher",
        "a distrustful client", "gone at once",
    ];

    /// <summary>Connects, and returns when the port has refused the client.</summary>
    /// <param name="name">One of <see cref="Names"/>.</param>
    /// <param name="port">The port.</param>
    /// <param name="cancellation">Ends the attempt.</param>
    /// <returns>The cause expected in the log, with T in place of times.</returns>
    public async Task<string> KnockAsync(string name, int port, CancellationToken cancellation)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Parse(Host), port, cancellation);
        await using var stream = new NetworkStream(socket);
        (string cause, Func<NetworkStream, Task> knock) = _knocks[name];
        try
        {
            await knock(stream);
            socket.Shutdown(SocketShutdown.Send);
            while (await stream.ReadAsync(new byte[4096], cancellation) > 0)
            {
                // Read until the server closes the connection.
            }
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            // Refused, as expected.
        }

        return cause;
    }

    public void Dispose() => _other.Dispose();

    private static async Task SpeakAsync(Stream stream, TestCertificate? shown, Action<SslClientAuthenticationOptions>? also = null)
    {
        var tls = new SslClientAuthenticationOptions
        {
            TargetHost = Host,
            RemoteCertificateValidationCallback = (_, theirs, _, _) => theirs is not null,
            ClientCertificateContext = shown is null ? null : SslStreamCertificateContext.Create(shown.Certificate, null, offline: true),
        };
        also?.Invoke(tls);
        await using var secure = new SslStream(stream, leaveInnerStreamOpen: true);
        await secure.AuthenticateAsClientAsync(tls);
        _ = await secure.ReadAsync(new byte[1]);
    }

    /// <summary>The test certificates use elliptic curves; this allows only RSA suites.</summary>
    private static void ForRsa(SslClientAuthenticationOptions tls)
    {
        tls.EnabledSslProtocols = SslProtocols.Tls12;
#pragma warning disable CA1416 // Tests with it do not run on Windows.
        tls.CipherSuitesPolicy = new CipherSuitesPolicy([TlsCipherSuite.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]);
#pragma warning restore CA1416
    }

    /// <summary>Sends a ClientHello, then an alert that rejects the server's certificate. .NET's own clients only close the connection.</summary>
    private static async Task DistrustAsync(NetworkStream stream)
    {
        await using var hello = new Hello();
        try
        {
            await SpeakAsync(hello, null, tls => tls.EnabledSslProtocols = SslProtocols.Tls12);
        }
        catch (IOException)
        {
            // The in-memory stream returns no answer, so the handshake ends after the ClientHello.
        }

        await stream.WriteAsync(hello.ToArray());
        _ = await stream.ReadAsync(new byte[4096]);
        // A fatal alert (RFC 5246, section 7.2): bad_certificate.
        await stream.WriteAsync((byte[])[21, 3, 3, 0, 2, 2, 42]);
    }

    /// <summary>Records writes; reads return nothing.</summary>
    private sealed class Hello : MemoryStream
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => new(0);
    }
}
