using System.Diagnostics;
using Etcd.Client;
using Etcd.Configuration.Mapping;

namespace Etcd.Configuration.Reading;

/// <summary>
/// Watches the provider's ranges and detects silence. The client resumes watches by itself. The feed ends only if history was compacted, a member
/// refuses the watch, or it has been uncertain for too long whether changes were missed.
/// </summary>
internal sealed class ChangeFeed(IEtcdClient client, IReadOnlyList<EtcdRange> roots, TimeSpan staleAfter, TimeProvider clock)
{
    // Several probes per period, so that a lost one does not end a healthy watch.
    private const int ProbesPerPeriod = 4;

    private readonly long[] _confirmedAt = new long[roots.Count];
    private volatile bool _wasConfirmed;

    /// <summary>Whether the application is blocking the delivery of changes, in which case silence is not etcd's fault.</summary>
    public Func<bool> IsHeldUp { private get; init; } = static () => false;

    /// <summary>Whether all keys are in one range, so that a single watch reports every change.</summary>
    public bool IsSingle => roots.Count == 1;

    /// <summary>The timestamp of the oldest confirmation among the ranges; null if no range was ever confirmed.</summary>
    public long? OldestConfirmation => _wasConfirmed ? roots.Select((_, i) => Volatile.Read(ref _confirmedAt[i])).Min() : null;

    /// <summary>Records that all ranges are up to date now.</summary>
    public void ConfirmAll()
    {
        long now = clock.GetTimestamp();
        for (int i = 0; i < _confirmedAt.Length; i++)
            Volatile.Write(ref _confirmedAt[i], now);
        _wasConfirmed = true;
    }

    /// <summary>
    /// Delivers all changes after a view. It delivers one batch at a time, and those of each range in order. Ends
    /// only with an exception.
    /// </summary>
    /// <param name="view">What is known.</param>
    /// <param name="take">Takes a batch.</param>
    /// <param name="apply">Runs beside the watches, and applies what was taken.</param>
    /// <param name="known">Returns the revision up to which everything is known.</param>
    /// <param name="isKnown">Whether everything up to a revision is known.</param>
    /// <param name="cancellation">Ends the feed.</param>
    /// <exception cref="StoreReplacedException">The store's revision is lower than before, or another cluster responded.</exception>
    /// <exception cref="EtcdClusterChangedException">The watch reached another cluster.</exception>
    public async Task RunAsync(
        StoreView view,
        Func<int, EtcdWatchBatch, CancellationToken, Task> take,
        Func<CancellationToken, Task> apply,
        Func<long> known,
        Func<long, bool> isKnown,
        CancellationToken cancellation)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        using var turn = new SemaphoreSlim(1, 1);
        Task[] running =
        [
            ProbeAsync(view.ClusterId, view.Revision, known, isKnown, ending.Token),
            apply(ending.Token),
            .. roots.Select((_, i) => WatchAsync(i, view.ClusterId, view.Revision + 1, TakeInTurnAsync, ending.Token)),
        ];
        Task first = await Task.WhenAny(running).ConfigureAwait(false);
        await ending.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
        await first.ConfigureAwait(false);

        async Task TakeInTurnAsync(int root, EtcdWatchBatch batch, CancellationToken token)
        {
            await turn.WaitAsync(token).ConfigureAwait(false);
            try
            {
                await take(root, batch, token).ConfigureAwait(false);
            }
            finally
            {
                turn.Release();
            }
        }
    }

    private async Task WatchAsync(
        int root, ulong cluster, long startRevision, Func<int, EtcdWatchBatch, CancellationToken, Task> take, CancellationToken cancellation)
    {
        var options = new EtcdWatchOptions { ClusterId = cluster, StartRevision = startRevision, ReportProgress = true, ReportCreated = true };
        await foreach (EtcdWatchBatch batch in client.Watch.WatchAsync(roots[root], options, cancellation).ConfigureAwait(false))
        {
            await take(root, batch, cancellation).ConfigureAwait(false);
            Volatile.Write(ref _confirmedAt[root], clock.GetTimestamp());
        }

        throw new EtcdConfigurationException("The watch has ended.");
    }

    private async Task ProbeAsync(ulong cluster, long highest, Func<long> known, Func<long, bool> isKnown, CancellationToken cancellation)
    {
        if (staleAfter == Timeout.InfiniteTimeSpan)
            await Task.Delay(Timeout.Infinite, cancellation).ConfigureAwait(false);
        long begun = clock.GetTimestamp();
        using var timer = new PeriodicTimer(staleAfter / ProbesPerPeriod, clock);
        while (await timer.WaitForNextTickAsync(cancellation).ConfigureAwait(false))
        {
            if (IsHeldUp())
                begun = clock.GetTimestamp();
            // A new feed gets the full period, even if etcd was last heard from long ago.
            if (clock.GetElapsedTime(Math.Max(begun, OldestConfirmation ?? begun)) >= staleAfter)
                throw new TimeoutException($"No contact with etcd for {staleAfter}.");
            highest = Math.Max(highest, known());
            await ProbeOnceAsync(cluster, highest, isKnown, cancellation).ConfigureAwait(false);
        }
    }

    // If the store is not newer than the known revision, there is nothing to report, and etcd would ignore a progress request
    // because the watch starts in the future. If the store is newer, the watch itself must confirm that it is current: a successful
    // read proves nothing about the watch.
    private async Task ProbeOnceAsync(ulong cluster, long highest, Func<long, bool> isKnown, CancellationToken cancellation)
    {
        var options = new EtcdRangeOptions { CountOnly = true, Timeout = staleAfter / ProbesPerPeriod };
        // The activity keeps this request out of traces, because the application did not make it.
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
                ConfirmAll();
            else
                await client.Watch.RequestProgressAsync(cancellation).ConfigureAwait(false);
        }
        catch (EtcdException)
        {
            // Ignore the failure: if etcd stays silent, the probe loop times out.
        }
    }
}
