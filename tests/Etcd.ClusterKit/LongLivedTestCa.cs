using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.TestKit.Processes;

namespace Etcd.ClusterKit;

/// <summary>An authority that is valid for a year. <see cref="TestCa"/> expires within days, which is a finding.</summary>
internal sealed class LongLivedTestCa : IDisposable
{
    private readonly TempFolder _folder;
    private readonly X509Certificate2 _certificate;
    private readonly DateTimeOffset _start = DateTimeOffset.UtcNow.AddHours(-1);

    public LongLivedTestCa(TempFolder folder)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=authority", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, critical: true));
        (_folder, _certificate) = (folder, request.CreateSelfSigned(_start, _start.AddYears(1)));
        File = folder.Write("authority.pem", _certificate.ExportCertificatePem());
    }

    public string File { get; }

    /// <summary>Writes a certificate for loopback, or replaces the one with that name.</summary>
    public (string File, string Key) Issue(string name, int days)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 signed = request.Create(_certificate, _start, _start.AddDays(days), [1, .. RandomNumberGenerator.GetBytes(8)]);
        return (_folder.Write(name + ".pem", signed.ExportCertificatePem()), _folder.Write(name + ".key", key.ExportPkcs8PrivateKeyPem()));
    }

    public void Dispose() => _certificate.Dispose();
}
