using System.Diagnostics;
using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Testing;
using static Etcd.Configuration.Reloading.LoadFailures;

namespace Etcd.Configuration.Reloading;

/// <summary>
/// Follows changes. The client itself resumes watches after lost connections and failed members. This part handles the rest: compacted history (read
/// everything again), refusals and silence (pause, then resume the watch), and a store that was replaced by another one.
/// </summary>
internal sealed class Follower(ProviderContext context, StateMachine machine, Loader loader)
{
    // Timers are limited to about 49 days.
    private static readonly TimeSpan LongestPauseAskedFor = TimeSpan.FromDays(1);

    // The revision at which a new watch last confirmed the store, and the watches that have relied on that.
    private (long Revision, HashSet<int> Roots)? _confirmed;
    private volatile int _failures;
    private bool _hasOtherGrants;

    private ReloadState State => machine.State;

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            try
            {
                _confirmed = null;
                StoreView view = await ReadForWatchAsync(cancellation).ConfigureAwait(false);
                await context.Feed.RunAsync(view, TakeAsync, () => State.View?.Revision ?? 0, IsKnown, cancellation).ConfigureAwait(false);
                _hasOtherGrants = true;
            }
            catch (Exception) when (cancellation.IsCancellationRequested)
            {
                // The provider is being disposed of. Calls that this ends may fail in any way.
                return;
            }
            catch (EtcdCompactedException e)
            {
                ConfigurationLog.Compacted(context.Log, e.CompactRevision);
                await ForgetViewAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception e) when (IsReplacement(e))
            {
                await SuspectAsync(e, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await PauseAsync(e, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception e)
            {
                // The next read may do without the layer that was revoked.
                _hasOtherGrants |= e is EtcdException { ErrorId: EtcdErrorId.PermissionDenied } && context.Selections.Any(static s => s.IsSkippedIfDenied);
                await PauseAsync(e, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>Returns the view after which the watch starts. If there is none, reads everything first.</summary>
    private async Task<StoreView> ReadForWatchAsync(CancellationToken cancellation)
    {
        if (_hasOtherGrants && State.View is { } old)
        {
            // A wiped or restored store has other grants too, and only the old view can tell.
            StoreView now = await context.Reader.ReadAsync(cancellation).ConfigureAwait(false);
            await context.Reader.ConfirmAsync(old.Without(now.Skipped), now.Revision, cancellation).ConfigureAwait(false);
            await ForgetViewAsync(cancellation).ConfigureAwait(false);
        }

        _hasOtherGrants = false;
        if (State.View is { } known)
            return known;
        using Activity? activity = Telemetry.Start("etcd.configuration.reload");
        StoreView view;
        try
        {
            // Outside the gate: during an outage this takes the whole load timeout, and building the host needs the gate.
            view = await context.Reader.ReadAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (IsFailure(e))
        {
            Telemetry.Failed(activity, e);
            throw;
        }

        await machine.Gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            // A manual reload may have been faster.
            if (State.View is null)
                await loader.AdoptAsync(view, activity, cancellation).ConfigureAwait(false);
            return State.View!;
        }
        catch (EtcdConfigurationException e)
        {
            // A value cannot be read; a later revision may fix it.
            await loader.LetPassAsync(e, activity, cancellation).ConfigureAwait(false);
            return view;
        }
        finally
        {
            machine.Gate.Release();
        }
    }

    private async Task TakeAsync(int root, EtcdWatchBatch batch, CancellationToken cancellation)
    {
        await machine.Gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            // After a reconnect, accept changes only once it is certain that they continue from the known view.
            if (batch.Kind == EtcdWatchBatchKind.Created && State.View is { } known)
                await ConfirmStoreAsync(known, root, batch.Revision, cancellation).ConfigureAwait(false);
            Resumed();
            if (batch.Kind == EtcdWatchBatchKind.Created || State.View is not { } view || batch.Revision <= view.ContentRevision)
                return;
            if (batch.Kind == EtcdWatchBatchKind.Progress)
                Confirm(view, batch.Revision);
            else
                await AdvanceAsync(view, root, batch, cancellation).ConfigureAwait(false);
        }
        finally
        {
            machine.Gate.Release();
        }
    }

    // The watches share a connection, so one check serves all that start at the same revision. A watch that starts again has reconnected.
    private async Task ConfirmStoreAsync(StoreView view, int root, long revision, CancellationToken cancellation)
    {
        if (_confirmed is { } last && last.Revision == revision && last.Roots.Add(root))
            return;
        _confirmed = null;
        await context.Reader.ConfirmAsync(view, revision, cancellation).ConfigureAwait(false);
        _confirmed = (revision, [root]);
    }

    private async Task AdvanceAsync(StoreView view, int root, EtcdWatchBatch batch, CancellationToken cancellation)
    {
        using Activity? activity = Telemetry.Start("etcd.configuration.reload");
        StoreView next = await context.Reader.AdvanceAsync(view, root, batch, cancellation).ConfigureAwait(false);
        machine.Move(State.See(next));
        // Otherwise a provider that selects all keys would respond to its own report with another one.
        if (context.Feed.IsSingle && batch.Events.All(e => BookkeepingKeys.Contains(e.Key)))
            return;
        try
        {
            await loader.UseAsync(next, activity, cancellation).ConfigureAwait(false);
        }
        catch (EtcdConfigurationException e)
        {
            await loader.LetPassAsync(e, activity, cancellation).ConfigureAwait(false);
        }
    }

    private bool IsKnown(long revision)
    {
        if (State.View is not { } view || view.Revision < revision)
            return false;
        Resumed();
        // Do not wait: if another thread holds the gate, it is about to update the status, and the next check follows soon.
        if (machine.Gate.Wait(0, CancellationToken.None))
        {
            ForgetAbsence();
            machine.Gate.Release();
        }

        return true;
    }

    private void Resumed()
    {
        _failures = 0;
        context.Outage.End();
    }

    // Clears the problem of a load that could not reach etcd, since etcd has answered again.
    private void ForgetAbsence()
    {
        if (State is { IsFromEtcd: true, Problem: { } problem } && IsAbsence(problem))
            machine.Move(State.Reach());
    }

    // With several ranges, the others may still have changes to deliver.
    private void Confirm(StoreView view, long revision)
    {
        if (!context.Feed.IsSingle)
            return;
        machine.Move(State.See(view.At(revision)));
        ForgetAbsence();
        machine.Move(State.Confirm(revision));
    }

    private async Task ForgetViewAsync(CancellationToken cancellation)
    {
        await machine.Gate.WaitAsync(cancellation).ConfigureAwait(false);
        machine.Move(State.See(null));
        machine.Gate.Release();
    }

    /// <summary>Records that the store may have been replaced, so that later reads are checked; see <see cref="SettingsFactory.RequireComplete"/>.</summary>
    private async Task SuspectAsync(Exception replacement, CancellationToken cancellation)
    {
        await machine.Gate.WaitAsync(cancellation).ConfigureAwait(false);
        machine.Move(State.See(null));
        loader.Suspect(replacement);
        machine.Gate.Release();
    }

    private async Task PauseAsync(Exception failure, CancellationToken cancellation)
    {
        int failures = ++_failures;
        TimeSpan pause = await AskForPauseAsync(failure, failures, cancellation).ConfigureAwait(false);
        // A replaced store was logged when it was found.
        if (!IsReplacement(failure) && context.Outage.Begin(ReasonOf(failure)))
            ConfigurationLog.WatchFailed(context.Log, await loader.DescribeAsync(failure, cancellation).ConfigureAwait(false));
        ConfigurationLog.WatchAttemptFailed(context.Log, failure, pause);
        await Task.Delay(pause, context.Source.TimeProvider.ForRetries, cancellation).ConfigureAwait(false);
    }

    private async Task<TimeSpan> AskForPauseAsync(Exception failure, int failures, CancellationToken cancellation)
    {
        TimeSpan usual = Backoff.After(failures);
        try
        {
            // On another thread, so that a callback that does not return cannot end the watch.
            TimeSpan pause = context.Source.OnWatchException is not { } ask ? usual : await Task.Run(() => ask(new EtcdWatchExceptionContext(context.Provider, failure, failures)), cancellation)
                .WaitAsync(TimeSpan.FromMinutes(1), cancellation).ConfigureAwait(false);
            return pause < TimeSpan.Zero ? TimeSpan.Zero : pause > LongestPauseAskedFor ? LongestPauseAskedFor : pause;
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            // The application's callback failed; the watch must continue.
            ConfigurationLog.ListenerFailed(context.Log, e);
            return usual;
        }
    }
}
