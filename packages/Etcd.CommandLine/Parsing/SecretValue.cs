using Etcd.Server.Primitives;

namespace Etcd.CommandLine.Parsing;

/// <summary>The value of a <see cref="Flag.Secret"/>. It prints as a mask.</summary>
/// <param name="Value">The text; empty if the flag was not given.</param>
public sealed record SecretValue(string Value)
{
    /// <inheritdoc/>
    public override string ToString() => Redaction.Mask;
}
