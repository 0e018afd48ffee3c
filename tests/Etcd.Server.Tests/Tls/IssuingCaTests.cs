using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Tls;
using Etcd.Server.Tls.Trust;
using Etcd.TestKit.Certificates;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Tls;

/// <summary>Goal: a member always has a valid certificate from its issuing CA, and it is good for nothing but serving.</summary>
public sealed class IssuingCaTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UtcNow);
    private readonly IssuedCertificate _ca = CertificateShapes.Ca(null);

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("etcd-0.etcd", true)]
    [InlineData("a.balancer", true)]
    [InlineData("192.0.2.7", true)]
    [InlineData("localhost", true)]
    [InlineData("::1", true)]
    [InlineData("0.0.0.0", false)]
    [InlineData(null, false)]
    public void The_certificate_is_valid_for_the_members_hosts_and_not_for_a_client(string? host, bool isValid)
    {
        IssuingCa issuer = Issuer(
            Write(_ca), "--listen-client-urls=https://0.0.0.0:1", "--advertise-client-urls=https://etcd-0.etcd:1", "--issued-cert-hosts=*.balancer,192.0.2.7");

        Assert.Equal(isValid, Trusts(_ca.Certificate, issuer.Current(), host));
    }

    [Fact]
    [Trait("Category", "CI")]
    public void An_RSA_CA_with_a_key_file_and_an_intermediate_CA_issue()
    {
        using var key = RSA.Create(2048);
        var request = new CertificateRequest("CN=helm", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        using X509Certificate2 rsa = request.CreateSelfSigned(_clock.GetUtcNow(), _clock.GetUtcNow().AddDays(1));
        IssuingCa issuer = Issuer(
            $"--issuing-ca-file={_folder.Write("crt", rsa.ExportCertificatePem())}", $"--issuing-ca-key-file={_folder.Write("key", key.ExportRSAPrivateKeyPem())}");

        Assert.True(Trusts(rsa, issuer.Current()));
        Assert.True(Trusts(_ca.Certificate, Issuer(Write(CertificateShapes.Ca(_ca))).Current()));
    }

    [Theory]
    [InlineData(29, false)]
    [InlineData(30, true)]
    [InlineData(400, true)]
    [InlineData(-2, true)]
    public void The_certificate_is_renewed_with_margins_for_skewed_clocks(int days, bool isRenewed)
    {
        IssuingCa issuer = Issuer(Write(_ca));
        X509Certificate2 first = issuer.Current().TargetCertificate;

        _clock.AdjustTime(_clock.GetUtcNow().AddDays(days));

        X509Certificate2 now = issuer.Current().TargetCertificate;
        Assert.Equal(isRenewed, now.GetPublicKeyString() != first.GetPublicKeyString());
        Assert.InRange<DateTimeOffset>(_clock.GetUtcNow(), now.NotBefore.AddHours(22), now.NotAfter.AddDays(-59));
    }

    [Theory]
    [InlineData("not a CA")]
    [InlineData("has expired")]
    [InlineData("does not match")]
    [InlineData("excludes servers")]
    [InlineData("those above it")]
    [InlineData("up to the root")]
    [InlineData("--peer-trusted-ca-file")]
    [InlineData("must not be in --trusted-ca-file")]
    [Trait("Category", "CI")]
    public void An_unusable_CA_fails_a_start_but_only_alerts_on_a_running_member(string cause)
    {
        IssuedCertificate forClients = CertificateShapes.Ca(null);
        IssuedCertificate forPeers = CertificateShapes.Ca(null, new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.1")], critical: false));
        string[] flags =
            [Write(_ca), $"--trusted-ca-file={_folder.Write("clients", forClients.Pem)}", $"--peer-trusted-ca-file={_folder.Write("peers", forPeers.Pem)}"];
        IssuingCa running = Issuer(flags);
        SslStreamCertificateContext before = running.Current();
        var expiry = new CertificateExpiry(Parse(flags));
        Assert.Contains(("issuing-ca-file", (double)new DateTimeOffset(_ca.Certificate.NotAfter).ToUnixTimeSeconds()), expiry.Read());

        Write(cause switch
        {
            "not a CA" => CertificateShapes.Leaf(_ca),
            "has expired" => IssuedCertificate.By(null, [X509BasicConstraintsExtension.CreateForCertificateAuthority()], fromDays: -3),
            "does not match" => _ca with { Key = forClients.Key },
            "excludes servers" => CertificateShapes.Ca(null, new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.2")], critical: false)),
            "those above it" => CertificateShapes.Ca(forClients),
            "up to the root" => CertificateShapes.Ca(CertificateShapes.Ca(forClients)),
            "--peer-trusted-ca-file" => forPeers,
            _ => forClients,
        });

        Assert.Contains(cause, Assert.Throws<CryptographicException>(() => Issuer(flags).Current()).Message, StringComparison.Ordinal);
        Assert.Same(before, running.Current());
        Assert.Contains(("issuing-ca-file", 0.0), expiry.Read());
    }

    [Fact]
    public void A_CA_from_the_future_blocks_no_start_and_replaces_another_only_once_it_is_valid()
    {
        IssuingCa running = Issuer(Write(_ca));
        SslStreamCertificateContext before = running.Current();
        var next = IssuedCertificate.By(null, [X509BasicConstraintsExtension.CreateForCertificateAuthority()], fromDays: 1);

        Assert.Equal(next.Certificate.Subject, Issuer(Write(next)).Current().TargetCertificate.Issuer);
        Assert.Same(before, running.Current());
        _clock.Advance(TimeSpan.FromDays(2));
        Assert.Equal(next.Certificate.Subject, running.Current().TargetCertificate.Issuer);
    }

    [Theory]
    [InlineData("--issuing-ca=x --auto-tls", "mutually exclusive")]
    [InlineData("--issuing-ca=x --issuing-ca-file=x", "mutually exclusive")]
    [InlineData("--issuing-ca-key-file=x", "needs --issuing-ca-file")]
    [InlineData("--issued-cert-hosts=a", "needs --issuing-ca")]
    [InlineData("--issuing-ca=x --issued-cert-hosts=a:2379", "without a scheme or port")]
    public void Conflicting_flags_are_refused(string flags, string error) =>
        Assert.Contains(error, Assert.Throws<FlagException>(() => Parse(flags.Split(' '))).Message, StringComparison.Ordinal);

    [Fact]
    public void A_list_of_issuers_may_carry_a_CA_but_not_in_place_of_a_path()
    {
        Assert.NotNull(ParseList("base64:").InitialIssuers);
        Assert.EndsWith("not a path", Assert.Throws<FlagException>(() => ParseList("")).Message, StringComparison.Ordinal);

        ServerOptions ParseList(string prefix) => Parse(["--initial-root-password=secret", "--auth-issuers", $$"""
            {"issuers": [{"issuer": "https://127.0.0.1", "audience": "etcd", "rules": [{"claims": {"sub": "a"}, "user": "a"}],
              "caFile": "{{prefix}}{{Convert.ToBase64String(Encoding.UTF8.GetBytes(_ca.Pem))}}"}]}
            """]);
    }

    [Fact]
    public void The_inline_value_works_in_a_file_and_is_not_quoted_as_a_path()
    {
        string pem = _ca.Pem + _ca.Key.ExportPkcs8PrivateKeyPem();
        Assert.True(Trusts(_ca.Certificate, Issuer("--issuing-ca-file", _folder.Write("ca", Encode(pem) + "\n")).Current()));
        foreach (string value in (string[])[pem, Encode(pem), Encode("\n" + pem), Encode("\r\n" + pem)])
        {
            Assert.Equal(
                "invalid value for flag -issuing-ca-file: it is the content of a PEM file, not a path",
                Assert.Throws<FlagException>(() => Parse(["--issuing-ca-file", value])).Message);
        }

        static string Encode(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));
    }

    private static ServerOptions Parse(string[] flags) => ServerFlags.Parse(flags, new Dictionary<string, string>()).Options;

    private static bool Trusts(X509Certificate2 authority, SslStreamCertificateContext shown, string? host = "localhost")
    {
        var anchors = new TrustAnchors([authority]);
        using var chain = new X509Chain { ChainPolicy = anchors.NewPolicy() };
        chain.ChainPolicy.ExtraStore.AddRange(shown.IntermediateCertificates.ToArray());
        chain.Build(shown.TargetCertificate);
        return anchors.Verify(shown.TargetCertificate, chain, host) is null;
    }

    private IssuingCa Issuer(params string[] flags) => new(Parse(flags), _clock, NullLogger.Instance);

    private string Write(IssuedCertificate ca) => $"--issuing-ca-file={_folder.Write("ca", ca.Pem + ca.Key.ExportPkcs8PrivateKeyPem())}";
}
