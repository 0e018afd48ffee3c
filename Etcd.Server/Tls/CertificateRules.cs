using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Auth;
using Etcd.Server.Primitives;
using Etcd.Server.Tls.Trust;

namespace Etcd.Server.Tls;

/// <summary>
/// What a certificate must satisfy besides verification: a permitted name, and no entry in the revocation list. Any thread. The revocation list is
/// read again for every connection, as in etcd, so that it can be replaced while the member runs.
/// </summary>
/// <param name="Names">The permitted common names; empty for any.</param>
/// <param name="Hostnames">The certificate must have one of these as an alternative name; empty for any.</param>
/// <param name="CrlFile">The revocation list (RFC 5280, DER or PEM); empty for none.</param>
internal sealed record CertificateRules(IReadOnlyList<string> Names, IReadOnlyList<string> Hostnames, string CrlFile)
{
    /// <summary>Whether the certificate has a permitted name.</summary>
    public bool AllowName(X509Certificate2 certificate) =>
        (Names.Count == 0 || Names.Contains(CertificateName.Of(certificate), StringComparer.Ordinal))
        && (Hostnames.Count == 0 || Hostnames.Any(h => certificate.MatchesHostname(h, allowWildcards: true, allowCommonName: false)));

    /// <summary>Returns which of the certificates is revoked; null if none is. If the list cannot be read, every certificate is refused.</summary>
    /// <param name="certificates">A certificate and the chain that was sent with it.</param>
    /// <param name="path">The chain that was built, which may have intermediates that were not sent.</param>
    public string? FindRevoked(X509Certificate2[] certificates, params IEnumerable<X509Certificate2> path)
    {
        if (CrlFile.Length == 0)
            return null;

        try
        {
            foreach ((int index, byte[] list) in Split(File.ReadAllBytes(CrlFile)).Index())
            {
                var revoked = CertificateRevocationListBuilder.Load(list, out _);
                string issuer = IssuerOf(list);
                // Serial numbers are unique only within a CA. But etcd applies the first list to all that was sent, whoever issued it.
                IEnumerable<X509Certificate2> covered =
                    certificates.Concat(path).Where(c => c.IssuerName.Name == issuer).Concat(index == 0 ? certificates : []);
                if (covered.FirstOrDefault(c => revoked.RemoveEntry(c.SerialNumberBytes.Span)) is { } found)
                    return CertificateErrors.Revoked(found);
            }

            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or AsnContentException)
        {
            return $"the list of revoked certificates cannot be read: {e.Message}";
        }
    }

    /// <summary>Splits a file into its revocation lists, in DER. A corrupt PEM block is an error instead of being skipped.</summary>
    private static IEnumerable<byte[]> Split(byte[] file)
    {
        const string Begin = "-----BEGIN X509 CRL-----";
        string[] parts = TextInput.DecodePem(file).Split(Begin);
        return parts.Length == 1 ? [file] : parts.Skip(1).Select(part => Decode(Begin + part));

        static byte[] Decode(string pem) => PemEncoding.TryFind(pem, out PemFields fields)
            ? Convert.FromBase64String(pem[fields.Base64Data])
            : throw new CryptographicException("a PEM block is malformed");
    }

    /// <summary>The issuer follows an optional version and the signature algorithm (RFC 5280, section 5.1).</summary>
    private static string IssuerOf(byte[] list)
    {
        AsnReader fields = new AsnReader(list, AsnEncodingRules.DER).ReadSequence().ReadSequence();
        if (fields.PeekTag() == Asn1Tag.Integer)
            fields.ReadInteger();

        fields.ReadSequence();
        return new X500DistinguishedName(fields.ReadEncodedValue().Span).Name;
    }
}
