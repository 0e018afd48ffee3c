using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Io.Os;
using Etcd.Server.Tls.Trust;

namespace Aspire.Hosting.Connections;

/// <summary>
/// A cluster's CA, and the one certificate that its members present to clients and to each other. The CA's key is never stored, so
/// that nobody can issue further certificates that others would trust.
/// </summary>
internal sealed class ClusterCertificates(string folder)
{
    private const string ServerUse = "1.3.6.1.5.5.7.3.1";
    private const string ClientUse = "1.3.6.1.5.5.7.3.2";

    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(365);
    private static readonly TimeSpan Reserve = TimeSpan.FromDays(30);

    // The last three are names under which containers reach this machine.
    private static readonly string[] Names = ["localhost", "*.dev.internal", "host.docker.internal", "host.containers.internal"];

    public string CaFile { get; } = Path.Combine(folder, "ca.crt");

    public string CertFile { get; } = Path.Combine(folder, "member.crt");

    public string KeyFile { get; } = Path.Combine(folder, "member.key");

    /// <summary>Uses the certificates in a directory, or creates new ones if they are missing or expire soon.</summary>
    public static ClusterCertificates Ensure(string folder, DateTimeOffset now)
    {
        var files = new ClusterCertificates(folder);
        if (!files.AreValid(now + Reserve))
            files.Create(now);

        return files;
    }

    private bool AreValid(DateTimeOffset then)
    {
        if (!File.Exists(CaFile) || !File.Exists(CertFile) || !File.Exists(KeyFile))
            return false;

        try
        {
            using X509Certificate2 member = PemFiles.WithKey(CertFile, File.ReadAllText(CertFile), File.ReadAllText(KeyFile));
            return member.NotAfter > then.LocalDateTime;
        }
        catch (CryptographicException)
        {
            // An interrupted start left a partial file.
            return false;
        }
    }

    private void Create(DateTimeOffset now)
    {
        DateTimeOffset from = now.AddDays(-1);
        DateTimeOffset until = now + Lifetime;
        using var caKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var caRequest = new CertificateRequest("CN=etcd of an Aspire AppHost", caKey, HashAlgorithmName.SHA256);
        caRequest.CertificateExtensions.Add(
            new X509BasicConstraintsExtension(certificateAuthority: true, hasPathLengthConstraint: true, pathLengthConstraint: 0, critical: true));
        caRequest.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        caRequest.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(caRequest.PublicKey, critical: false));
        using X509Certificate2 ca = caRequest.CreateSelfSigned(from, until);

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=etcd", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(
            new X509BasicConstraintsExtension(certificateAuthority: false, hasPathLengthConstraint: false, pathLengthConstraint: 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(ServerUse), new Oid(ClientUse)], critical: false));
        request.CertificateExtensions.Add(
            X509AuthorityKeyIdentifierExtension.CreateFromCertificate(ca, includeKeyIdentifier: true, includeIssuerAndSerial: false));
        var names = new SubjectAlternativeNameBuilder();
        foreach (string name in Names)
            names.AddDnsName(name);

        names.AddIpAddress(IPAddress.Loopback);
        names.AddIpAddress(IPAddress.IPv6Loopback);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 member = request.Create(ca, from, until, RandomNumberGenerator.GetBytes(16));

        Directory.CreateDirectory(Path.GetDirectoryName(CaFile)!);
        File.WriteAllText(CaFile, ca.ExportCertificatePem());
        File.WriteAllText(CertFile, member.ExportCertificatePem());
        PrivateFile.Write(KeyFile, key.ExportPkcs8PrivateKeyPem());
    }
}
