using System.Text.Json;
using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Protocol.Errors;

namespace Etcd.Configuration.Management;

/// <summary>What a driver publishes about its rollout.</summary>
/// <param name="Progress">The progress, without the instances: readers get those from the reports.</param>
/// <param name="Scopes">The scopes of its candidates.</param>
internal sealed record RolloutStatus(EtcdRolloutProgress Progress, IReadOnlyList<string> Scopes);

/// <summary>Ends rollouts and records them in the history. Both the driver and other commands use this.</summary>
internal static class RolloutRecords
{
    public const string DriverGone = "The command was killed, or lost contact with etcd.";
    public const string Busy = "Another rollout of these settings is in progress. Wait for it, or abort it. A killed one ends within seconds.";

    private const string UnrecordedReason = "The command was killed or lost contact with etcd, or the rollout was aborted while etcd refused writes.";
    private const int RecordsMax = 20;
    private const int BytesMax = 1024 * 1024;

    /// <summary>The rollouts that have ended without a commit, as history entries.</summary>
    public static IEnumerable<(string Key, EtcdSettingsHistoryEntry Entry)> AbortedIn(FolderSnapshot history) =>
        from pair in history.Items
        where pair.Key.EndsWith(RolloutKeys.RecordSuffix, StringComparison.Ordinal)
        let entry = HistorySnapshot.ParseEntry(pair.Value)
        where entry is not null
            && history.Items.GetValueOrDefault(RolloutKeys.StatusBeside(pair.Key))?.CreateRevision != pair.Value.CreateRevision
        select (pair.Key, entry with
        {
            Revision = pair.Value.CreateRevision,
            AbortReason = entry.AbortReason ?? UnrecordedReason,
            Failure = entry.AbortReason is null ? EtcdSettingsFailure.Unavailable : entry.Failure,
        });

    /// <summary>
    /// Deletes old records to make room for a new one. Records have their own limit, so aborted rollouts never displace
    /// a change.
    /// </summary>
    public static IEnumerable<EtcdOp> Expire(FolderSnapshot history)
    {
        long bytes = 0;
        return AbortedIn(history).Where(e => e.Key.IndexOf('/', history.Prefix.Length) < 0).OrderByDescending(static e => e.Entry.Revision)
            .Where((e, index) => (bytes += history.Items[e.Key].Value.Length) > BytesMax || index >= RecordsMax - 1)
            .Select(static e => (EtcdOp)EtcdOp.Delete(e.Key));
    }

    public static EtcdOp Put(string prefix, EtcdSettingsHistoryEntry record) => EtcdOp.Put(
        RolloutKeys.Record(prefix, record.RolloutId!), JsonSerializer.SerializeToUtf8Bytes(record, SettingsJson.Stored.EtcdSettingsHistoryEntry));

    public static IEnumerable<EtcdOp> Clear(string prefix, IEnumerable<string> scopes) =>
        scopes.Select(RolloutKeys.Candidate).Append(RolloutKeys.Promotion(prefix)).Append(RolloutKeys.Status(prefix))
            .Select(static key => (EtcdOp)EtcdOp.Delete(key));

    public static async Task<(EtcdKeyValue Item, RolloutStatus Status)?> ReadStatusAsync(IEtcdKv kv, string prefix, CancellationToken cancellation) =>
        await kv.GetAsync(RolloutKeys.Status(prefix), null, cancellation).ConfigureAwait(false) is { } item
        && StoredJson.TryRead(item, SettingsJson.Stored.RolloutStatus) is { } status
        && status.Scopes.All(static scope => scope is not null && RolloutKeys.HasMirror(scope))
            ? (item, status)
            : null;

    /// <summary>
    /// Aborts a rollout in one transaction, after which it cannot be committed. This works without its driver.
    /// </summary>
    /// <returns>False if it had already ended.</returns>
    public static async Task<bool> AbortAsync(
        IEtcdKv kv, string prefix, string id, string reason, EtcdSettingsFailure failure, CancellationToken cancellation)
    {
        bool mayWrite = true;
        while (await ReadStatusAsync(kv, prefix, cancellation).ConfigureAwait(false) is var (item, status) && status.Progress.Id == id)
        {
            EtcdKeyValue? stored = await kv.GetAsync(RolloutKeys.Record(prefix, id), null, cancellation).ConfigureAwait(false);
            EtcdOp[] record = mayWrite && StoredJson.TryRead(stored, SettingsJson.Stored.EtcdSettingsHistoryEntry) is { } entry
                ? [Put(prefix, entry with { AbortReason = reason, Failure = failure, RolloutId = id })]
                : [];
            EtcdTxn abort = new EtcdTxn().If(EtcdCompare.ModRevision(item.Key).EqualTo(item.ModRevision))
                .Then(SettingsWriter.Nest([.. record, .. Clear(prefix, status.Scopes)]));
            try
            {
                if ((await kv.CommitAsync(abort, null, cancellation).ConfigureAwait(false)).Succeeded)
                    return true;
            }
            catch (EtcdException e) when (mayWrite && (e.ErrorId == EtcdErrorId.NoSpace || e.Limit is not null))
            {
                // Deletes are still accepted, and rolling back matters more than recording the reason.
                mayWrite = false;
            }
        }

        return false;
    }

    /// <summary>Completes the last known progress of a rollout that has ended, from the history.</summary>
    public static EtcdRolloutProgress EndOf(
        EtcdRolloutProgress last, IEnumerable<EtcdSettingsHistoryEntry> history, string unrecorded, EtcdSettingsFailure failure) =>
        history.FirstOrDefault(entry => entry.RolloutId == last.Id) switch
        {
            null => Aborted(last, unrecorded, failure),
            { AbortReason: { } reason } record => Aborted(last, reason, record.Failure ?? EtcdSettingsFailure.Other),
            var commit => Committed(last, commit.Revision),
        };

    public static EtcdRolloutProgress Committed(EtcdRolloutProgress last, long revision) =>
        last with { Phase = EtcdRolloutPhase.Committed, Revision = revision, Events = [.. last.Events, $"Committed at revision {revision}."] };

    public static EtcdRolloutProgress Aborted(EtcdRolloutProgress last, string reason, EtcdSettingsFailure failure) =>
        last with { Phase = EtcdRolloutPhase.Aborted, AbortReason = reason, Failure = failure };
}
