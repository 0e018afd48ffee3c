using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Io.Os;
using Etcd.Server.Primitives;
using Etcd.Server.Tls.Trust;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Tls;

/// <summary>
/// Self-signed certificates (--auto-tls, --peer-auto-tls), in the directory "fixtures" beside the data, as in etcd. Each is its own
/// CA, so a client that wants to verify the member needs the file. They name the hosts of the listen URLs and, unlike etcd's, of the
/// advertised URLs. An existing certificate is reused unless it has expired when the member starts.
/// </summary>
internal static class SelfSignedCertificates
{
    /// <summary>Creates the certificates that the flags ask for.</summary>
    /// <param name="options">The flags.</param>
    /// <param name="clock">The clock.</param>
    /// <param name="log">Logs what is created.</param>
    /// <returns>The flags with the certificate files filled in.</returns>
    /// <exception cref="IOException">A file cannot be written.</exception>
    public static ServerOptions Provide(ServerOptions options, TimeProvider clock, ILogger log)
    {
        if (options.AutoTls && options.CertFile.Length > 0)
        {
            TlsLogMessages.AutoTlsIgnored(log, "client");
        }
        else if (options.AutoTls)
        {
            (string cert, string key) = Make(options, "client", [.. options.ListenClientUrls, .. options.ListenMetricsUrls, .. options.AdvertiseClientUrls], clock, log);
            options = options with { CertFile = cert, KeyFile = key };
        }

        if (options.PeerAutoTls && options.PeerCertFile.Length > 0)
        {
            TlsLogMessages.AutoTlsIgnored(log, "peer");
        }
        else if (options.PeerAutoTls)
        {
            (string cert, string key) = Make(options, "peer", [.. options.ListenPeerUrls, .. options.InitialAdvertisePeerUrls], clock, log);
            options = options with { PeerCertFile = cert, PeerKeyFile = key, PeersAreSelfSigned = true };
        }

        return options;
    }

    private static (string CertFile, string KeyFile) Make(
        ServerOptions options, string kind, IReadOnlyList<EtcdUrl> urls, TimeProvider clock, ILogger log)
    {
        string folder = Path.Combine(Path.GetFullPath(options.EffectiveDataDir), "fixtures", kind);
        (string certFile, string keyFile) = (Path.Combine(folder, "cert.pem"), Path.Combine(folder, "key.pem"));
        DateTimeOffset now = clock.GetUtcNow();
        if (IsUsable(certFile, keyFile, now))
            return (certFile, keyFile);

        OsFileSystem.Instance.CreateDirectoryDurably(folder);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        DateTimeOffset end = now.AddYears(options.SelfSignedCertValidityYears);
        using X509Certificate2 certificate = Request(key, urls).CreateSelfSigned(now.AddMinutes(-5), end);
        TlsLogMessages.CertificateMade(log, certFile, end.UtcDateTime.ToString("O", System.Globalization.CultureInfo.InvariantCulture));
        PrivateFile.Write(keyFile, key.ExportECPrivateKeyPem() + "\n");
        PrivateFile.Write(certFile, certificate.ExportCertificatePem() + "\n");
        return (certFile, keyFile);
    }

    private static bool IsUsable(string certFile, string keyFile, DateTimeOffset now)
    {
        try
        {
            using X509Certificate2 present = PemFiles.WithKey(certFile, File.ReadAllText(certFile), File.ReadAllText(keyFile));
            return present.NotAfter.ToUniversalTime() > now.UtcDateTime;
        }
        catch (Exception e)
            when (e is CryptographicException or ArgumentException or NotSupportedException or FileNotFoundException or DirectoryNotFoundException)
        {
            // There are none, a crash interrupted their creation, or they are corrupt.
            return false;
        }
    }

    private static CertificateRequest Request(ECDsa key, IReadOnlyList<EtcdUrl> urls)
    {
        CertificateRequest request = new MemberCertificate(MemberCertificate.HostsOf(urls), IsAlsoClient: true).Request("O=etcd", key);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(certificateAuthority: true, false, 0, critical: true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature | X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        return request;
    }
}
