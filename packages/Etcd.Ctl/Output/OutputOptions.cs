namespace Etcd.Ctl.Output;

/// <summary>The output options.</summary>
/// <param name="Format">The format: fields, json, protobuf, simple or table.</param>
/// <param name="IsHex">Whether to show keys, values and ids in hexadecimal.</param>
internal sealed record OutputOptions(string Format, bool IsHex)
{
    /// <summary>Whether to leave out keys in the simple format.</summary>
    public bool HasOnlyValues { get; init; }
}
