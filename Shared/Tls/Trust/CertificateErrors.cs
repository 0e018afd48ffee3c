using System.Globalization;
using System.Net;
using System.Security.Cryptography.X509Certificates;

namespace Etcd.Server.Tls.Trust;

/// <summary>Describes certificate errors in the words of Go's crypto/x509 and of etcd.</summary>
internal static class CertificateErrors
{
    /// <summary>The client did not present a certificate.</summary>
    public const string Missing = "tls: client didn't provide a certificate";

    /// <summary>The certificate has no allowed name.</summary>
    public const string NameNotAllowed = "client certificate authentication failed";

    /// <summary>Precedes the cause of a failed verification in a member's log.</summary>
    public const string Prefix = "tls: failed to verify certificate: ";

    public const string UnknownAuthority = "x509: certificate signed by unknown authority";
    public const string NotAuthority = UnknownAuthority + " (its issuer may not sign certificates)";
    public const string WeakSignature = UnknownAuthority + " (SHA-1 and MD5 signatures are insecure)";
    public const string WrongUsage = "x509: certificate specifies an incompatible key usage";

    private const string Untimely = "x509: certificate has expired or is not yet valid";

    private const X509ChainStatusFlags NoAuthority =
        X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.NotSignatureValid;

    private const X509ChainStatusFlags ForbiddenName =
        X509ChainStatusFlags.HasNotPermittedNameConstraint | X509ChainStatusFlags.HasExcludedNameConstraint | X509ChainStatusFlags.InvalidNameConstraints;

    /// <summary>Describes the errors that the platform found in a chain; null if there are only ignored flags.</summary>
    public static string? Of(X509Chain chain, X509ChainStatusFlags ignored)
    {
        X509ChainStatusFlags all = X509ChainStatusFlags.NoError;
        foreach (X509ChainStatus status in chain.ChainStatus)
            all |= status.Status & ~ignored;

        return all == X509ChainStatusFlags.NoError ? null
            : (all & NoAuthority) != 0 ? UnknownAuthority
            : (all & ForbiddenName) != 0 ? "x509: a root or intermediate certificate is not authorized to sign for this name"
            : all.HasFlag(X509ChainStatusFlags.NotTimeValid) ? Untimely
            : all.HasFlag(X509ChainStatusFlags.NotValidForUsage) ? WrongUsage
            : all.HasFlag(X509ChainStatusFlags.InvalidBasicConstraints) ? "x509: the chain violates a CA or path length constraint"
            : all.HasFlag(X509ChainStatusFlags.HasNotSupportedCriticalExtension) ? "x509: unhandled critical extension"
            : $"x509: invalid chain ({all})";
    }

    /// <summary>Describes a revoked certificate.</summary>
    /// <param name="certificate">The certificate.</param>
    public static string Revoked(X509Certificate2 certificate)
    {
        // A serial number whose highest bit is set starts with a zero byte.
        ReadOnlySpan<byte> serial = certificate.SerialNumberBytes.Span;
        return $"transport: certificate serial {Convert.ToHexStringLower(serial.TrimStart((byte)0))} revoked";
    }

    /// <summary>Describes a certificate whose addresses do not include the required one.</summary>
    /// <param name="names">The certificate's addresses.</param>
    /// <param name="wanted">The required address.</param>
    public static string ValidFor(IEnumerable<string> names, string wanted) => $"x509: certificate is valid for {string.Join(", ", names)}, not {wanted}";

    /// <summary>Describes a time outside the validity period.</summary>
    public static string OfTime(DateTime now, DateTime bound) =>
        $"{Untimely}: current time {Rfc3339(now)} is {(now > bound ? "after" : "before")} {Rfc3339(bound)}";

    /// <summary>Describes a certificate that does not name a host.</summary>
    public static string OfName(X509Certificate2 certificate, string host)
    {
        X509SubjectAlternativeNameExtension? names = certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().FirstOrDefault();
        bool isAddress = IPAddress.TryParse(host, out _);
        string[] known = isAddress ? [.. names?.EnumerateIPAddresses().Select(a => a.ToString()) ?? []] : [.. names?.EnumerateDnsNames() ?? []];
        return known.Length > 0 ? ValidFor(known, host)
            : isAddress ? $"x509: cannot validate certificate for {host} because it doesn't contain any IP SANs"
            : names is null && certificate.MatchesHostname(host) ? "x509: certificate relies on legacy Common Name field, use SANs instead"
            : $"x509: certificate is not valid for any names, but wanted to match {host}";
    }

    private static string Rfc3339(DateTime time) => time.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
