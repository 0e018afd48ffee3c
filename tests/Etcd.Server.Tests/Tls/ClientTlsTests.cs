using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Etcd.Server.Tls;
using Etcd.Server.Tls.Trust;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace Etcd.Server.Tests.Tls;

/// <summary>
/// Goal: the flags of the client port's TLS let in whom etcd lets in. Method: a small hierarchy of certificates; the settings
/// that Kestrel gets are asked about each.
/// </summary>
public sealed class ClientTlsTests : IDisposable
{
    private const string ClientUsage = "1.3.6.1.5.5.7.3.2";
    private const string ServerUsage = "1.3.6.1.5.5.7.3.1";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("etcd-tls-");
    private readonly X509Certificate2 _root = Issue("root", null, null);
    private readonly X509Certificate2 _intermediate;

    public ClientTlsTests() => _intermediate = Issue("intermediate", _root, null);

    public void Dispose()
    {
        _intermediate.Dispose();
        _root.Dispose();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public void No_client_certificate_is_requested_without_CAs() =>
        Assert.False(OfConnection(Settings(trusted: false, clientCertAuth: false)).ClientCertificateRequired);

    /// <summary>A server that asks for certificates without a file of authorities trusts those of the system.</summary>
    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, true)]
    public void CA_file_or_the_flag_requires_client_certificates(bool trusted, bool clientCertAuth) =>
        Assert.True(OfConnection(Settings(trusted, clientCertAuth)).ClientCertificateRequired);

    [Theory]
    [InlineData(ClientUsage, true)]
    [InlineData(null, true)]
    [InlineData(ServerUsage, false)]
    public async Task Certificate_must_allow_client_authentication(string? usage, bool expected)
    {
        using X509Certificate2 client = Issue("client", _root, usage ?? "");

        Assert.Equal(expected, await IsLetInAsync(client));
    }

    /// <summary>Also when it comes again: clients take up the session that they had.</summary>
    [Fact]
    public async Task Client_may_send_intermediates_that_chain_to_a_CA()
    {
        using X509Certificate2 client = Issue("client", _intermediate, ClientUsage);
        HttpsConnectionAdapterOptions settings = Settings(trusted: true, clientCertAuth: true);

        Assert.False(await IsLetInAsync(settings, Shown(client)));
        SslStreamCertificateContext shown = Shown(client, _intermediate);
        for (int i = 0; i < 3; i++)
            Assert.True(await IsLetInAsync(settings, shown), $"connection {i}");
    }

    /// <summary>Else anybody could make the member send requests to wherever a certificate says, and wait for the answers.</summary>
    [Fact]
    public async Task Issuer_URL_in_a_certificate_is_not_fetched()
    {
        using var issuer = new TcpListener(IPAddress.Loopback, 0);
        issuer.Start();
        using X509Certificate2 client = Issue("client", _intermediate, ClientUsage, $"http://{issuer.LocalEndpoint}/issuer.crt");

        Assert.False(await IsLetInAsync(client));

        Assert.False(issuer.Pending());
    }

    [Fact]
    public async Task Certificate_from_another_CA_is_rejected()
    {
        using X509Certificate2 other = Issue("root", null, null);
        using X509Certificate2 client = Issue("client", other, ClientUsage);

        Assert.False(await IsLetInAsync(client, other));
    }

    /// <summary>
    /// GHSA-3wh4-j44w-pg92: the list of revoked certificates was not looked at on a listener for HTTP beside the one for gRPC. Here each
    /// listener has the same rules.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Revoked_certificate_is_rejected_everywhere(bool metrics)
    {
        using X509Certificate2 client = Issue("client", _root, ClientUsage);
        using X509Certificate2 revoked = Issue("client", _root, ClientUsage);
        var list = new CertificateRevocationListBuilder();
        list.AddEntry(revoked);
        string path = Path.Combine(_folder.FullName, "revoked.crl");
        File.WriteAllBytes(path, list.Build(_root, System.Numerics.BigInteger.One, Now.AddDays(1), HashAlgorithmName.SHA256));
        HttpsConnectionAdapterOptions settings = Settings(trusted: true, clientCertAuth: true, path, metrics);

        Assert.True(await IsLetInAsync(settings, Shown(client)));
        Assert.False(await IsLetInAsync(settings, Shown(revoked)));
        // One that was revoked later is not let in either, and neither is anybody when the list cannot be read.
        File.WriteAllText(path, "no list");
        Assert.False(await IsLetInAsync(settings, Shown(client)));
    }

    [Fact]
    public void The_server_sends_the_whole_chain_of_its_file()
    {
        HttpsConnectionAdapterOptions settings = Settings(trusted: false, clientCertAuth: false);

        Assert.Contains(_intermediate.Thumbprint, OfConnection(settings).ServerCertificateContext!.IntermediateCertificates.Select(c => c.Thumbprint));
    }

    /// <summary>As etcd: whoever renews certificates restarts nobody.</summary>
    [Fact]
    public void A_connection_gets_the_certificate_that_is_there_when_it_begins()
    {
        HttpsConnectionAdapterOptions settings = Settings(trusted: false, clientCertAuth: false);
        SslStreamCertificateContext? first = OfConnection(settings).ServerCertificateContext;
        Assert.Same(first, OfConnection(settings).ServerCertificateContext);

        using X509Certificate2 next = Issue("next", _root, ServerUsage);
        Write("server.crt", next.ExportCertificatePem());
        // The key that is there is that of the one before.
        Assert.Same(first, OfConnection(settings).ServerCertificateContext);
        Write("server.key", next.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
        Assert.Equal(next.Thumbprint, OfConnection(settings).ServerCertificateContext!.TargetCertificate.Thumbprint);
        File.Delete(Path.Combine(_folder.FullName, "server.key"));
        Assert.Equal(next.Thumbprint, OfConnection(settings).ServerCertificateContext!.TargetCertificate.Thumbprint);
    }

    private static SslServerAuthenticationOptions OfConnection(HttpsConnectionAdapterOptions settings)
    {
        var connection = new SslServerAuthenticationOptions();
        settings.OnAuthenticate!(new DefaultConnectionContext(), connection);
        return connection;
    }

    private static SslStreamCertificateContext Shown(X509Certificate2 client, params X509Certificate2[] sentWithIt) =>
        SslStreamCertificateContext.Create(PemFiles.ForTls(new X509Certificate2(client)), [.. sentWithIt], offline: true);

    private Task<bool> IsLetInAsync(X509Certificate2 client, params X509Certificate2[] sentWithIt) =>
        IsLetInAsync(Settings(trusted: true, clientCertAuth: true), Shown(client, sentWithIt));

    /// <summary>Connects a client; whether the server takes its certificate.</summary>
    private static async Task<bool> IsLetInAsync(HttpsConnectionAdapterOptions settings, SslStreamCertificateContext shown)
    {
        using var port = new TcpListener(IPAddress.Loopback, 0);
        port.Start();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)port.LocalEndpoint, Cancel);
        using TcpClient served = await port.AcceptTcpClientAsync(Cancel);
        Task asking = AskAsync(client, shown);
        await using var server = new SslStream(served.GetStream());
        try
        {
            await server.AuthenticateAsServerAsync(OfConnection(settings), Cancel);
            await server.WriteAsync(new byte[1], Cancel);
            await asking;
            return true;
        }
        catch (AuthenticationException)
        {
            served.Close();
            // The server's alert fails the handshake in TLS 1.2. In TLS 1.3, the client's handshake is already over, so its read fails.
            Exception? refusal = await Record.ExceptionAsync(() => asking);
            Assert.True(refusal is AuthenticationException or IOException, $"The client ended with: {refusal}");
            return false;
        }
    }

    /// <summary>What a client needs to take up the session later comes before the first byte.</summary>
    private static async Task AskAsync(TcpClient client, SslStreamCertificateContext shown)
    {
        await using var stream = new SslStream(client.GetStream());
        await stream.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions { TargetHost = "server", ClientCertificateContext = shown, RemoteCertificateValidationCallback = (_, theirs, _, _) => theirs is not null },
            Cancel);
        await stream.ReadExactlyAsync(new byte[1], Cancel);
    }

    private HttpsConnectionAdapterOptions Settings(bool trusted, bool clientCertAuth, string crl = "", bool metrics = false)
    {
        using X509Certificate2 server = Issue("server", _intermediate, ServerUsage);
        string certificates = Write("server.crt", server.ExportCertificatePem() + "\n" + _intermediate.ExportCertificatePem());
        var options = new ServerOptions
        {
            ListenClientUrls = [EtcdUrl.Parse("https://127.0.0.1:0")],
            ListenMetricsUrls = [EtcdUrl.Parse("https://127.0.0.1:0")],
            ClientCrlFile = crl,
            CertFile = certificates,
            KeyFile = Write("server.key", server.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem()),
            TrustedCaFile = trusted ? Write("ca.crt", _root.ExportCertificatePem()) : "",
            ClientCertAuth = clientCertAuth,
        };
        var settings = new HttpsConnectionAdapterOptions();
        ClientTls.For(options, metrics ? options.ListenMetricsUrls : options.ListenClientUrls)!.Configure(settings);
        return settings;
    }

    private string Write(string name, string text)
    {
        string path = Path.Combine(_folder.FullName, name);
        File.WriteAllText(path, text);
        return path;
    }

    /// <summary>One time for all: a certificate may not outlive its issuer, not even by the second between two readings.</summary>
    private static DateTimeOffset Now { get; } = DateTimeOffset.UtcNow;

    /// <summary>Makes a certificate: an authority where no usage is given, of itself where no issuer is.</summary>
    private static X509Certificate2 Issue(string name, X509Certificate2? issuer, string? usage, string? issuerUrl = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(usage is null, false, 0, critical: true));
        if (!string.IsNullOrEmpty(usage))
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(usage)], critical: false));

        if (issuerUrl is not null)
            request.CertificateExtensions.Add(new X509AuthorityInformationAccessExtension(null, [issuerUrl]));

        if (issuer is null)
            return request.CreateSelfSigned(Now.AddDays(-2), Now.AddDays(2));

        using X509Certificate2 signed = request.Create(issuer, Now.AddDays(-1), Now.AddDays(1), RandomNumberGenerator.GetBytes(8));
        return signed.CopyWithPrivateKey(key);
    }
}
