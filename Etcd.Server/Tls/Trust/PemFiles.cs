using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Etcd.Server.Tls.Trust;

/// <summary>Loads certificates and keys. Unusable content causes a <see cref="CryptographicException"/> that names the file.</summary>
internal static class PemFiles
{
    private const string Ed25519 = "1.3.101.112";

    /// <summary>The certificates of a CA file; the system's roots if no file is named.</summary>
    public static Reloaded<TrustAnchors> Anchors(string? caFile, Action<Exception>? onStale = null) => string.IsNullOrEmpty(caFile)
        ? new([], static _ => TrustAnchors.OfSystem)
        : new([caFile], pem => new TrustAnchors(Certificates(caFile, pem[0])), onStale);

    /// <summary>The certificate to present, with the intermediates that follow it in its file.</summary>
    public static Reloaded<SslStreamCertificateContext> Identity(string certFile, string keyFile, Action<Exception>? onStale = null) => new(
        [certFile, keyFile],
        pem => SslStreamCertificateContext.Create(ForTls(WithKey(certFile, pem[0], pem[1])), Certificates(certFile, pem[0]), offline: true),
        onStale);

    /// <summary>Parses all certificates of a file; at least one.</summary>
    private static X509Certificate2Collection Certificates(string file, string pem)
    {
        var all = new X509Certificate2Collection();
        try
        {
            all.ImportFromPem(pem);
        }
        catch (CryptographicException e)
        {
            throw new CryptographicException($"{file}: {e.Message}", e);
        }

        return all.Count > 0 ? all : throw new CryptographicException($"{file} has no PEM certificate");
    }

    /// <summary>Parses the first certificate of a file, and its private key.</summary>
    private static X509Certificate2 WithKey(string file, string pem, string keyPem)
    {
        try
        {
            return X509Certificate2.CreateFromPem(pem, keyPem);
        }
        catch (Exception e) when (e is ArgumentException or CryptographicException)
        {
            string cause = Certificates(file, pem)[0].GetKeyAlgorithm() == Ed25519
                ? ".NET cannot use an Ed25519 key for TLS; issue the certificate with an ECDSA or RSA key"
                : "the private key does not match the certificate, or is not unencrypted PEM";
            // No inner exception: clients report the innermost message.
            throw new CryptographicException($"{file}: {cause}");
        }
    }

    /// <summary>
    /// SChannel and Apple's TLS need the key in a key store, where a round trip through PKCS #12 puts it. Takes ownership of the certificate.
    /// </summary>
    public static X509Certificate2 ForTls(X509Certificate2 certificate)
    {
        if (OperatingSystem.IsLinux())
            return certificate;

        using (certificate)
            return X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), null);
    }
}
