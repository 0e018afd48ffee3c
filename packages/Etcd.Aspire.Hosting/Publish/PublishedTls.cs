using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Tls.Trust;

namespace Aspire.Hosting.Publish;

/// <summary>Client TLS from a CA that the members share.</summary>
/// <param name="IssuingCa">The CA with its key, for the members only.</param>
/// <param name="CaData">What clients trust. It is not derived from the other, because it has two CAs during a rotation.</param>
/// <param name="Plaintext">The stage of a move to TLS.</param>
internal sealed record PublishedTls(ParameterResource IssuingCa, ParameterResource CaData, EtcdPlaintext Plaintext)
{
    public bool IsUsedByServices => Plaintext != EtcdPlaintext.Preferred;

    /// <summary>Checks the values that are known by now. Publishers restart all members at once, so a wrong one is an outage.</summary>
    public string? FindProblem(IDistributedApplicationBuilder builder)
    {
        try
        {
            X509Certificate2Collection trusted = PemFiles.Inline(RequiredSecret.Find(builder, CaData.Name), CaData.Name);
            if (RequiredSecret.Find(builder, IssuingCa.Name) is not { } secret)
                return null;

            string pem = PemFiles.Decode(IssuingCa.Name, secret);
            PemFiles.WithKey(IssuingCa.Name, pem, pem).Dispose();
            bool isTrusted = PemFiles.Certificates(IssuingCa.Name, pem).Any(c => trusted.Any(t => t.Equals(c) || ChainRules.NamesIssuer(c, t)));
            return isTrusted || trusted.Count == 0 ? null : $"{CaData.Name} lacks the CA of {IssuingCa.Name}, so no service would trust the members.";
        }
        catch (CryptographicException e)
        {
            return e.Message;
        }
    }
}
