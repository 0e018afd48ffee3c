namespace Etcd.Server.Storage;

/// <summary>Reads of one state: either a published one, or a transaction's with its own writes.</summary>
internal interface IStoreReads
{
    /// <summary>The revision before the transaction's own writes; for a published state, its revision.</summary>
    long BaseRevision { get; }

    /// <summary>The revision of the last compaction; -1 if there was none.</summary>
    long CompactRevision { get; }

    /// <summary>Executes a query.</summary>
    /// <param name="query">The query.</param>
    /// <param name="result">Receives the result.</param>
    /// <returns>Ok, or why there is no result.</returns>
    ReadStatus Range(in RangeQuery query, RangeResult result);
}
