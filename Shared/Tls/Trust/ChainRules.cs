using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Etcd.Server.Tls.Trust;

/// <summary>
/// The certificate chain checks in which platforms differ from etcd or from each other. For example, OpenSSL ignores the
/// validity period of the last certificate of a partial chain. Each check returns the cause of a refusal, or null.
/// </summary>
/// <param name="IsServer">Whether the chain is a server's rather than a client's.</param>
/// <param name="Now">The current time, in UTC.</param>
internal sealed record ChainRules(bool IsServer, DateTime Now)
{
    private const string ServerUsage = "1.3.6.1.5.5.7.3.1";
    private const string ClientUsage = "1.3.6.1.5.5.7.3.2";
    private const string AnyUsage = "2.5.29.37.0";

    /// <summary>Whether a certificate claims to be issued by another. Does not check the signature.</summary>
    public static bool NamesIssuer(X509Certificate2 certificate, X509Certificate2 issuer) =>
        certificate.IssuerName.RawData.AsSpan().SequenceEqual(issuer.SubjectName.RawData);

    /// <summary>Checks a chain, from the leaf to its trust anchor.</summary>
    public string? Check(X509Certificate2[] path)
    {
        if (path.Length == 0)
            return CertificateErrors.UnknownAuthority;

        if (!path.Skip(1).All(CanIssue) || path.Skip(1).SkipLast(1).Any(c => c.Version < 3))
            return CertificateErrors.NotAuthority;

        if (path.SkipLast(1).Any(HasWeakSignature))
            return CertificateErrors.WeakSignature;

        return path.Select(CheckValidity).FirstOrDefault(cause => cause is not null) ?? (path.All(AllowsUsage) ? null : CertificateErrors.WrongUsage);
    }

    public string? CheckValidity(X509Certificate2 certificate)
    {
        (DateTime from, DateTime until) = (certificate.NotBefore.ToUniversalTime(), certificate.NotAfter.ToUniversalTime());
        return Now < from ? CertificateErrors.OfTime(Now, from) : Now > until ? CertificateErrors.OfTime(Now, until) : null;
    }

    // A version 1 root has no extensions to say that it is a CA.
    public static bool CanIssue(X509Certificate2 issuer) => issuer.Version < 3
        ? NamesIssuer(issuer, issuer)
        : issuer.Extensions.OfType<X509BasicConstraintsExtension>().Any(e => e.CertificateAuthority)
            && issuer.Extensions.OfType<X509KeyUsageExtension>().All(e => e.KeyUsages.HasFlag(X509KeyUsageFlags.KeyCertSign));

    // RSA with MD5; RSA (two identifiers), DSA and ECDSA with SHA-1.
    private static bool HasWeakSignature(X509Certificate2 certificate) => certificate.SignatureAlgorithm.Value
        is "1.2.840.113549.1.1.4" or "1.2.840.113549.1.1.5" or "1.3.14.3.2.29" or "1.2.840.10040.4.3" or "1.2.840.10045.4.1";

    public bool AllowsUsage(X509Certificate2 certificate) => certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>()
        .All(e => e.EnhancedKeyUsages.Cast<Oid>().Any(usage => usage.Value == AnyUsage || usage.Value == (IsServer ? ServerUsage : ClientUsage)));
}
