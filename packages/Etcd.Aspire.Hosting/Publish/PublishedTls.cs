using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Tls;
using Etcd.Server.Tls.Trust;

namespace Aspire.Hosting.Publish;

/// <summary>Client TLS from a CA that the members share.</summary>
/// <param name="IssuingCa">The CA with its key, for the members only.</param>
/// <param name="CaData">What clients trust. It is not derived from the other, because it has two CAs during a rotation.</param>
/// <param name="Plaintext">The stage of a move to TLS.</param>
internal sealed record PublishedTls(ParameterResource IssuingCa, ParameterResource CaData, EtcdPlaintext Plaintext)
{
    public bool IsUsedByServices => Plaintext != EtcdPlaintext.Preferred;

    /// <summary>Whether clients trust a CA that may be older than this release. Call it only if <see cref="FindProblem"/> finds none.</summary>
    public static bool MayHaveEarlierCa(IDistributedApplicationBuilder builder, string cluster) =>
        PemFiles.Inline(RequiredSecret.Find(builder, $"{cluster}-ca-data"), "ca-data")
            .Any(static ca => !ca.Subject.StartsWith(IssuingCaSubject.Prefix, StringComparison.Ordinal));

    /// <summary>Checks the values that are known by now. Publishers restart all members at once, so a wrong one is an outage.</summary>
    public static string? FindProblem(IDistributedApplicationBuilder builder, string cluster)
    {
        (string issuingCa, string caData) = ($"{cluster}-issuing-ca", $"{cluster}-ca-data");
        try
        {
            X509Certificate2Collection trusted = PemFiles.Inline(RequiredSecret.Find(builder, caData), caData);
            if (RequiredSecret.Find(builder, issuingCa) is not { } secret)
                return null;

            string pem = PemFiles.Decode(issuingCa, secret);
            PemFiles.WithKey(issuingCa, pem, pem).Dispose();
            bool isTrusted = PemFiles.Certificates(issuingCa, pem).Any(c => trusted.Any(t => t.Equals(c) || ChainRules.NamesIssuer(c, t)));
            return isTrusted || trusted.Count == 0 ? null : $"{caData} lacks the CA of {issuingCa}, so no service would trust the members.";
        }
        catch (CryptographicException e)
        {
            return e.Message;
        }
    }
}
