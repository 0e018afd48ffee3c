namespace Etcd.Server.Primitives;

/// <summary>Names a state that is prepared to replace the keys and leases of the running cluster.</summary>
/// <param name="Id">The index of the log entry that began the preparation. So ids grow, and no two preparations have the same one.</param>
/// <param name="Sha256">The SHA-256 of the state's database, in lower-case hexadecimal digits.</param>
internal readonly record struct PreparedStateName(LogIndex Id, string Sha256)
{
    /// <inheritdoc/>
    public override string ToString() => $"{Id} ({Sha256})";
}
