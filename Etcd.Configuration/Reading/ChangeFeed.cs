using System.Diagnostics;
using Etcd.Client;

namespace Etcd.Configuration.Reading;

/// <summary>
/// Watches the provider's ranges and detects silence. The client resumes watches by itself. The feed ends only if history was compacted, a member
/// refuses the watch, or it has been uncertain for too long whether changes were missed.
/// </summary>
internal sealed class ChangeFeed(IEtcdClient client, IReadOnlyList<EtcdRange> roots, TimeSpan staleAfter, TimeProvider clock)
{
    // Several probes per period, so that a lost one does not end a healthy watch.
    private const int QuestionsPerLimit = 4;

    private readonly long[] _heard = new long[roots.Count];
    private volatile bool _hasHeard;

    /// <summary>Whether the application is holding up the delivery, so that silence is not etcd's.</summary>
    public Func<bool> IsHeldUp { private get; init; } = static () => false;

    /// <summary>Whether all keys are in one range, so that a single watch reports every change.</summary>
    public bool IsSingle => roots.Count == 1;

    /// <summary>When the range that has been silent for longest was last confirmed, as a timestamp of the clock; null if none ever was.</summary>
    public long? OldestWord => _hasHeard ? roots.Select((_, i) => Volatile.Read(ref _heard[i])).Min() : null;

    /// <summary>Records that all ranges are up to date now.</summary>
    public void Heard()
    {
        long now = clock.GetTimestamp();
        for (int i = 0; i < _heard.Length; i++)
            Volatile.Write(ref _heard[i], now);
        _hasHeard = true;
    }

    /// <summary>
    /// Delivers all changes from a revision on. Changes of one range are delivered in order, one at a time; different ranges run in parallel. Ends
    /// only with an exception.
    /// </summary>
    /// <param name="cluster">The id of the cluster that the revisions belong to.</param>
    /// <param name="startRevision">The first revision to deliver.</param>
    /// <param name="take">Processes a batch.</param>
    /// <param name="known">Returns the revision up to which everything is known.</param>
    /// <param name="isKnown">Whether everything up to a revision is known.</param>
    /// <param name="cancellation">Ends the feed.</param>
    /// <exception cref="StoreReplacedException">The store's revision is lower than before, or another cluster answered.</exception>
    /// <exception cref="EtcdClusterChangedException">The watch reached another cluster.</exception>
    public async Task RunAsync(
        ulong cluster,
        long startRevision,
        Func<int, EtcdWatchBatch, CancellationToken, Task> take,
        Func<long> known,
        Func<long, bool> isKnown,
        CancellationToken cancellation)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task[] running = [AskAsync(cluster, startRevision - 1, known, isKnown, ending.Token), .. roots.Select((_, i) => WatchAsync(i, cluster, startRevision, take, ending.Token))];
        Task first = await Task.WhenAny(running).ConfigureAwait(false);
        await ending.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
        await first.ConfigureAwait(false);
        throw new EtcdConfigurationException("The watch has ended.");
    }

    private async Task WatchAsync(
        int root, ulong cluster, long startRevision, Func<int, EtcdWatchBatch, CancellationToken, Task> take, CancellationToken cancellation)
    {
        var options = new EtcdWatchOptions { ClusterId = cluster, StartRevision = startRevision, ReportProgress = true, ReportCreated = true };
        await foreach (EtcdWatchBatch batch in client.Watch.WatchAsync(roots[root], options, cancellation).ConfigureAwait(false))
        {
            await take(root, batch, cancellation).ConfigureAwait(false);
            Volatile.Write(ref _heard[root], clock.GetTimestamp());
        }
    }

    private async Task AskAsync(ulong cluster, long highest, Func<long> known, Func<long, bool> isKnown, CancellationToken cancellation)
    {
        if (staleAfter == Timeout.InfiniteTimeSpan)
            await Task.Delay(Timeout.Infinite, cancellation).ConfigureAwait(false);
        long begun = clock.GetTimestamp();
        using var timer = new PeriodicTimer(staleAfter / QuestionsPerLimit, clock);
        while (await timer.WaitForNextTickAsync(cancellation).ConfigureAwait(false))
        {
            if (IsHeldUp())
                begun = clock.GetTimestamp();
            // A new feed gets the full period, even if etcd was last heard from long ago.
            if (clock.GetElapsedTime(Math.Max(begun, OldestWord ?? begun)) >= staleAfter)
                throw new TimeoutException($"No contact with etcd for {staleAfter}.");
            highest = Math.Max(highest, known());
            await AskOnceAsync(cluster, highest, isKnown, cancellation).ConfigureAwait(false);
        }
    }

    // If the store is not newer than what is known, there is nothing to report. etcd would then not answer a progress request, since the watch starts
    // in the future. If the store is newer, the watch itself must confirm it: an answered read proves nothing about the watch.
    private async Task AskOnceAsync(ulong cluster, long highest, Func<long, bool> isKnown, CancellationToken cancellation)
    {
        var options = new EtcdRangeOptions { CountOnly = true, Timeout = staleAfter / QuestionsPerLimit };
        // Runs in an activity that is not recorded, because no user made this request.
        using Activity unrecorded = new Activity("etcd.configuration.ask").Start();
        try
        {
            EtcdRangeResult answer = await client.Kv.GetRangeAsync(roots[0], options, cancellation).ConfigureAwait(false);
            if (cluster != 0 && answer.Header.ClusterId != 0 && answer.Header.ClusterId != cluster)
                throw StoreReplacedException.ByAnotherCluster(cluster, answer.Header.ClusterId);
            // If the store was wiped or restored, a watch that starts at a higher revision would stay silent until the store has caught up.
            if (answer.Header.Revision < highest)
                throw StoreReplacedException.GoneBack(highest, answer.Header.Revision);
            if (isKnown(answer.Header.Revision))
                Heard();
            else
                await client.Watch.RequestProgressAsync(cancellation).ConfigureAwait(false);
        }
        catch (EtcdException)
        {
            // Ignore it: if etcd stays silent, AskAsync times out.
        }
    }
}
