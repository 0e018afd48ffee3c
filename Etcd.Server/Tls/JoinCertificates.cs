using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Primitives;
using Etcd.Server.Tls.Trust;

namespace Etcd.Server.Tls;

/// <summary>
/// Turns a join secret into mutual TLS: every member derives the same CA key from it, and issues its own certificate. A secret in a header
/// would go to whoever has a member's old address, and would not authenticate responses, which carry Raft messages. Immutable.
/// </summary>
internal sealed class JoinCertificates
{
    // The derivation and the CA's name are part of the peer protocol. Anyone who connects can test guesses offline, hence the iterations.
    private const int Iterations = 100_000;
    private const int KeyBytes = 32;

    // The certificates last as long as the secret, whatever the members' clocks say.
    private static readonly DateTimeOffset NotBefore = DateTimeOffset.UnixEpoch;
    private static readonly DateTimeOffset NotAfter = NotBefore.AddYears(200);

    /// <summary>Creates the certificates in memory.</summary>
    /// <param name="secret">One secret per line. The first issues this member's certificate; all are trusted, for rotation.</param>
    /// <param name="urls">The advertised peer URLs.</param>
    public JoinCertificates(Secret secret, IReadOnlyList<EtcdUrl> urls)
    {
        X509Certificate2[] authorities = Array.ConvertAll(secret.Lines(), DeriveAuthority);
        SslStreamCertificateContext own =
            new MemberCertificate(MemberCertificate.HostsOf(urls), IsAlsoClient: true).Issue(authorities[0], null, NotBefore, NotAfter);
        var anchors = new TrustAnchors([.. authorities]);
        Own = new([], _ => own);
        Anchors = new([], _ => anchors);
    }

    public ReloadingPemValue<SslStreamCertificateContext> Own { get; }

    public ReloadingPemValue<TrustAnchors> Anchors { get; }

    private static X509Certificate2 DeriveAuthority(string secret)
    {
        byte[] scalar = Rfc2898DeriveBytes.Pbkdf2(secret, "etcd join secret v1"u8, Iterations, HashAlgorithmName.SHA256, KeyBytes);
        // A private key must be less than the curve's order.
        scalar[0] &= 0x7F;
        using var key = ECDsa.Create(new ECParameters { Curve = ECCurve.NamedCurves.nistP256, D = scalar });
        string id = Convert.ToHexStringLower(SHA256.HashData(key.ExportParameters(includePrivateParameters: false).Q.X!), 0, 8);
        var name = new X500DistinguishedNameBuilder();
        name.AddCommonName($"etcd join secret {id}");
        var request = new CertificateRequest(name.Build(), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true));
        return request.CreateSelfSigned(NotBefore, NotAfter);
    }
}
