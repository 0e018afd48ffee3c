using Etcd.Client;
using Etcd.Configuration.Formats;
using Polly;

namespace Etcd.Configuration.Management;

/// <summary>
/// Runs one rollout or check from start to end. It fails safe: if it stops for any reason, its lease expires, which
/// deletes the candidates.
/// </summary>
/// <param name="client">The client.</param>
/// <param name="store">The store of the plan's prefix.</param>
/// <param name="options">The options; without stages, it only checks.</param>
/// <param name="clock">The clock.</param>
internal sealed partial class RolloutDriver(IEtcdClient client, EtcdSettingsStore store, EtcdRolloutOptions options, TimeProvider clock)
{
    private const int NamesShown = 3;

    private const int UnprovenScopesMax = 4;

    private readonly string _prefix = store.Prefix;
    private EtcdRolloutProgress _progress = new(Guid.NewGuid().ToString("N")[..12], EtcdRolloutPhase.Checking);
    private FleetInstance[] _fleet = [];
    private EtcdSettingsPlan _plan = null!;
    private RolloutSession _session = null!;
    private string? _promotion;

    private ResiliencePipeline Retry => field ??= TransientErrors.CreateRetry(options.Interval / 2, clock);

    private IEnumerable<FleetInstance> Participants => _fleet.Where(static i => i.Role != EtcdRolloutRole.Outside);

    // A restart may start a service that has no instance yet.
    private IEnumerable<string> Scopes =>
        ScopesOf(Participants.SelectMany(static i => i.Layers)).Union(UnprovenScopes).Union(_progress.IsByRestart ? [_prefix] : []);

    // Another service proves that it reads these settings by responding, so it needs the candidate. The limit keeps
    // false reports from multiplying the size of the transaction.
    private IEnumerable<string> UnprovenScopes =>
        ScopesOf(_fleet.Where(static i => i.IsUnproven).SelectMany(static i => i.Layers)).Take(UnprovenScopesMax);

    public async Task<EtcdRolloutProgress> RunAsync(EtcdSettingsPlan plan, string author, string? comment, CancellationToken cancellation)
    {
        await store.RequireNoManualEditsAsync(plan, cancellation).ConfigureAwait(false);
        // New instances may have other private keys than the running ones, and prove by starting that they can open the values.
        SealedReview review =
            await store.ReviewAsync(options.Restart is null ? plan : plan.Waive(EtcdSettingsWaivers.Check), cancellation).ConfigureAwait(false);
        if (plan.Changes.Count > 0)
            await EndSupersededAsync(plan, author, cancellation).ConfigureAwait(false);
        (FolderSnapshot now, HistorySnapshot history) = await HistorySnapshot.ReadAsync(client.Kv, _prefix, cancellation).ConfigureAwait(false);
        _plan = plan.Narrow(now);
        _progress = _progress with
        {
            Author = author,
            Comment = comment,
            Keys = [.. _plan.Changes.Select(static change => change.Key)],
            Stages = options.Restart is null ? [.. options.Stages.Select(static stage => stage.ToString())] : [EtcdRolloutProgress.RestartStage],
        };
        IReadOnlyList<EtcdInstanceReport> reports = await store.ReadClaimsAsync(cancellation).ConfigureAwait(false);
        if (_plan.Changes.Count == 0)
        {
            // Going back to the stored settings needs no stages.
            EtcdSettingsResult applied = await store.ApplyAsync(plan, author, comment, cancellation).ConfigureAwait(false);
            foreach (string warning in applied.Warnings.Except(plan.Warnings))
                AddEvent($"Warning: {warning}");
            if (_progress.IsByRestart && await RestartUnchangedAsync(cancellation).ConfigureAwait(false) is { } failed)
                return End(failed);
            return End(await JudgeStoredAsync(
                now, store.Counted(await store.ReadClaimsAsync(cancellation).ConfigureAwait(false)), cancellation).ConfigureAwait(false));
        }

        if ((await store.GetRunningRolloutsAsync(cancellation).ConfigureAwait(false)).Any(plan.Ends))
            throw new EtcdConfigurationException($"Nothing was changed. {RolloutRecords.Busy}") { Failure = EtcdSettingsFailure.Busy };

        _fleet = FleetInstance.Of(reports, _progress.Id, _progress.Keys);
        DescribeFleet();
        if (DescribeOutsiders(_fleet.Where(static i => !i.IsUnproven)).FirstOrDefault() is { } outsiders)
            review.RequireConfirmed(outsiders, EtcdSettingsFailure.NoInstances);
        if (_progress.IsByRestart)
            PrepareRestart();
        EtcdSession lease = await client.Leases.CreateSessionAsync(options.Patience, cancellation).ConfigureAwait(false);
        await using (lease.ConfigureAwait(false))
        {
            _session = new(client.Kv, _prefix, lease.LeaseId, CandidateChanges());
            await OpenAsync(history, cancellation).ConfigureAwait(false);
            return await DriveAsync(lease, cancellation).ConfigureAwait(false);
        }
    }

    private static string ListNames(IEnumerable<object> all, int shown = NamesShown) =>
        string.Join(", ", all.Take(shown)) + (all.Count() - shown is > 0 and int more ? $" and {more} more" : "");

    private static string CountInstances(int count) => count == 1 ? "1 instance" : $"{count} instances";

    /// <summary>
    /// Aborts the rollouts that a plan reverts, even if the plan also changes other settings. That happens when the
    /// previous file is imported after another setting was edited.
    /// </summary>
    private async Task EndSupersededAsync(EtcdSettingsPlan plan, string author, CancellationToken cancellation)
    {
        // This throws if the plan is out of date, before any rollout is aborted.
        plan.ChangesFor((await HistorySnapshot.ReadAsync(client.Kv, _prefix, cancellation).ConfigureAwait(false)).Settings);
        foreach (EtcdRunningRollout rollout in (await store.GetRunningRolloutsAsync(cancellation).ConfigureAwait(false)).Where(plan.Ends))
        {
            bool changesSameKeys = rollout.Changes
                .IntersectBy(plan.Changes.Select(static c => c.Key), static c => c.Key, StringComparer.OrdinalIgnoreCase).Any();
            if (rollout.Prefix is not { } prefix || changesSameKeys)
                continue;

            const string Reason = "a later import keeps the stored values";
            var owner = new EtcdSettingsStore(client, prefix, clock);
            if (await owner.AbortRolloutAsync(author, Reason, rollout.Progress.Id, cancellation).ConfigureAwait(false))
                AddEvent($"Warning: {rollout} was ended, and its instances go back.");
        }
    }

    // Each layer gets only the changes that it may read.
    private IEnumerable<string> ScopesOf(IEnumerable<string> layers) => layers.Distinct()
        .Where(layer => _progress.Keys.Any(key => RolloutKeys.Covers(layer, key)))
        .Select(layer => layer.Length > _prefix.Length ? layer : _prefix).Distinct();

    private CandidateChange[] CandidateChanges() =>
        [.. _plan.Changes.Select(c => new CandidateChange(c.Key, c.NewValue, _plan.Basis.ModRevisionOf(c.Key)))];

    /// <summary>A plan without changes is already stored, so the reports tell whether it is accepted.</summary>
    private async Task<EtcdRolloutProgress> JudgeStoredAsync(FolderSnapshot stored, EtcdInstanceReport[] reports, CancellationToken cancellation)
    {
        AddEvent("No setting changes.");
        if (reports.Length == 0)
            AddEvent($"Warning: no instance{store.Reports.OfServices} reports that it reads '{_prefix}', so nothing was checked.");
        if (store.Reports.CoverageWarning is { } gap)
            AddEvent(gap);
        IEnumerable<EtcdInstanceReport> withRejection = reports.Where(static r => r.RejectedRevision is not null);
        foreach (IGrouping<long, EtcdInstanceReport> group in withRejection.GroupBy(static r => r.RejectedRevision!.Value))
        {
            // A report may be older than the fix.
            string[] changed = [.. await store.KeysChangedAsync(group.Key, stored, cancellation).ConfigureAwait(false)];
            if (group.FirstOrDefault(report => !changed.Any(report.Reads)) is { } rejecting)
            {
                string reason = $"{rejecting.Service} {rejecting.Instance} rejects the stored settings: {rejecting.Reason}";
                return RolloutRecords.Aborted(_progress, reason, EtcdSettingsFailure.Rejected);
            }
        }

        if (reports.FirstOrDefault(static report => report.AbandonedRolloutId is not null) is { } abandoned)
            AddEvent($"Warning: {NameOf(abandoned)} started with a candidate that was not committed, and must be restarted.");
        if (reports.FirstOrDefault(static report => report.Problem is not null) is { } failing)
            AddEvent($"Warning: the options of {failing.Service} {failing.Instance} fail with the stored settings: {failing.Problem}");
        return options.Stages.Count == 0
            ? _progress with { Phase = EtcdRolloutPhase.Checked }
            : _progress with { Phase = EtcdRolloutPhase.Committed, Revision = stored.Revision };
    }

    private void DescribeFleet()
    {
        string[] outsiders = [.. DescribeOutsiders(_fleet)];
        bool isFirstDeployment = _progress.IsByRestart && _fleet.All(static i => i.IsUnproven);
        if (!Participants.Any() && !isFirstDeployment)
        {
            throw new EtcdConfigurationException("No instance can take part, so nothing was changed. " + (outsiders.Length > 0
                ? string.Join(' ', outsiders)
                : $"None{store.Reports.OfServices} reports that it reads the changed keys below '{_prefix}': check the prefix, "
                    + "and set ReportStatus in the application's AddEtcdConfiguration."))
            {
                Failure = EtcdSettingsFailure.NoInstances,
            };
        }

        WarnOfOutsiders(_fleet.Where(static i => !i.IsUnproven));
        FleetInstance[] kinds = [.. Participants.DistinctBy(static i => string.Join('\n', i.Layers))];
        string[] unread = [.. _progress.Keys.Where(key => !kinds.Any(i => i.Reads(key)))];
        if (unread.Length > 0)
            AddEvent($"Warning: no instance that takes part reads {ListNames(unread)}.");
        string instances = isFirstDeployment ? "no instance"
            : $"{CountInstances(Participants.Count())} of {ListNames(Participants.Select(static i => i.Service).Distinct())}";
        AddEvent($"{(_progress.IsByRestart ? "Replacing" : "Checking on")} {instances}. "
            + "Instances that do not report are invisible, and get the change when it is committed.");
        if (store.Reports.CoverageWarning is { } gap)
            AddEvent(gap);
        ReportProgress();
    }

    private static IEnumerable<string> DescribeOutsiders(IEnumerable<FleetInstance> fleet) =>
        fleet.Where(static i => i.Role == EtcdRolloutRole.Outside).GroupBy(static i => (i.Service, i.Obstacle))
            .Select(static group => $"{CountInstances(group.Count())} of {group.Key.Service} cannot take part ({group.Key.Obstacle}).");

    private void WarnOfOutsiders(IEnumerable<FleetInstance> fleet)
    {
        foreach (string outsider in DescribeOutsiders(fleet))
            AddEvent($"Warning: {outsider} The commit reaches such instances unchecked.");
    }

    // A real reader of another service's layer gets time to respond. A false claim can delay the check, but not fail
    // it.
    private bool AwaitsProof(TimeSpan waited) =>
        waited < options.Patience / 2 && waited < options.CheckTimeout && _fleet.Any(static i => i.IsUnproven);

    private async Task OpenAsync(HistorySnapshot history, CancellationToken cancellation)
    {
        var record = new EtcdSettingsHistoryEntry(
            0, clock.GetUtcNow(), _progress.Author, _progress.Comment, [.. _plan.Changes.Select(HistorySnapshot.Shorten)])
        {
            RolloutId = _progress.Id,
        };
        try
        {
            EtcdOp[] opening = [.. RolloutRecords.Expire(history.Stored), RolloutRecords.Put(_prefix, record)];
            await _session.PublishAsync(_progress, Template(), Scopes, opening, cancellation).ConfigureAwait(false);
        }
        catch (RolloutFailedException e)
        {
            throw new EtcdConfigurationException($"Nothing was changed. {e.Message}", e) { Failure = e.Failure };
        }
    }

    private async Task<EtcdRolloutProgress> DriveAsync(EtcdSession lease, CancellationToken cancellation)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(lease.LostToken, cancellation);
        EtcdRolloutProgress end;
        bool mayHaveCommitted = false;
        var restart = new RestartRun(options, clock);
        try
        {
            await (_progress.IsByRestart ? RestartAsync(restart, linked.Token) : RunStagesAsync(linked.Token)).ConfigureAwait(false);
            ReviewEvidence();
            mayHaveCommitted = true;
            end = await Retry.ExecuteAsync(CommitAsync, linked.Token).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            end = await AbortAsync(ReasonOf(e, cancellation), FailureOf(e, cancellation), mayHaveCommitted).ConfigureAwait(false);
            bool isInterrupted = cancellation.IsCancellationRequested;
            if (end.AbortReason is { } reason && restart.HasStarted && IsExpected(e))
            {
                await lease.DisposeAsync().ConfigureAwait(false);
                await ReplaceLeftoversAsync(restart, reason, cancellation).ConfigureAwait(false);
                end = RolloutRecords.Aborted(_progress, reason, end.Failure!.Value);
            }

            if (end.Phase == EtcdRolloutPhase.Aborted && (isInterrupted || !IsExpected(e)))
            {
                End(end);
                cancellation.ThrowIfCancellationRequested();
                throw;
            }
        }
        finally
        {
            await restart.DisposeAsync().ConfigureAwait(false);
        }

        return End(end);

        static bool IsExpected(Exception e) =>
            e is RolloutFailedException or EtcdSettingsConflictException or EtcdConfigurationException or EtcdException or OperationCanceledException;
    }

    private static string ReasonOf(Exception failure, CancellationToken cancellation) => failure switch
    {
        OperationCanceledException => cancellation.IsCancellationRequested ? "The command was interrupted." : RolloutRecords.DriverGone,
        EtcdSettingsConflictException conflict => $"Someone changed {ListNames(conflict.Keys)} meanwhile.",
        RolloutFailedException or EtcdConfigurationException or EtcdException => failure.Message,
        _ => $"The command failed with {FailureCause.Of(failure)}.",
    };

    private static EtcdSettingsFailure FailureOf(Exception failure, CancellationToken cancellation) => failure switch
    {
        OperationCanceledException => cancellation.IsCancellationRequested ? EtcdSettingsFailure.Aborted : EtcdSettingsFailure.Unavailable,
        RolloutFailedException failed => failed.Failure,
        _ => EtcdConfigurationException.FailureOf(failure),
    };

    // This is safe to retry. If the commit was applied, the next attempt fails, and the history shows the outcome.
    private async ValueTask<EtcdRolloutProgress> CommitAsync(CancellationToken cancellation)
    {
        // An instance that cannot take part may have started meanwhile.
        await store.ReviewAsync(_plan, cancellation).ConfigureAwait(false);
        EtcdSettingsResult result = await new SettingsWriter(client.Kv, _prefix, clock).WriteAsync(
            (now, history) => new(_session.Commit(_progress.Id, _plan.WriteFor(now, history), history)),
            _progress.Author, _progress.Comment, cancellation).ConfigureAwait(false);
        return RolloutRecords.Committed(_progress, result.Revision);
    }

    // The history decides the outcome: another command may have aborted first, or a commit without a response may have
    // succeeded.
    private async Task<EtcdRolloutProgress> AbortAsync(string reason, EtcdSettingsFailure failure, bool mayHaveCommitted)
    {
        using var limit = new CancellationTokenSource(options.Patience, clock);
        try
        {
            return await Retry.ExecuteAsync(AttemptAsync, limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is EtcdException or EtcdConfigurationException or OperationCanceledException)
        {
            if (!mayHaveCommitted)
                return RolloutRecords.Aborted(_progress, reason, failure);
            string message = $"It is unknown whether rollout {_progress.Id} was committed; the history will tell. {reason}";
            throw new EtcdConfigurationException(message, e) { Failure = EtcdSettingsFailure.Unavailable };
        }

        async ValueTask<EtcdRolloutProgress> AttemptAsync(CancellationToken cancellation) =>
            await RolloutRecords.AbortAsync(client.Kv, _prefix, _progress.Id, reason, failure, cancellation).ConfigureAwait(false)
                ? RolloutRecords.Aborted(_progress, reason, failure)
                : RolloutRecords.EndOf(_progress, await store.GetHistoryAsync(cancellation).ConfigureAwait(false), reason, failure);
    }

    private EtcdRolloutProgress End(EtcdRolloutProgress end)
    {
        _progress = end;
        ReportProgress();
        return _progress;
    }

    private void AddEvent(string text) => _progress = _progress with { Events = [.. _progress.Events, text] };

    private void ReportProgress()
    {
        _progress = _progress with { Instances = [.. _fleet.Select(static i => i.Describe())] };
        options.OnProgress?.Invoke(_progress);
    }
}
