using System.Diagnostics;
using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;
using Microsoft.Extensions.Logging;
using static Etcd.Configuration.Reading.LoadFailures;

namespace Etcd.Configuration.Reloading;

/// <summary>
/// Turns changes in etcd into events. The client itself resumes watches after lost connections and failed members. This handles the rest: compacted
/// history (read everything again), refusals and silence (pause, then resume the watch), and a store that was replaced by another one.
/// </summary>
internal sealed class WatchLoop(
    ReloadPort port,
    LoadOptions options,
    StoreReader reader,
    ChangeFeed feed,
    ChangeBacklog backlog,
    StoreLoader loader,
    Func<Exception, int, TimeSpan>? askForPause,
    OutageLog outage,
    ILogger log)
{
    // Timers are limited to about 49 days.
    private static readonly TimeSpan LongestPauseAskedFor = TimeSpan.FromDays(1);

    // The revision at which a new watch last verified the store's identity, and the watches that have relied on that check.
    private (long Revision, HashSet<int> Roots)? _confirmed;
    private volatile int _failures;

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            try
            {
                _confirmed = null;
                StoreView view = await ReadForWatchAsync(cancellation).ConfigureAwait(false);
                await FollowAsync(view, cancellation).ConfigureAwait(false);
            }
            catch (Exception) when (cancellation.IsCancellationRequested)
            {
                // The provider is being disposed of. Calls that this ends may fail in any way.
                return;
            }
            catch (EtcdCompactedException e)
            {
                ConfigurationLog.Compacted(log, e.CompactRevision);
                await port.SendAsync(new ReloadEvent.ViewLost(), cancellation).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                if (IsReplacement(e))
                    await port.SendAsync(new ReloadEvent.ViewLost(e), cancellation).ConfigureAwait(false);
                await PauseAsync(e, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>Returns the view after which the watch starts. If there is none, reads everything first.</summary>
    private async Task<StoreView> ReadForWatchAsync(CancellationToken cancellation)
    {
        while (port.State.View is null)
        {
            using Activity? activity = Telemetry.Start(Telemetry.Reload);
            try
            {
                await port.SendAsync(await loader.ReadAsync(cancellation).ConfigureAwait(false), cancellation).ConfigureAwait(false);
            }
            catch (Exception e) when (IsFailure(e))
            {
                Telemetry.Failed(e);
                throw;
            }
        }

        return port.State.View;
    }

    private async Task FollowAsync(StoreView view, CancellationToken cancellation)
    {
        using var applying = new SemaphoreSlim(1, 1);
        try
        {
            await feed.RunAsync(view, TakeAsync, ApplyAllAsync, () => port.State.View?.Revision ?? 0, IsKnown, cancellation).ConfigureAwait(false);
        }
        finally
        {
            backlog.Clear();
        }

        async Task TakeAsync(int root, EtcdWatchBatch batch, CancellationToken token)
        {
            // After a reconnect, accept changes only once it is certain that they continue from all that came before.
            if (batch.Kind == EtcdWatchBatchKind.Created)
            {
                await ApplyInTurnAsync(token).ConfigureAwait(false);
                if (port.State.View is { } known)
                    await ConfirmStoreAsync(known, root, batch.Revision, token).ConfigureAwait(false);
            }

            Resumed();

            // With several ranges, progress says nothing: the others may still have changes to deliver.
            if (batch.Kind == EtcdWatchBatchKind.Events || (batch.Kind == EtcdWatchBatchKind.Progress && feed.IsSingle))
                backlog.Add(root, batch);
        }

        async Task ApplyAllAsync(CancellationToken token)
        {
            while (await backlog.WaitAsync(token).ConfigureAwait(false))
                await ApplyInTurnAsync(token).ConfigureAwait(false);
        }

        async Task ApplyInTurnAsync(CancellationToken token)
        {
            await applying.WaitAsync(token).ConfigureAwait(false);
            if (backlog.Take() is { } changes)
                await ApplyAsync(changes, token).ConfigureAwait(false);

            // Not after a failure, which ends the feed: later changes must not be applied without these.
            applying.Release();
        }
    }

    private async Task ApplyAsync(PendingChanges changes, CancellationToken cancellation)
    {
        // A manual reload may replace the view meanwhile.
        while (port.State.View is { } view && changes.Revision > view.ContentRevision)
        {
            using Activity? activity = Telemetry.Start(Telemetry.Reload);
            StoreView next = await reader.AdvanceAsync(view, changes, cancellation).ConfigureAwait(false);
            var advanced =
                new ReloadEvent.Advanced(view, next, HasSettings: changes.FirstRevision > 0, Skips: changes.FirstRevision < changes.Revision);
            if (await port.SendAndServeAsync(advanced, cancellation).ConfigureAwait(false))
                break;
        }

        if (changes.Progress > 0)
            await port.SendAsync(new ReloadEvent.Confirmed(changes.Progress), cancellation).ConfigureAwait(false);
    }

    // The watches share a connection, so one check serves all that start at the same revision. A watch that starts again has reconnected.
    private async Task ConfirmStoreAsync(StoreView view, int root, long revision, CancellationToken cancellation)
    {
        if (_confirmed is { } last && last.Revision == revision && last.Roots.Add(root))
            return;
        _confirmed = null;
        await reader.ConfirmAsync(view, revision, cancellation).ConfigureAwait(false);
        _confirmed = (revision, [root]);
    }

    private bool IsKnown(long revision)
    {
        if (port.State is not { View: { } view } state || view.Revision < revision)
            return false;
        Resumed();

        // Not awaited: probes must continue while the application holds up the loop.
        if (state.Problem is { } problem && IsOutage(problem))
            _ = port.SendAsync(new ReloadEvent.Confirmed(), CancellationToken.None);
        return true;
    }

    private void Resumed()
    {
        _failures = 0;
        outage.End();
    }

    private async Task PauseAsync(Exception failure, CancellationToken cancellation)
    {
        TimeSpan pause = await AskForPauseAsync(failure, ++_failures, cancellation).ConfigureAwait(false);

        // A replaced store was logged when it was found.
        if (!IsReplacement(failure) && outage.Begin(ReasonOf(failure)))
            ConfigurationLog.WatchFailed(log, await loader.DescribeAsync(failure, cancellation).ConfigureAwait(false));
        ConfigurationLog.WatchAttemptFailed(log, failure, pause);
        await Task.Delay(pause.ForTimer(), options.TimeProvider.ForRetries, cancellation).ConfigureAwait(false);
    }

    private async Task<TimeSpan> AskForPauseAsync(Exception failure, int failures, CancellationToken cancellation)
    {
        try
        {
            // Run the callback on another thread, so that it cannot stop the watch loop by never returning.
            TimeSpan pause = askForPause is null
                ? Backoff.Default.After(failures)
                : await Task.Run(() => askForPause(failure, failures), cancellation)
                    .WaitAsync(TimeSpan.FromMinutes(1), cancellation).ConfigureAwait(false);
            return pause < TimeSpan.Zero ? TimeSpan.Zero : pause > LongestPauseAskedFor ? LongestPauseAskedFor : pause;
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            ConfigurationLog.ListenerFailed(log, e);
            return Backoff.Default.After(failures);
        }
    }
}
