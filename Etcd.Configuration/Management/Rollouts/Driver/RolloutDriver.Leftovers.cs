using Etcd.Client;

namespace Etcd.Configuration.Management;

/// <summary>After a rollout by restart is aborted, has the instances that started with its candidate replaced.</summary>
internal sealed partial class RolloutDriver
{
    // The instances that started with the candidate, and went silent instead of stopping. One that is frozen or cut off still runs it.
    private readonly HashSet<string> _silent = [];

    /// <summary>Adds the outcome to the events. Call it once the driver's lease is given up, so that the candidate is bound to end.</summary>
    private async Task ReplaceLeftoversAsync(RestartRun first, string reason, CancellationToken cancellation)
    {
        _progress = _progress with { WaitsFor = null, BakesUntil = null, Doubt = null };
        AddEvent($"Going back. {reason}");
        _silent.UnionWith(_replacement!.Silent);
        if (first.IsRunning && !cancellation.IsCancellationRequested)
            AddEvent("Instances that start now get the stored settings. Waiting for the program to exit.");
        ReportProgress();

        // A deployment tool that is stopped halfway may leave its lock behind. The reports of silent instances expire while it runs.
        if (first.IsRunning)
            await FindLeftoversAsync(cancellation).ConfigureAwait(false);
        await first.FinishAsync(cancellation).ConfigureAwait(false);
        string[]? left = await FindLeftoversAsync(cancellation).ConfigureAwait(false);
        if (left is [_, ..] && !cancellation.IsCancellationRequested)
        {
            AddEvent($"{ListNames(left)} started with the candidate. Running the program again.");
            ReportProgress();
            left = await RestartLeftoversAsync(left, cancellation).ConfigureAwait(false);
        }

        if (_replacement.HasNewVersion)
            AddEvent("Warning: the program has deployed a new version, whose settings are not stored. Roll that version back now.");
        if (_silent.Count > 0)
            AddEvent($"Warning: {ListNames(_silent)} stopped reporting. Restart any that is still running.");
        AddEvent(left switch
        {
            null => "Warning: it is unknown whether instances still run the candidate. Check their status, and restart those that do.",
            [] => $"No {(_silent.Count > 0 ? "other " : "")}instance runs the candidate.",
            _ => $"Warning: {ListNames(left)} started with the candidate, and must still be restarted.",
        });
    }

    private async Task<string[]?> RestartLeftoversAsync(string[] left, CancellationToken cancellation)
    {
        var restart = new RestartRun(options, clock);
        await using (restart.ConfigureAwait(false))
        {
            restart.Start();
            for (long advancedAt = clock.GetTimestamp(); left.Length > 0 || restart.IsRunning;)
            {
                // Looked at before the reports, so that those are newer than the program's end.
                (bool hasExited, string? failure) = (!restart.IsRunning, restart.Failure);
                if (await FindLeftoversAsync(cancellation).ConfigureAwait(false) is not { } now)
                    return null;
                (advancedAt, left) = (now.Length < left.Length ? clock.GetTimestamp() : advancedAt, now);

                // Deploying a version again seldom replaces anything, and a pipeline can roll it back only once this command has ended.
                bool isFutile = hasExited && _replacement!.HasNewVersion;
                bool hasStalled = clock.GetElapsedTime(advancedAt) > options.RestartTimeout;
                if (failure is not null || isFutile || cancellation.IsCancellationRequested || hasStalled)
                    break;
            }

            if (restart.Failure is { } reason)
                AddEvent($"Warning: {reason}");
            return left;
        }
    }

    /// <summary>Names the running instances that started with the candidate; null if that is unknown.</summary>
    private async Task<string[]?> FindLeftoversAsync(CancellationToken cancellation)
    {
        // A running instance soon reports that the candidate has ended. The report of a crashed one expires instead.
        for (long start = clock.GetTimestamp(); ;)
        {
            await Task.Delay(options.Interval / 2, clock, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            bool isLastAttempt = cancellation.IsCancellationRequested || clock.GetElapsedTime(start) > 4 * Patience;
            EtcdInstanceReport[]? started = await TryReadStartedAsync().ConfigureAwait(false);
            ILookup<bool, string> hasResponded = (started ?? []).ToLookup(static report => report.AbandonedRolloutId is not null, NameOf);
            if (clock.GetElapsedTime(start) > Patience / 2)
                _silent.UnionWith(hasResponded[false]);
            _silent.ExceptWith(hasResponded[true]);
            if (isLastAttempt || (started is not null && !hasResponded[false].Any()))
                return started?.Select(NameOf).Distinct().ToArray();
        }
    }

    private static string NameOf(EtcdInstanceReport report) => $"{report.Service} {report.Instance}";

    private async Task<EtcdInstanceReport[]?> TryReadStartedAsync()
    {
        using var limit = new CancellationTokenSource(options.Patience / 2, clock);
        try
        {
            if ((await _session.ReadAsync(limit.Token).ConfigureAwait(false)).IsActive)
                return null;

            // An instance that has left its last report is no longer running. One that is shutting down may still serve calls.
            return
            [
                .. (await store.ReadClaimsAsync(limit.Token).ConfigureAwait(false))
                    .Where(report => report.Rollout?.StartedWith == _progress.Id && !report.Rollout.IsFinal),
            ];
        }
        catch (Exception e) when (e is EtcdException or EtcdConfigurationException or OperationCanceledException)
        {
            return null;
        }
    }
}
