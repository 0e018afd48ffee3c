using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Etcd.Server.Tests.Api;
using Etcd.Server.Tls;
using Etcd.TestKit;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Tls;

/// <summary>Goal: --auto-tls gives a server that clients can verify by the certificate's file.</summary>
public sealed class SelfSignedCertificatesTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("etcd-self-");
    private readonly FakeTimeProvider _clock = new();
    private readonly FakeLogger _log = new();

    private ServerOptions Options => new()
    {
        DataDir = _folder.FullName,
        AutoTls = true,
        ListenClientUrls = EtcdUrl.ParseList("https://127.0.0.1:0,https://[::1]:0,unixs:///tmp/x"),
        AdvertiseClientUrls = EtcdUrl.ParseList("https://some.host:2379"),
    };

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task Client_with_the_certificate_file_trusts_the_server()
    {
        string file = "";
        await using ApiHost host = await ApiHost.StartAsync(options =>
        {
            options = SelfSignedCertificates.Provide(
                Options with { DataDir = options.DataDir, ListenClientUrls = EtcdUrl.ParseList("https://127.0.0.1:0") }, TimeProvider.System, _log);
            file = options.CertFile;
            return options;
        });
        using X509Certificate2 shown = X509CertificateLoader.LoadCertificateFromFile(file);
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.Add(shown);
        using var http = new HttpClient(new SocketsHttpHandler { SslOptions = new SslClientAuthenticationOptions { CertificateChainPolicy = policy } });

        Assert.Contains("true", await http.GetStringAsync(new Uri(host.Http.BaseAddress!, "/health"), Cancel), StringComparison.Ordinal);
        await Assert.ThrowsAsync<HttpRequestException>(() => host.Http.GetStringAsync("/health", Cancel));
    }

    [Fact]
    public void Self_signed_certificate_is_reused_until_it_expires()
    {
        ServerOptions first = SelfSignedCertificates.Provide(Options, _clock, _log);
        string cert = File.ReadAllText(first.CertFile);
        using (var certificate = X509Certificate2.CreateFromPem(cert))
            Assert.All(["127.0.0.1", "::1", "some.host"], host => Assert.True(certificate.MatchesHostname(host)));

        _clock.Advance(TimeSpan.FromDays(360));
        Assert.Equal((first.CertFile, first.KeyFile), Files(SelfSignedCertificates.Provide(Options, _clock, _log)));
        Assert.Equal(cert, File.ReadAllText(first.CertFile));
        File.WriteAllText(first.KeyFile, "");
        SelfSignedCertificates.Provide(Options, _clock, _log);
        Assert.NotEqual(cert, File.ReadAllText(first.CertFile));
        cert = File.ReadAllText(first.CertFile);
        _clock.Advance(TimeSpan.FromDays(370));
        SelfSignedCertificates.Provide(Options, _clock, _log);
        Assert.NotEqual(cert, File.ReadAllText(first.CertFile));
        Assert.Equal(3, _log.Collector.Count);
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(first.KeyFile));
    }

    private static (string Cert, string Key) Files(ServerOptions options) => (options.CertFile, options.KeyFile);

    [Fact]
    public void Configured_certificates_are_kept()
    {
        ServerOptions given = Options with { CertFile = "c", KeyFile = "k", PeerAutoTls = true, PeerCertFile = "p", PeerKeyFile = "q" };

        Assert.Same(given, SelfSignedCertificates.Provide(given, _clock, _log));
        Assert.Equal(["ignoring auto TLS since certs given", "ignoring auto TLS since certs given"], _log.Collector.Messages);
        Assert.Empty(_folder.GetFileSystemInfos());
    }
}
