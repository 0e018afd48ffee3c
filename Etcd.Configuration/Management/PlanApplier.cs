using Etcd.Client;

namespace Etcd.Configuration.Management;

/// <summary>
/// Applies one plan, and in the same transaction ends the rollouts that would undo it. A rollout can commit only while its
/// status key exists and its keys have their original revisions. So this deletes the status key or, without permission for
/// that, rewrites one of the keys.
/// </summary>
internal sealed class PlanApplier(
    IEtcdClient client, EtcdSettingsStore store, SettingsWriter writer, EtcdSettingsPlan plan, string author, string? comment)
{
    private static readonly EtcdPutOptions Unchanged = new() { KeepValue = true, KeepLease = true };

    private EtcdRunningRollout[] _ended = [];
    private bool _mayWriteParents = true;
    private bool _mayAdoptEdits = true;

    public async Task<EtcdSettingsResult> ApplyAsync(CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                EtcdSettingsResult result =
                    await writer.WriteAsync((now, history) => DecideAsync(now, history, cancellation), author, comment, cancellation)
                        .ConfigureAwait(false);
                // Revoking the leases withdraws the candidates immediately. If that fails, the driver or the lease's expiry withdraws them.
                await Task.WhenAll(_ended.Where(MayAbort).Select(rollout => RevokeAsync(rollout, cancellation)))
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                return result with { EndedRollouts = [.. _ended.Select(static rollout => rollout.Progress.Id)] };
            }
            catch (EtcdCompactedException)
            {
                // Compacted between the reads; retry at a newer revision.
            }
            catch (EtcdConfigurationException e) when (e.Failure == EtcdSettingsFailure.Denied && _mayWriteParents && _ended.Length > 0)
            {
                _mayWriteParents = false;
            }
            catch (EtcdConfigurationException e) when (e.Failure == EtcdSettingsFailure.Denied && _mayAdoptEdits && plan.Changes.Count == 0)
            {
                // Retry without recording the import, because an import without changes must not need write permission.
                _mayAdoptEdits = false;
            }
        }
    }

    private async ValueTask<SettingsWrite> DecideAsync(FolderSnapshot now, HistorySnapshot history, CancellationToken cancellation)
    {
        SettingsWrite write = plan.WriteFor(now, history);
        EtcdRunningRollout[] running = await store.FindRolloutsAsync(now, history.Stored, cancellation).ConfigureAwait(false);
        _ended = [.. running.Where(plan.Ends)];
        EtcdRunningRollout[] aborted = [.. _ended.Where(MayAbort)];
        IEnumerable<string> rewritten = _ended.Except(aborted).Select(rollout => KeyThatEnds(rollout, now))
            .Concat(running.Any(static rollout => rollout.Changes.Count == 0) ? now.Items.Keys.Where(plan.Decides) : [])
            .Except(plan.Changes.Select(static change => change.Key));
        return write with
        {
            Conditions =
                [.. aborted.Select(static rollout => EtcdCompare.CreateRevision(rollout.Status!.Key).EqualTo(rollout.Status.CreateRevision))],
            Others =
            [
                .. rewritten.Select(static key => EtcdOp.Put(key, default, Unchanged)),
                .. _mayAdoptEdits ? write.Others : [],
                .. aborted.SelectMany(Abort),
            ],
            Warnings = [.. write.Warnings, .. running.Select(WarningOf)],
        };
    }

    private bool MayAbort(EtcdRunningRollout rollout) => rollout.Prefix is { } prefix && (_mayWriteParents || prefix.Length >= plan.Prefix.Length);

    private IEnumerable<EtcdOp> Abort(EtcdRunningRollout rollout)
    {
        string reason = string.IsNullOrEmpty(comment) ? $"Superseded by {author}." : $"Superseded by {author}: {comment}";
        if (rollout.Record is { } record)
            yield return RolloutRecords.Put(rollout.Prefix!, record with { AbortReason = reason, Failure = EtcdSettingsFailure.Conflict });
        yield return EtcdOp.Delete(rollout.Status!.Key);
    }

    private string KeyThatEnds(EtcdRunningRollout rollout, FolderSnapshot now) =>
        plan.Changes.Select(static change => change.Key).Concat(now.Items.Keys)
            .Intersect(rollout.Changes.Select(static change => change.Key), StringComparer.OrdinalIgnoreCase).FirstOrDefault()
        ?? ChangeInFlagOf(rollout, now)
        ?? throw new EtcdConfigurationException(
            $"Nothing was written. {rollout} adds '{rollout.Changes[0].Key}', and only an editor of its enclosing prefix can abort it.")
        {
            Failure = EtcdSettingsFailure.Busy,
        };

    // The driver aborts on any change of a flag that it rolls out, so a kill switch needs no further permission.
    private string? ChangeInFlagOf(EtcdRunningRollout rollout, FolderSnapshot now)
    {
        IEnumerable<string> keys =
            rollout.Changes.Select(static change => change.Key).Where(key => key.StartsWith(plan.Prefix, StringComparison.Ordinal));
        var flags = new TouchedFlags(now, [.. keys.Select(now.NameOf)], []);
        return plan.Changes.Select(static change => change.Key).FirstOrDefault(key => flags.Contains(now.NameOf(key), null));
    }

    private string WarningOf(EtcdRunningRollout rollout) =>
        _ended.Contains(rollout) ? $"{rollout} was ended, and its instances go back."
        : rollout.Changes.Count > 0 ? $"{rollout} continues, because it changes other settings, such as {rollout.Changes[0].Key}."
        : $"{rollout} is in progress, and you may not read it. It ends if it changes one of these settings, but it can still add others.";

    private async Task RevokeAsync(EtcdRunningRollout rollout, CancellationToken cancellation) =>
        await client.Leases.RevokeAsync(rollout.Status!.Lease, null, cancellation).ConfigureAwait(false);
}
