namespace Etcd.Server.Storage.Writes;

/// <summary>Spills a transaction's records to disk when there are too many for memory. Writer thread only.</summary>
internal interface IRecordSpill
{
    /// <summary>Moves the log's last segments to a file. They must be unpublished, and stay in memory if the disk is full.</summary>
    /// <param name="first">The first of them.</param>
    /// <returns>False if the disk is full.</returns>
    bool TrySpill(int first);
}
