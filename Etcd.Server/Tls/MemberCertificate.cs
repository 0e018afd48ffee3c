using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Primitives;
using Etcd.Server.Tls.Trust;

namespace Etcd.Server.Tls;

/// <summary>Describes a certificate that a member makes for itself.</summary>
/// <param name="Hosts">Its names and addresses.</param>
/// <param name="IsAlsoClient">Whether it is valid for a client as well as for a server.</param>
internal sealed record MemberCertificate(IReadOnlyList<string> Hosts, bool IsAlsoClient)
{
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    private const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    public static string[] HostsOf(IEnumerable<EtcdUrl> urls) => [.. urls.Where(static u => !u.IsUnix).Select(static u => u.Host)];

    /// <summary>Issues it with a new key, in memory.</summary>
    public SslStreamCertificateContext Issue(
        X509Certificate2 authority, X509Certificate2Collection? intermediates, DateTimeOffset notBefore, DateTimeOffset notAfter)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = Request("CN=etcd member", key);
        // Tells CAs of one name apart during a rotation. Python's ssl module requires it.
        if (authority.Extensions.OfType<X509SubjectKeyIdentifierExtension>().FirstOrDefault() is { } id)
            request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier(id));

        using RSA? rsa = authority.GetRSAPrivateKey();
        using ECDsa? ecdsa = authority.GetECDsaPrivateKey();
        X509SignatureGenerator signer = rsa is not null
            ? X509SignatureGenerator.CreateForRSA(rsa, RSASignaturePadding.Pkcs1)
            : X509SignatureGenerator.CreateForECDsa(ecdsa ?? throw new CryptographicException("a CA needs an ECDSA or RSA key"));
        using X509Certificate2 issued = request.Create(authority.SubjectName, signer, notBefore, notAfter, RandomNumberGenerator.GetBytes(16));
        return SslStreamCertificateContext.Create(PemFiles.ForTls(issued.CopyWithPrivateKey(key)), intermediates, offline: true);
    }

    public CertificateRequest Request(string subject, ECDsa key)
    {
        var request = new CertificateRequest(subject, key, HashAlgorithmName.SHA256);
        OidCollection usages = IsAlsoClient ? [new Oid(ServerAuthentication), new Oid(ClientAuthentication)] : [new Oid(ServerAuthentication)];
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(usages, critical: false));
        var names = new SubjectAlternativeNameBuilder();
        foreach (string host in Hosts.Distinct(StringComparer.OrdinalIgnoreCase))
        {
            if (IPAddress.TryParse(host, out IPAddress? address))
                names.AddIpAddress(address);
            else
                names.AddDnsName(host);
        }

        if (Hosts.Count > 0)
            request.CertificateExtensions.Add(names.Build());

        return request;
    }
}
