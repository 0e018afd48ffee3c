using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Tls.Trust;

namespace Etcd.TestKit.Certificates;

/// <summary>A CA file, and what one side of a connection presents.</summary>
/// <param name="Trusted">The certificates of the other side's CA file.</param>
/// <param name="Chain">The leaf, and the certificates sent with it.</param>
/// <param name="Refusal">Part of the cause of its refusal; null if it must be accepted.</param>
internal sealed record CertificateShape(IssuedCertificate[] Trusted, IssuedCertificate[] Chain, string? Refusal = null)
{
    /// <summary>The same as <see cref="Refusal"/> for a server's certificate, which must also name localhost.</summary>
    public string? ServerRefusal { get; init; } = Refusal;

    /// <summary>Whether etcd accepts it regardless: an intended difference.</summary>
    public bool EtcdAccepts { get; init; }

    public string TrustedPem => string.Concat(Trusted.Select(c => c.Pem));

    public SslStreamCertificateContext Identity => field ??= SslStreamCertificateContext.Create(
        PemFiles.ForTls(Chain[0].Certificate.CopyWithPrivateKey(Chain[0].Key)), [.. Chain.Skip(1).Select(c => c.Certificate)], offline: true);

    /// <summary>Presents the chain to the next client, and returns whether that goes on to send a request.</summary>
    public async Task<bool> ServeAsync(TcpListener listener, CancellationToken cancellation)
    {
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = Identity,
            ApplicationProtocols = [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11],
        };
        using TcpClient client = await listener.AcceptTcpClientAsync(cancellation);
        await using var stream = new SslStream(client.GetStream());
        try
        {
            await stream.AuthenticateAsServerAsync(options, cancellation);
            return await stream.ReadAsync(new byte[1], cancellation) > 0;
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            return false;
        }
    }

    /// <summary>Presents the chain to a member's port, and returns whether that responds.</summary>
    public Task<bool> CallAsync(string url, CancellationToken cancellation) => CallAsync(url, Identity, cancellation);

    /// <summary>Presents any certificate to a member's port, and returns whether that responds.</summary>
    public static async Task<bool> CallAsync(string url, SslStreamCertificateContext identity, CancellationToken cancellation)
    {
        SslClientAuthenticationOptions options = TrustAnchors.OfSystem.ForClient("localhost", skipsVerification: true);
        options.ClientCertificateContext = identity;
        using var http = new HttpClient(new SocketsHttpHandler { SslOptions = options, UseProxy = false });
        try
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri(url + "/version"), cancellation);
            return true;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
