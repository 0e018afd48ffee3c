namespace Etcd.Server.Archive.Writing;

/// <summary>Evidence that a member's lineage in the archive has committed entries that the member's cluster lacks.</summary>
/// <param name="Evidence">A description of the entries, for the operator.</param>
/// <param name="Time">
/// When a successor cluster began, or else the end of the second of the last such entry, in Unix milliseconds.
/// </param>
internal sealed record UnknownArchiveEntries(string Evidence, long Time)
{
    /// <summary>
    /// Whether the entries come from a successor: a recovery or a forced start at this deployment's addresses, after this cluster's
    /// last activity there.
    /// </summary>
    public bool IsSuccessor { get; init; }

    /// <summary>Whether a cluster is writing the lineage; null until it has been watched for long enough.</summary>
    public bool? HasActiveWriter { get; init; }
}
