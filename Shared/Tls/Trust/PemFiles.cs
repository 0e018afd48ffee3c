using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Primitives;

namespace Etcd.Server.Tls.Trust;

/// <summary>Loads certificates and keys. Unusable content causes a <see cref="CryptographicException"/> that names the file.</summary>
internal static class PemFiles
{
    private const string Ed25519 = "1.3.101.112";

    // In base64, the marker has one form for each alignment.
    private static readonly string[] Beginnings = ["-----BEGIN", "LS0tLS1CRUdJ", "LS0tLUJFR0lO", "LS0tQkVHSU4g"];

    /// <summary>The certificates of a CA file and those given inline; the system's roots if there are neither.</summary>
    public static ReloadingPemValue<TrustAnchors> Anchors(string? caFile, Action<Exception>? onStale = null, string? caData = null) => string.IsNullOrEmpty(caFile)
        ? new([], _ => caData is null ? TrustAnchors.OfSystem : new TrustAnchors(Inline(caData)))
        : new([caFile], pem => new TrustAnchors([.. Certificates(caFile, pem[0]), .. Inline(caData)]), onStale);

    /// <summary>Parses PEM files in base64, separated by commas.</summary>
    public static X509Certificate2Collection Inline(string? caData, string name = "CaData") =>
    [
        .. (caData?.Split(',') ?? []).Select(part => Decode(name, part)).SelectMany(pem => pem.Contains("PRIVATE KEY", StringComparison.Ordinal)
            ? throw new CryptographicException($"{name} has a private key; give clients only the certificate")
            : Certificates(name, pem)),
    ];

    /// <summary>
    /// Whether a text is PEM content, possibly in base64. If it was given instead of a path, errors must not quote it, because it
    /// may contain a key.
    /// </summary>
    public static bool IsContent(string? text) => Beginnings.Any(begin => text?.Contains(begin, StringComparison.Ordinal) == true);

    /// <summary>Decodes a PEM file from base64. The error quotes nothing of it.</summary>
    public static string Decode(string name, string base64)
    {
        byte[] pem = new byte[base64.Length];
        return Convert.TryFromBase64String(base64, pem, out int length)
            ? TextInput.DecodePem(pem[..length])
            : throw new CryptographicException($"{name} is not a PEM file in base64");
    }

    /// <summary>The certificate to present, with the intermediates that follow it in its file.</summary>
    public static ReloadingPemValue<SslStreamCertificateContext> Identity(string certFile, string keyFile, Action<Exception>? onStale = null) => new(
        [certFile, keyFile],
        pem => SslStreamCertificateContext.Create(ForTls(WithKey(certFile, pem[0], pem[1])), Certificates(certFile, pem[0]), offline: true),
        onStale);

    /// <summary>Parses all certificates of a file; at least one.</summary>
    public static X509Certificate2Collection Certificates(string file, string pem)
    {
        var all = new X509Certificate2Collection();
        try
        {
            Import(all, pem);
        }
        catch (CryptographicException e)
        {
            throw new CryptographicException($"{file}: {e.Message}", e);
        }

        return all.Count > 0 ? all : throw new CryptographicException($"{file} has no PEM certificate");
    }

    public static void Import(X509Certificate2Collection into, string pem) => into.ImportFromPem(WithoutMarks(pem));

    /// <summary>Parses the first certificate of a file, and its private key.</summary>
    public static X509Certificate2 WithKey(string file, string pem, string keyPem)
    {
        try
        {
            var certificate = X509Certificate2.CreateFromPem(WithoutMarks(pem), WithoutMarks(keyPem));
            using ECDsa? key = certificate.GetECDsaPrivateKey();
            EcKeys.RequireMatchingHalves(key);
            return certificate;
        }
        catch (Exception e) when (e is ArgumentException or CryptographicException)
        {
            string cause = Certificates(file, pem)[0].GetKeyAlgorithm() == Ed25519
                ? ".NET cannot use an Ed25519 key for TLS; issue the certificate with an ECDSA or RSA key"
                : "the private key does not match the certificate, is corrupt, or is not unencrypted PEM";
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

    /// <summary>Concatenated files can have a byte order mark before any block, which .NET would then skip.</summary>
    private static string WithoutMarks(string pem) => pem.Replace('\uFEFF', '\n');
}
