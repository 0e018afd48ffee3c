using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Protocol.Errors;
using Grpc.Core;

namespace Etcd.Configuration.Management;

/// <summary>Changes of settings, and other operations for the same txn.</summary>
internal sealed record SettingsWrite(IReadOnlyList<EtcdSettingChange> Changes, IReadOnlyList<EtcdOp> Others)
{
    public IReadOnlyList<string> Warnings { get; init; } = [];

    public IReadOnlyList<EtcdCompare> Conditions { get; init; } = [];

    public string? RolloutId { get; init; }

    public bool IsFromFile { get; init; }
}

/// <summary>Commits changes and their history entry in one txn, with optimistic concurrency.</summary>
internal sealed class SettingsWriter(IEtcdKv kv, string prefix, TimeProvider clock)
{
    private const string DocumentAdvice =
        "Store the file as one document instead: 'etcdctl put KEY < FILE', and AddKey(KEY, EtcdValueFormat.Json) or Yaml in the application.";

    // An attempt fails only if another writer has succeeded.
    public const int AttemptsMax = 32;

    // --max-txn-ops limits the sum of the list lengths along a path of nested txns, so a narrow tree holds the most.
    private const int FanOut = 8;

    /// <summary>Commits what <paramref name="decide"/> returns for the current state, and asks again if that changes meanwhile.</summary>
    public async Task<EtcdSettingsResult> WriteAsync(
        Func<FolderSnapshot, HistorySnapshot, ValueTask<SettingsWrite>> decide, string author, string? comment, CancellationToken cancellation)
    {
        for (int attempt = 1; ; attempt++)
        {
            (FolderSnapshot now, HistorySnapshot history) = await HistorySnapshot.ReadAsync(kv, prefix, cancellation).ConfigureAwait(false);
            SettingsWrite write = await decide(now, history).ConfigureAwait(false);
            if (write is { Changes: [], Others: [] })
                return new(now.Revision, []) { Warnings = write.Warnings };

            if (history.UnrecordedKeys(now).Any())
            {
                List<EtcdSettingsHistoryEntry> outside = await OutsideChanges.FindAsync(kv, now, history, cancellation).ConfigureAwait(false);
                await TryRecordAsync(outside, now.Revision, history, cancellation).ConfigureAwait(false);
            }
            else
            {
                var entry = new EtcdSettingsHistoryEntry(0, clock.GetUtcNow(), author, comment, write.Changes)
                {
                    RolloutId = write.RolloutId,
                    IsFromFile = write.IsFromFile,
                };
                IEnumerable<EtcdOp> operations = write.Changes.Count == 0 ? [] : OperationsOf(entry, history);
                long? committed =
                    await TryCommitAsync(now.Revision, write.Conditions, [.. operations, .. write.Others], cancellation).ConfigureAwait(false);
                if (committed is { } revision)
                    return new(revision, write.Changes) { Warnings = write.Warnings };
            }

            if (attempt == AttemptsMax)
                throw new EtcdSettingsConflictException([prefix], now.Revision);
        }
    }

    /// <summary>Older etcd releases check permissions only in the outer txn, so the first and the last operation stay there.</summary>
    public static EtcdOp[] Nest(EtcdOp[] operations)
    {
        while (operations.Length > FanOut)
            operations = [operations[0], .. operations[1..^1].Chunk(FanOut).Select(ops => EtcdOp.Txn(new EtcdTxn().Then(ops))), operations[^1]];
        return operations;
    }

    /// <summary>The server's flag that a refused txn has exceeded; null for other failures.</summary>
    public static string? LimitExceededBy(EtcdException e) => e switch
    {
        { ErrorId: EtcdErrorId.TooManyOps } => "--max-txn-ops",
        { ErrorId: EtcdErrorId.RequestTooLarge } or { ErrorId: null, Code: StatusCode.ResourceExhausted, OutcomeUnknown: false } =>
            "--max-request-bytes",
        _ => null,
    };

    private IEnumerable<EtcdOp> OperationsOf(EtcdSettingsHistoryEntry entry, HistorySnapshot history) =>
    [
        .. entry.Changes.Select(c => c.NewValue is null ? (EtcdOp)EtcdOp.Delete(c.Key) : EtcdOp.Put(c.Key, SettingText.Encode(c.NewValue))),
        .. entry.Changes.Where(change => change.OldValue is not null).Chunk(FanOut).Select(AbortIfDeleted),
        .. history.Expire(),
        .. history.Record([entry]),
    ];

    // A range comparison cannot detect deletions, and the outer txn cannot hold one comparison per key. So a nested txn aborts the
    // write with an invalid operation: keeping the value of a key that does not exist. Servers validate all chosen branches before
    // they apply any.
    private EtcdOp<EtcdTxnResult> AbortIfDeleted(EtcdSettingChange[] changes) => EtcdOp.Txn(new EtcdTxn()
        .If([.. changes.Select(change => EtcdCompare.Exists(change.Key))])
        .Else(EtcdOp.Put(HistoryKeys.NewEntry(prefix), default, new EtcdPutOptions { KeepValue = true })));

    // Outside changes are recorded in separate txns, so that a large folder without a history does not make a small edit too large.
    public async Task<bool> TryRecordAsync(
        List<EtcdSettingsHistoryEntry> outside, long revision, HistorySnapshot history, CancellationToken cancellation)
    {
        long oldestKept = outside.TakeLast(HistorySnapshot.ChangesMax).First().Revision;
        foreach (EtcdSettingsHistoryEntry[] batch in OutsideChanges.Batches(outside))
        {
            if (await TryCommitAsync(revision, [], [.. history.Record(batch, oldestKept)], cancellation).ConfigureAwait(false) is not { } next)
                return false;
            revision = next;
        }

        return true;
    }

    /// <summary>Returns the txn's revision; null if a setting or the history was put after <paramref name="since"/>.</summary>
    private async Task<long?> TryCommitAsync(long since, IEnumerable<EtcdCompare> further, EtcdOp[] operations, CancellationToken cancellation)
    {
        string[] guarded = [prefix, HistoryKeys.Of(prefix)];
        EtcdCompare[] conditions = [.. guarded.Select(folder => EtcdCompare.ModRevision(EtcdRange.Prefix(folder)).LessThan(since + 1)), .. further];

        try
        {
            EtcdTxnResult result =
                await kv.CommitAsync(new EtcdTxn().If(conditions).Then(Nest(operations)), null, cancellation).ConfigureAwait(false);
            return result.Succeeded ? result.Revision : null;
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.KeyNotFound)
        {
            return null;
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.PermissionDenied)
        {
            throw new EtcdConfigurationException($"Permission denied: this needs write access to '{prefix}' and '{HistoryKeys.Of(prefix)}'.", e);
        }
        catch (EtcdException e) when (LimitExceededBy(e) is { } limit)
        {
            throw new EtcdConfigurationException($"Nothing was written: the change and its history exceed {limit}. {DocumentAdvice}", e);
        }
    }
}
