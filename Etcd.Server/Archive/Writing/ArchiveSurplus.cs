namespace Etcd.Server.Archive.Writing;

/// <summary>Committed entries in a member's lineage that its cluster lacks.</summary>
/// <param name="Evidence">What the archive has, for the operator.</param>
/// <param name="Time">When a successor began, or else the end of the second of the last such entry, in Unix milliseconds.</param>
internal sealed record ArchiveSurplus(string Evidence, long Time)
{
    /// <summary>Whether they follow a recovery or a forced start at this deployment's addresses, after the cluster's last sign of life there.</summary>
    public bool IsSuccessor { get; init; }

    /// <summary>Whether a cluster is writing the lineage; null until it has been watched for long enough.</summary>
    public bool? IsWritten { get; init; }
}
