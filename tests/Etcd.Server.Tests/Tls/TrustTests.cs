using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Auth.Issuers;
using Etcd.Server.Diagnostics.ConnectionErrors;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Tls;
using Etcd.Server.Tls.Trust;
using Etcd.TestKit.Certificates;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Tls;

/// <summary>Goal: each certificate shape is accepted, or refused for the right cause. The interop tests check the verdicts against etcd.</summary>
public sealed class TrustTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly FakeLogger _log = new();

    public static TheoryData<string> Shapes => [.. CertificateShapes.All.Keys];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    /// <summary>Without a handshake, because .NET would not send roots or unrelated certificates.</summary>
    [Fact]
    public void A_client_is_verified() => Assert.All(CertificateShapes.All.Keys, name =>
    {
        CertificateShape shape = CertificateShapes.All[name];
        Assert.Contains(shape.Refusal ?? "accepted", Verify(shape), StringComparison.Ordinal);
    });

    [Fact]
    public void A_certificate_and_its_key_in_one_file_may_each_have_a_byte_order_mark()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 created = new CertificateRequest("CN=ca", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(100));
        string pem = $"{created.ExportCertificatePem()}\n\uFEFF{key.ExportPkcs8PrivateKeyPem()}";

        using X509Certificate2 loaded = PemFiles.WithKey("ca.pem", pem, pem);
        Assert.True(loaded.HasPrivateKey);
    }

    [Fact]
    public void Concatenated_CA_files_may_each_have_a_byte_order_mark()
    {
        string file = _folder.Write("ca.pem", $"\uFEFF{CertificateShapes.Ca(null).Pem}\n\uFEFF{CertificateShapes.Ca(null).Pem}");

        Assert.Equal(2, PemFiles.Certificates(file, File.ReadAllText(file)).Count);
    }

    [Theory]
    [MemberData(nameof(Shapes))]
    [Trait("Category", "CI")]
    public async Task A_dialed_peer_is_verified(string name)
    {
        CertificateShape shape = CertificateShapes.All[name];
        Assert.Contains(shape.ServerRefusal ?? "accepted", await DialAsync(Trusting(shape), shape), StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Shapes))]
    [Trait("Category", "CI")]
    public async Task A_token_issuer_is_verified(string name)
    {
        CertificateShape shape = CertificateShapes.All[name];
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var issuer = new KeySource($"https://localhost:{((IPEndPoint)listener.LocalEndpoint).Port}", null, null, _folder.Write("ca.pem", shape.TrustedPem), null);

        Task<string> reading = issuer.ReadAsync(Cancel);
        bool isAccepted = await shape.ServeAsync(listener, Cancel);
        listener.Stop();

        string cause = (await Assert.ThrowsAsync<HttpRequestException>(() => reading)).GetBaseException().Message;
        Assert.Contains(shape.ServerRefusal ?? "accepted", isAccepted ? "accepted" : cause, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_replaced_CA_file_applies_to_the_next_dial_once_it_is_complete(bool isEmpty)
    {
        (CertificateShape old, CertificateShape next) = (CertificateShapes.All["root: leaf"], CertificateShapes.All["intermediate: leaf"]);
        PeerClientTls tls = Trusting(old);
        Assert.Equal("accepted", await DialAsync(tls, old));
        _folder.Write("ca.pem", isEmpty ? "" : next.TrustedPem + old.TrustedPem[..100]);
        Assert.Equal("accepted", await DialAsync(tls, old));
        Assert.NotEqual("accepted", await DialAsync(tls, next));
        Assert.StartsWith("failed to reload", Assert.Single(_log.Collector.GetSnapshot()).Message, StringComparison.Ordinal);

        _folder.Write("ca.pem", next.TrustedPem);

        Assert.NotEqual("accepted", await DialAsync(tls, old));
        Assert.Equal("accepted", await DialAsync(tls, next));
    }

    [Fact]
    public async Task A_member_without_peer_TLS_tolerates_an_empty_CA_file_and_trusts_nobody() =>
        Assert.Contains("no PEM certificate", await DialAsync(Trusting(new([], [])), CertificateShapes.All["root: leaf"]), StringComparison.Ordinal);

    [Theory]
    [InlineData("[fe80::1%2]", true)]
    [InlineData("fe80::1", true)]
    [InlineData("[fe80::2]", false)]
    [InlineData("ETCD_1", true)]
    [InlineData("a.pods.test.", true)]
    [InlineData("a.b.pods.test", false)]
    [InlineData("", false)]
    public void The_host_must_match_a_SAN(string host, bool expected)
    {
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Parse("fe80::1"));
        names.AddDnsName("etcd_1");
        names.AddDnsName("*.pods.test");
        var leaf = IssuedCertificate.By(null, [names.Build()]);

        Assert.Equal(expected, Verify(new([leaf], [leaf]), host) == "accepted");
    }

    [Fact]
    public void A_SHA1_signature_is_refused()
    {
        IssuedCertificate ca = CertificateShapes.Ca(null);
        using X509Certificate2 leaf = new CertificateRequest("CN=weak", ca.Key, HashAlgorithmName.SHA1)
            .Create(ca.Certificate.SubjectName, new Sha1Signer(ca.Key), ca.Certificate.NotBefore, ca.Certificate.NotAfter, [2]);

        Assert.Contains("SHA-1", Verify(new([ca], [new IssuedCertificate(leaf, ca.Key)])), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, "")]
    [InlineData(true, "", "--client-cert-auth", "--trusted-ca-file=FILE")]
    [InlineData(true, "http://localhost:4317")]
    [InlineData(false, "https://localhost:4317")]
    [InlineData(false, "", "--client-cert-auth")]
    [InlineData(false, "", "--peer-cert-file=FILE", "--peer-key-file=FILE")]
    [InlineData(false, "", "--archive=s3://bucket/prefix")]
    [InlineData(false, "", "--auth-issuers=base64:eyJpc3N1ZXJzIjpbXX0=")]
    public void The_system_roots_are_skipped_unless_a_setting_needs_them(bool expected, string collector, params string[] flags)
    {
        var environment = new Dictionary<string, string> { ["OTEL_EXPORTER_OTLP_ENDPOINT"] = collector };
        string file = _folder.Write("file", "");
        flags = ["--cert-file=FILE", "--key-file=FILE", .. flags];
        ServerOptions options = ServerFlags.Parse([.. flags.Select(f => f.Replace("FILE", file, StringComparison.Ordinal))], environment).Options;

        Assert.Equal(expected, SystemRootUse.CanSkip(options, environment));
    }

    private static string Verify(CertificateShape shape, string? host = null)
    {
        var anchors = new TrustAnchors([.. shape.Trusted.Select(c => c.Certificate)]);
        using var chain = new X509Chain { ChainPolicy = anchors.NewPolicy() };
        foreach (IssuedCertificate sent in shape.Chain.Skip(1))
            chain.ChainPolicy.ExtraStore.Add(sent.Certificate);

        chain.Build(shape.Chain[0].Certificate);
        return anchors.Verify(shape.Chain[0].Certificate, chain, host)?.Cause ?? "accepted";
    }

    private static async Task<string> DialAsync(PeerClientTls tls, CertificateShape peer)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        Task serving = peer.ServeAsync(listener, Cancel);
        try
        {
            using var client = new TcpClient { NoDelay = true };
            await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint, Cancel);
            await using Stream stream = await tls.StartAsync(client.GetStream(), "localhost", "127.0.0.1", Cancel);
            return "accepted";
        }
        catch (ConnectionFailure e)
        {
            return e.Message;
        }
        finally
        {
            await serving;
        }
    }

    private PeerClientTls Trusting(CertificateShape shape) =>
        PeerTls.ForClient(new ServerOptions { PeerTrustedCaFile = _folder.Write("ca.pem", shape.TrustedPem), TlsFiles = new TlsFiles(_log) });

    /// <summary>.NET's own generators refuse ecdsa-with-SHA1.</summary>
    private sealed class Sha1Signer(ECDsa key) : X509SignatureGenerator
    {
        public override byte[] GetSignatureAlgorithmIdentifier(HashAlgorithmName hashAlgorithm) => Convert.FromHexString("300906072A8648CE3D0401");

        public override byte[] SignData(byte[] data, HashAlgorithmName hashAlgorithm) =>
            key.SignData(data, hashAlgorithm, DSASignatureFormat.Rfc3279DerSequence);

        protected override PublicKey BuildPublicKey() => new(key);
    }
}
