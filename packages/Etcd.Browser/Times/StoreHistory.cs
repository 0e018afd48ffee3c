using Etcd.Client;
using Etcd.Protocol.Errors;

namespace Etcd.Browser.Times;

/// <summary>How far back a store can be read.</summary>
/// <param name="OldestRevision">The oldest revision that was not compacted.</param>
/// <param name="NewestRevision">The newest one.</param>
/// <param name="OldestTime">The oldest time whose revision is known; null if the store knows no times.</param>
internal sealed record StoreHistory(long OldestRevision, long NewestRevision, DateTimeOffset? OldestTime)
{
    /// <summary>Finds the oldest and newest readable revisions.</summary>
    /// <param name="client">The store.</param>
    /// <param name="readable">A key that may be read. It need not exist.</param>
    /// <param name="oldest">The oldest revision at the last check; 1 for the first check.</param>
    /// <param name="cancellationToken">Cancels the search.</param>
    public static async Task<StoreHistory> ReadAsync(EtcdClient client, EtcdKey readable, long oldest, CancellationToken cancellationToken)
    {
        DateTimeOffset? oldestTime = await new RevisionClock(client).FindOldestAsync(cancellationToken);
        long newest = (await client.Kv.GetRangeAsync(EtcdRange.Single(readable), new() { CountOnly = true }, cancellationToken)).Header.Revision;

        // No response reports the compaction revision, but reading a compacted revision fails. Usually nothing was compacted since the last
        // check. Otherwise a binary search finds the oldest readable revision.
        if (await CanReadAsync(client.Kv, readable, oldest, cancellationToken))
            return new(oldest, newest, oldestTime);

        long refused = oldest;
        long read = newest;
        while (read - refused > 1)
        {
            long middle = (refused + read) / 2;
            bool isThere = await CanReadAsync(client.Kv, readable, middle, cancellationToken);
            (refused, read) = isThere ? (refused, middle) : (middle, read);
        }

        return new(read, newest, oldestTime);
    }

    private static async Task<bool> CanReadAsync(IEtcdKv kv, EtcdKey key, long revision, CancellationToken cancellationToken)
    {
        try
        {
            await kv.GetRangeAsync(EtcdRange.Single(key), new() { CountOnly = true, Revision = revision, Serializable = true }, cancellationToken);
            return true;
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.Compacted)
        {
            return false;
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.FutureRevision)
        {
            // This member is behind. What it does not have yet was not compacted.
            return true;
        }
    }
}
