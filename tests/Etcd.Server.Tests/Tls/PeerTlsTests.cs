using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Primitives;
using Etcd.Server.Tests.Peers;
using Etcd.Server.Tls;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Tls;

/// <summary>
/// Goal: members that have certificates of one authority reach each other over TLS, and one of another authority reaches
/// nobody. Method: the flags' files, over loopback.
/// </summary>
public sealed class PeerTlsTests : IDisposable
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("etcd-peer-tls-");

    [Fact]
    public async Task Members_with_the_same_CA_connect()
    {
        await using var rig = new LoopbackRig { Scheme = "https" };
        using X509Certificate2 authority = Authority();
        Use(rig, authority);
        await using IPeerSide one = await rig.StartAsync(1, 7, null);
        await using IPeerSide two = await rig.StartAsync(2, 7, null);
        Introduce(rig, one, two);

        // A message may arrive by a post before the streams stand; only those make a member active.
        await rig.UntilAsync("arrival and acquaintance", () =>
        {
            one.Transport.Send([MessageSamples.Heartbeat(1, 2, 3)]);
            return two.Inbox.Messages.Count > 0 && one.Transport.ActiveFor(new MemberId(2)) is not null;
        });
    }

    [Fact]
    public async Task Member_with_another_CA_cannot_connect()
    {
        await using var rig = new LoopbackRig { Scheme = "https" };
        using X509Certificate2 ours = Authority();
        using X509Certificate2 theirs = Authority();
        Use(rig, ours);
        await using IPeerSide one = await rig.StartAsync(1, 7, null);
        Use(rig, theirs);
        await using IPeerSide two = await rig.StartAsync(2, 7, null);
        Introduce(rig, one, two);

        await rig.UntilAsync("the failures", () =>
        {
            one.Transport.Send([MessageSamples.Heartbeat(1, 2, 3)]);
            two.Transport.Send([MessageSamples.Heartbeat(2, 1, 3)]);
            return one.Inbox.Unreachable.Count > 2 && two.Inbox.Unreachable.Count > 2;
        });

        Assert.Empty(one.Inbox.Messages);
        Assert.Empty(two.Inbox.Messages);
    }

    /// <summary>--peer-auto-tls: each has a certificate of its own, which nobody can verify.</summary>
    [Fact]
    public async Task Members_that_make_their_certificates_themselves_reach_each_other()
    {
        await using var rig = new LoopbackRig { Scheme = "https" };
        rig.Flags = o => SelfSignedCertificates.Provide(
            o with { DataDir = Path.Combine(_folder.FullName, Guid.NewGuid().ToString()), PeerAutoTls = true }, TimeProvider.System, NullLogger.Instance);
        await using IPeerSide one = await rig.StartAsync(1, 7, null);
        await using IPeerSide two = await rig.StartAsync(2, 7, null);
        Introduce(rig, one, two);

        await rig.UntilAsync("arrival", () =>
        {
            one.Transport.Send([MessageSamples.Heartbeat(1, 2, 3)]);
            return two.Inbox.Messages.Count > 0;
        });
    }

    /// <summary>As etcd: whoever renews certificates restarts nobody.</summary>
    [Fact]
    public async Task A_member_shows_the_certificate_that_is_there_when_it_connects()
    {
        await using var rig = new LoopbackRig { Scheme = "https" };
        using X509Certificate2 ours = Authority();
        using X509Certificate2 theirs = Authority();
        Use(rig, ours);
        await using IPeerSide two = await rig.StartAsync(2, 7, null);
        (string cert, string key) = Use(rig, ours, signedBy: theirs);
        await using IPeerSide one = await rig.StartAsync(1, 7, null);
        Introduce(rig, one, two);
        await rig.UntilAsync("a refusal", () =>
        {
            one.Transport.Send([MessageSamples.Heartbeat(1, 2, 3)]);
            return one.Inbox.Unreachable.Count > 0;
        });
        Assert.Empty(two.Inbox.Messages);

        (string newCert, string newKey) = Issue(ours);
        await File.WriteAllTextAsync(cert, newCert, TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync(key, newKey, TestContext.Current.CancellationToken);
        await rig.UntilAsync("arrival", () =>
        {
            one.Transport.Send([MessageSamples.Heartbeat(1, 2, 3)]);
            return two.Inbox.Messages.Count > 0;
        });
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static void Introduce(LoopbackRig rig, IPeerSide one, IPeerSide two)
    {
        one.Transport.SetPeers([rig.Address(2)], []);
        two.Transport.SetPeers([rig.Address(1)], []);
    }

    private (string Cert, string Key) Use(LoopbackRig rig, X509Certificate2 authority, X509Certificate2? signedBy = null)
    {
        (string certificate, string secret) = Issue(signedBy ?? authority);
        (string cert, string key) = (Write(certificate), Write(secret));
        string trusted = Write(authority.ExportCertificatePem());
        rig.Flags = o => o with { PeerCertFile = cert, PeerKeyFile = key, PeerTrustedCaFile = trusted, PeerClientCertAuth = true };
        return (cert, key);
    }

    private static (string Cert, string Key) Issue(X509Certificate2 authority)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=member", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.1"), new Oid("1.3.6.1.5.5.7.3.2")], critical: false));
        using X509Certificate2 certificate = request.Create(authority, Now.AddDays(-1), Now.AddDays(1), RandomNumberGenerator.GetBytes(8));
        return (certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem());
    }

    private string Write(string text)
    {
        string path = Path.Combine(_folder.FullName, Guid.NewGuid() + ".pem");
        File.WriteAllText(path, text);
        return path;
    }

    private static X509Certificate2 Authority()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN=authority {Guid.NewGuid()}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, critical: true));
        return request.CreateSelfSigned(Now.AddDays(-2), Now.AddDays(2));
    }
}
