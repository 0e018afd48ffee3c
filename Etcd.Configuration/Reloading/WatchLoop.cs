using System.Diagnostics;
using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Etcd.Protocol.Errors;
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
    private bool _hasOtherGrants;

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            try
            {
                _confirmed = null;
                StoreView view = await ReadForWatchAsync(cancellation).ConfigureAwait(false);
                await feed.RunAsync(view, TakeAsync, () => port.State.View?.Revision ?? 0, IsKnown, cancellation).ConfigureAwait(false);
                _hasOtherGrants = true;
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

                // The next read may be able to skip the layer whose permission was revoked.
                _hasOtherGrants |= e is EtcdException { ErrorId: EtcdErrorId.PermissionDenied } && options.Keys.Any(static s => s.IsSkippedIfDenied);
                await PauseAsync(e, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>Returns the view after which the watch starts. If there is none, reads everything first.</summary>
    private async Task<StoreView> ReadForWatchAsync(CancellationToken cancellation)
    {
        if (_hasOtherGrants && port.State.View is { } old)
        {
            // Changed permissions can also mean a wiped or restored store, which only a comparison with the old view reveals.
            StoreView now = await reader.ReadAsync(cancellation).ConfigureAwait(false);
            await reader.ConfirmAsync(old.Without(now.Skipped), now.Revision, cancellation).ConfigureAwait(false);
            await port.SendAsync(new ReloadEvent.ViewLost(), cancellation).ConfigureAwait(false);
        }

        _hasOtherGrants = false;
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

    private async Task TakeAsync(int root, EtcdWatchBatch batch, CancellationToken cancellation)
    {
        // After a reconnect, accept changes only once it is certain that they continue from the known view.
        if (batch.Kind == EtcdWatchBatchKind.Created && port.State.View is { } known)
            await ConfirmStoreAsync(known, root, batch.Revision, cancellation).ConfigureAwait(false);
        Resumed();

        // With several ranges, the others may still have changes to deliver.
        if (batch.Kind == EtcdWatchBatchKind.Progress && feed.IsSingle)
            await port.SendAsync(new ReloadEvent.Confirmed(batch.Revision), cancellation).ConfigureAwait(false);

        // A manual reload may replace the view meanwhile.
        while (batch.Kind == EtcdWatchBatchKind.Events && port.State.View is { } view && batch.Revision > view.ContentRevision)
        {
            using Activity? activity = Telemetry.Start(Telemetry.Reload);
            StoreView next = await reader.AdvanceAsync(view, root, batch, cancellation).ConfigureAwait(false);

            // Otherwise a provider that selects all keys would respond to its own report with another one.
            bool hasSettings = !feed.IsSingle || !batch.Events.All(static e => BookkeepingKeys.Contains(e.Key));
            if (await port.SendAndServeAsync(new ReloadEvent.Advanced(view, next, hasSettings), cancellation).ConfigureAwait(false))
                return;
        }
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
                : await Task.Run(() => askForPause(failure, failures), cancellation).WaitAsync(TimeSpan.FromMinutes(1), cancellation).ConfigureAwait(false);
            return pause < TimeSpan.Zero ? TimeSpan.Zero : pause > LongestPauseAskedFor ? LongestPauseAskedFor : pause;
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            ConfigurationLog.ListenerFailed(log, e);
            return Backoff.Default.After(failures);
        }
    }
}
