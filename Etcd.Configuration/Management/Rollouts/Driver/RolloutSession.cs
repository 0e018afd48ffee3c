using System.Text.Json;
using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Protocol.Errors;

namespace Etcd.Configuration.Management;

/// <summary>Thrown when a rollout must be aborted.</summary>
internal sealed class RolloutFailedException(string reason, EtcdSettingsFailure failure = EtcdSettingsFailure.Other) : Exception(reason)
{
    public EtcdSettingsFailure Failure { get; } = failure;
}

/// <summary>
/// A driver's keys in etcd. All but the record are on its lease, and each write requires its status to exist. So a driver that was aborted,
/// paused or cut off can neither bring a candidate back nor commit it.
/// </summary>
internal sealed class RolloutSession(IEtcdKv kv, string prefix, EtcdLeaseId lease, IReadOnlyList<CandidateChange> changes)
{
    private readonly EtcdPutOptions _leased = new() { Lease = lease };

    /// <summary>The scopes that have a candidate. They only grow.</summary>
    public List<string> Scopes { get; } = [];

    private EtcdCompare OwnsStatus => EtcdCompare.Lease(RolloutKeys.Status(prefix)).EqualTo(lease.Value);

    /// <summary>Publishes the status and the candidates, and with the first call the record.</summary>
    /// <param name="progress">The progress.</param>
    /// <param name="candidate">The candidate without its scope and changes; null to leave the candidates as they are.</param>
    /// <param name="scopes">All scopes that need one.</param>
    /// <param name="opening">Further operations of the first call; null for later calls.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <exception cref="RolloutFailedException">The rollout has ended, or another one has one of the keys.</exception>
    public async Task PublishAsync(
        EtcdRolloutProgress progress, Candidate? candidate, IEnumerable<string> scopes, IEnumerable<EtcdOp>? opening, CancellationToken cancellation)
    {
        string[] added = candidate is null ? [] : [.. scopes.Except(Scopes)];
        string[] all = [.. Scopes, .. added];
        EtcdOp[] operations =
        [
            .. candidate is null ? [] : all.Select(scope => PutOf(candidate, scope)),
            .. opening ?? [],
            EtcdOp.Put(RolloutKeys.Status(prefix), JsonSerializer.SerializeToUtf8Bytes(new(progress, all), SettingsJson.Stored.RolloutStatus), _leased),
        ];
        EtcdCompare statusCondition = opening is null ? OwnsStatus : EtcdCompare.NotExists(RolloutKeys.Status(prefix));
        EtcdTxn txn = new EtcdTxn()
            .If([statusCondition, .. added.Select(static s => EtcdCompare.NotExists(RolloutKeys.Candidate(s)))])
            .Then(SettingsWriter.Nest(operations));
        try
        {
            if (!(await kv.CommitAsync(txn, null, cancellation).ConfigureAwait(false)).Succeeded
                && !await HasPublishedAsync(added, cancellation).ConfigureAwait(false))
            {
                throw opening is null && added.Length == 0
                    ? new RolloutFailedException(RolloutRecords.DriverGone, EtcdSettingsFailure.Unavailable)
                    : new RolloutFailedException(RolloutRecords.Busy, EtcdSettingsFailure.Busy);
            }
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.PermissionDenied)
        {
            throw new RolloutFailedException(
                $"Permission denied: a rollout needs read and write access to '{RolloutKeys.Mirror(prefix)}' and '{HistoryKeys.Of(prefix)}'.",
                EtcdSettingsFailure.Denied);
        }
        catch (EtcdException e) when (SettingsWriter.LimitExceededBy(e) is { } limit)
        {
            throw new RolloutFailedException($"The candidate exceeds {limit}. Roll out a smaller change.");
        }

        Scopes.AddRange(added);
    }

    /// <summary>
    /// Returns whether the rollout is still active, and which stage another command has asked to promote.
    /// </summary>
    public async Task<(bool IsActive, string? Promotion)> ReadAsync(CancellationToken cancellation)
    {
        var promotion = EtcdOp.Get(RolloutKeys.Promotion(prefix));
        EtcdTxnResult result = await kv.CommitAsync(new EtcdTxn().If(OwnsStatus).Then(promotion), null, cancellation).ConfigureAwait(false);
        return (result.Succeeded, result.Succeeded && result.ResultOf(promotion).Items is [var item] ? item.Value.ToString() : null);
    }

    /// <summary>Adds the operations that end the rollout to the transaction that writes the settings.</summary>
    /// <exception cref="RolloutFailedException">The rollout has ended.</exception>
    public SettingsWrite Commit(string id, SettingsWrite settings, HistorySnapshot history) =>
        history.Stored.Items.GetValueOrDefault(RolloutKeys.Status(prefix))?.Lease == lease
            ? settings with
            {
                Others = [.. settings.Others, EtcdOp.Delete(RolloutKeys.Record(prefix, id)), .. RolloutRecords.Clear(prefix, Scopes)],
                Conditions = [OwnsStatus],
                RolloutId = id,
            }
            : throw new RolloutFailedException(RolloutRecords.DriverGone, EtcdSettingsFailure.Unavailable);

    // An earlier attempt may have succeeded without a response.
    private async Task<bool> HasPublishedAsync(string[] added, CancellationToken cancellation) => added.Length > 0 && (await kv.CommitAsync(
        new EtcdTxn().If([OwnsStatus, .. added.Select(s => EtcdCompare.Lease(RolloutKeys.Candidate(s)).EqualTo(lease.Value))]), null, cancellation).ConfigureAwait(false)).Succeeded;

    private EtcdOp<EtcdPutResult> PutOf(Candidate candidate, string scope) =>
        EtcdOp.Put(RolloutKeys.Candidate(scope), (candidate with { Changes = changes }).ToJson(scope), _leased);
}
