namespace Etcd.Server.Primitives;

/// <summary>A password, token or key. It prints as a mask, also as part of a record. Read <see cref="Value"/> only to use it.</summary>
internal sealed record Secret(string Value)
{
    /// <summary>The lines that are not empty, without surrounding white space.</summary>
    public string[] Lines() => Value.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    /// <inheritdoc/>
    public override string ToString() => Redaction.Mask;
}
