namespace Aspire.Hosting.Publish;

/// <summary>Client TLS from a CA that the members share.</summary>
/// <param name="IssuingCa">The CA with its key, for the members only.</param>
/// <param name="CaData">What clients trust. It is not derived from the other, because it has two CAs during a rotation.</param>
/// <param name="Plaintext">The stage of a move to TLS.</param>
internal sealed record PublishedTls(ParameterResource IssuingCa, ParameterResource CaData, EtcdPlaintext Plaintext)
{
    public bool IsUsedByServices => Plaintext != EtcdPlaintext.Preferred;
}
