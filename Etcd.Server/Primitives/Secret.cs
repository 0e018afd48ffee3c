namespace Etcd.Server.Primitives;

/// <summary>The value of a flag that must not appear in logs or errors.</summary>
internal sealed record Secret(string Value)
{
    /// <summary>The lines that are not empty, without surrounding white space.</summary>
    public string[] Lines() => Value.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    /// <inheritdoc/>
    public override string ToString() => "(hidden)";
}
