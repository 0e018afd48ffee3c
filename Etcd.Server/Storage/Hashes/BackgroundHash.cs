using Etcd.Server.Primitives;

namespace Etcd.Server.Storage.Hashes;

/// <summary>
/// Hashes a store's history off the caller's thread: it visits every record, and the caller may have connections to serve.
/// </summary>
internal static class BackgroundHash
{
    /// <summary>The hash up to a revision, 0 for the current one; valid if the status is Ok.</summary>
    public static Task<HashResult> HashKvAsync(
        this MvccStore store, long revision, bool readsValues, CancellationToken cancellation) => LongRunningWork.RunAsync(
        () =>
        {
            ReadStatus status = store.HashKv(revision, readsValues, cancellation, out HistoryHash hash, out long current);
            return new HashResult(status, hash, current);
        },
        cancellation);
}

/// <summary>The result of hashing a store's history.</summary>
/// <param name="Status">Whether the revision could be read.</param>
/// <param name="Hash">The hash.</param>
/// <param name="CurrentRevision">The store's revision.</param>
internal readonly record struct HashResult(ReadStatus Status, HistoryHash Hash, long CurrentRevision);
