using System.Net;
using System.Numerics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Tls.Trust;

namespace Etcd.TestKit.Processes;

/// <summary>A certificate and its key as files.</summary>
/// <param name="File">The certificate, PEM.</param>
/// <param name="Key">Its key, PEM.</param>
/// <param name="Certificate">The certificate with its key.</param>
internal sealed record TestCertificate(string File, string Key, X509Certificate2 Certificate);

/// <summary>
/// An authority that issues and revokes certificates for members and clients. All files are in a folder that is deleted on disposal.
/// </summary>
internal sealed class TestCa : IDisposable
{
    /// <summary>The extended key usage of servers' certificates (RFC 5280, section 4.2.1.12).</summary>
    public const string ServerUsage = "1.3.6.1.5.5.7.3.1";

    /// <summary>The extended key usage of clients' certificates.</summary>
    public const string ClientUsage = "1.3.6.1.5.5.7.3.2";

    private readonly TempFolder _folder = new();
    private readonly DateTimeOffset _now = DateTimeOffset.UtcNow;
    private readonly List<IDisposable> _owned = [];
    private readonly X509Certificate2 _authority;

    /// <summary>Creates the authority's key and certificate.</summary>
    public TestCa()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN=authority {Guid.NewGuid()}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        _authority = request.CreateSelfSigned(_now.AddDays(-2), _now.AddDays(2));
        File = _folder.Write("authority.pem", _authority.ExportCertificatePem());
    }

    /// <summary>The authority's certificate, PEM.</summary>
    public string File { get; }

    /// <summary>Issues a certificate.</summary>
    /// <param name="commonName">Its common name.</param>
    /// <param name="addresses">The addresses of its host.</param>
    /// <param name="hosts">The names of its host.</param>
    /// <param name="usages">Its extended key usages; null for servers and clients.</param>
    /// <param name="fromHours">Start of the validity, hours from now.</param>
    /// <param name="toHours">End of the validity, hours from now.</param>
    public TestCertificate Issue(
        string commonName, string[]? addresses = null, string[]? hosts = null, string[]? usages = null, int fromHours = -24, int toHours = 24)
    {
        string name = $"{commonName}-{Guid.NewGuid():N}";
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={commonName}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([.. (usages ?? [ServerUsage, ClientUsage]).Select(u => new Oid(u))], critical: false));
        var names = new SubjectAlternativeNameBuilder();
        foreach (string address in addresses ?? [])
            names.AddIpAddress(IPAddress.Parse(address));

        foreach (string host in hosts ?? [])
            names.AddDnsName(host);

        if (addresses is not null || hosts is not null)
            request.CertificateExtensions.Add(names.Build());

        // Set the highest bit, so that DER needs a leading zero byte: the revocation check must cope with it.
        byte[] serial = RandomNumberGenerator.GetBytes(8);
        serial[0] |= 0x80;
        using X509Certificate2 signed = request.Create(_authority, _now.AddHours(fromHours), _now.AddHours(toHours), [0, .. serial]);
        X509Certificate2 certificate = PemFiles.ForTls(signed.CopyWithPrivateKey(key));
        _owned.Add(certificate);
        return new TestCertificate(
            _folder.Write(name + ".pem", certificate.ExportCertificatePem()), _folder.Write(name + ".key", key.ExportPkcs8PrivateKeyPem()), certificate);
    }

    /// <summary>Creates a revocation list, DER, and returns its path.</summary>
    public string Revoke(params IReadOnlyList<TestCertificate> certificates)
    {
        var list = new CertificateRevocationListBuilder();
        foreach (TestCertificate certificate in certificates)
            list.AddEntry(certificate.Certificate);

        string path = _folder.File($"{Guid.NewGuid():N}.crl");
        System.IO.File.WriteAllBytes(path, list.Build(_authority, BigInteger.One, _now.AddDays(1), HashAlgorithmName.SHA256));
        return path;
    }

    public void Dispose()
    {
        _owned.ForEach(o => o.Dispose());
        _authority.Dispose();
        _folder.Dispose();
    }
}
