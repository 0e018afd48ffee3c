namespace Etcd.Server.Compaction;

/// <summary>
/// Decides when to compact history automatically, and up to which revision. A state machine without side effects: the caller polls
/// <see cref="Next"/>, runs the compaction and reports it to <see cref="Done"/>. Until then, no other compaction is returned. One thread
/// at a time.
/// </summary>
internal interface ICompactionRetention
{
    /// <summary>How long to wait before a failed compaction is retried.</summary>
    TimeSpan RetryInterval { get; }

    /// <summary>Advances to the current time.</summary>
    /// <param name="revision">The store's revision.</param>
    /// <param name="isPaused">Whether another member compacts now. The schedule keeps recording revisions.</param>
    /// <returns>The revision to compact; null for none.</returns>
    long? Next(long revision, bool isPaused);

    /// <summary>Reports the end of a compaction.</summary>
    /// <param name="revision">The revision.</param>
    /// <param name="succeeded">Whether history is compacted up to the revision, by this request or an earlier one.</param>
    void Done(long revision, bool succeeded);
}
