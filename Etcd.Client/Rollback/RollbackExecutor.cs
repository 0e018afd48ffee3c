using Etcd.Protocol.Errors;

namespace Etcd.Client;

/// <summary>
/// Executes a rollback by writing the changes that a comparison finds. It compares the whole range first, so that foreseeable
/// failures happen before the first write. If the changes do not fit into memory, it compares again while it writes.
/// </summary>
internal sealed class RollbackExecutor(IEtcdClient client, EtcdRange range, EtcdRollbackOptions options, CancellationToken cancellation)
{
    // etcd's limit of 128 operations, less one for the operation inside each nested transaction.
    private const int OperationsMax = 127;

    // Well below a request's limit (--max-request-bytes, 1.5 MiB).
    private const int PartBytes = 512 * 1024;

    private const int HeldBytesMax = 16 * 1024 * 1024;

    // The overhead of a record in addition to its key and value.
    private const int RecordBytes = 64;

    private const int TriesMax = 5;

    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(2);

    private readonly RollbackComparison _comparison = new(client, range, options);
    private int _operationsMax = OperationsMax;

    // The revision of the newest response. Any later write has a higher revision.
    private long _revision;
    private long _revisionsWritten;
    private (long First, long Last) _written;

    // Whether a response was lost. After that, no failure may claim that nothing was written.
    private bool _mayHaveWritten;
    private Action<EtcdRollbackResult>? _beforeFirstWrite = options.BeforeFirstWrite;

    public async ValueTask<EtcdRollbackResult> RunAsync(long revision)
    {
        long now = await _comparison.FindNowAsync(cancellation).ConfigureAwait(false);
        var result = new EtcdRollbackResult(revision, now) { UndoToRevision = options.FromRevision ?? now };
        List<EtcdRollbackChange>? held = await CheckAsync(revision, now).ConfigureAwait(false);
        result.KeptSchedules = [.. _comparison.KeptSchedules];
        _revision = Math.Max(_revision, now);
        try
        {
            IAsyncEnumerable<EtcdRollbackChange> differences = held?.ToAsyncEnumerable() ?? _comparison.CompareAsync(revision, now, cancellation);
            await foreach (List<EtcdRollbackChange> part in PartsAsync(differences).ConfigureAwait(false))
            {
                cancellation.ThrowIfCancellationRequested();
                await WriteAsync(part, result).ConfigureAwait(false);
            }

            long end = await _comparison.FindNowAsync(cancellation).ConfigureAwait(false);
            if (end != now + _revisionsWritten)
                await ReportConcurrentWritesAsync(revision, end, result).ConfigureAwait(false);
        }
        catch (EtcdException e) when (_mayHaveWritten || result.RestoredCount + result.DeletedCount > 0)
        {
            throw new EtcdRollbackStoppedException(result, e);
        }

        // Without another write between its own, the undo is exact, and outlasts the compaction of the target.
        if (!_mayHaveWritten && _revisionsWritten == 0)
            (result.UndoToRevision, result.UndoFromRevision) = (now, now);
        else if (!_mayHaveWritten && _written.Last - _written.First + 1 == _revisionsWritten)
            (result.UndoToRevision, result.UndoFromRevision) = (_written.First - 1, _written.Last);

        return result;
    }

    private static long SizeOf(EtcdRollbackChange change) => change.Key.Length + (change.Then?.Value.Length ?? 0);

    private static bool Writes(EtcdRollbackChange change) => change.Action is EtcdRollbackAction.Restore or EtcdRollbackAction.Delete;

    /// <summary>Reads all changes, and checks the permissions and space for writing them.</summary>
    /// <returns>The changes; null if they are too large to keep in memory.</returns>
    private async ValueTask<List<EtcdRollbackChange>?> CheckAsync(long revision, long now)
    {
        List<EtcdRollbackChange>? held = [];
        long heldBytes = 0;
        long space = 0;
        await foreach (List<EtcdRollbackChange> part in PartsAsync(_comparison.CompareAsync(revision, now, cancellation)).ConfigureAwait(false))
        {
            await DryRunAsync([.. part.Where(Writes)]).ConfigureAwait(false);
            space += part.Where(change => change.Action == EtcdRollbackAction.Restore).Sum(change => SizeOf(change) + RecordBytes);
            heldBytes += part.Sum(change => SizeOf(change) + (change.Now?.Value.Length ?? 0) + (2 * RecordBytes));
            held?.AddRange(part);
            if (heldBytes > HeldBytesMax)
                held = null;
        }

        if (space > 0)
            await RequireSpaceAsync(space).ConfigureAwait(false);
        return held;
    }

    /// <summary>
    /// Reports keys that another client has written without causing a conflict, because the rollback did not need to write them or
    /// had already written them.
    /// </summary>
    private async ValueTask ReportConcurrentWritesAsync(long revision, long end, EtcdRollbackResult result)
    {
        HashSet<EtcdKey> known = [.. result.Kept];
        // Use a new comparison, because the first one caches leases that may have ended.
        var comparison = new RollbackComparison(client, range, options);
        try
        {
            await foreach (EtcdRollbackChange change in comparison.CompareAsync(revision, end, cancellation).ConfigureAwait(false))
            {
                if ((Writes(change) || change.Action == EtcdRollbackAction.Keep) && !known.Contains(change.Key))
                    Report(change with { Action = EtcdRollbackAction.Keep }, result);
            }
        }
        catch (EtcdCompactedException)
        {
            // The rollback has succeeded. Only the history for this final comparison is gone.
        }
    }

    /// <summary>Collects changes into parts that fit a transaction.</summary>
    private async IAsyncEnumerable<List<EtcdRollbackChange>> PartsAsync(IAsyncEnumerable<EtcdRollbackChange> changes)
    {
        var part = new List<EtcdRollbackChange>();
        long bytes = 0;
        await foreach (EtcdRollbackChange change in changes.ConfigureAwait(false))
        {
            if (part.Count >= _operationsMax || (part.Count > 0 && bytes + SizeOf(change) > PartBytes))
            {
                yield return part;
                part = [];
                bytes = 0;
            }

            part.Add(change);
            bytes += SizeOf(change);
        }

        if (part.Count > 0)
            yield return part;
    }

    /// <summary>
    /// Sends a dry run: a transaction that would write the keys if an impossible condition held. The server still checks the user's
    /// permissions for them, and rejects the transaction while it is out of space.
    /// </summary>
    private async ValueTask DryRunAsync(EtcdRollbackChange[] part, int tries = 1)
    {
        if (part.Length == 0)
            return;

        try
        {
            EtcdTxn question = new EtcdTxn()
                .If(EtcdCompare.Version(part[0].Key).LessThan(0))
                .Then([.. part.Select(change => OperationOf(change, isQuestion: true))]);
            _revision = (await client.Kv.CommitAsync(question, options, cancellation).ConfigureAwait(false)).Revision;
        }
        catch (EtcdException e) when (IsTooLarge(e) && part.Length > 1)
        {
            foreach (EtcdRollbackChange[] half in Halves(part))
                await DryRunAsync(half).ConfigureAwait(false);
        }
        catch (EtcdException e) when (e.IsSettledByRepeating && tries < TriesMax)
        {
            // A dry run changes nothing, so it can be repeated.
            await DryRunAsync(part, tries + 1).ConfigureAwait(false);
        }
    }

    /// <summary>Fails if a member that reports its quota has less than this much space left. Unreachable members are skipped.</summary>
    private async ValueTask RequireSpaceAsync(long bytes)
    {
        var brief = new EtcdCallOptions { Timeout = StatusTimeout };
        foreach (EtcdMember member in await client.Cluster.ListMembersAsync(false, options, cancellation).ConfigureAwait(false))
        {
            if (member.ClientUrls.Count == 0)
                continue;

            EtcdMemberStatus status;
            try
            {
                status = await client.Maintenance.GetStatusAsync(member.ClientUrls[0], brief, cancellation).ConfigureAwait(false);
            }
            catch (EtcdException)
            {
                continue;
            }

            long left = status.DbSizeQuotaBytes - status.DbSizeBytes;
            if (status.DbSizeQuotaBytes > 0 && bytes > left)
            {
                throw new EtcdException(new Failure
                {
                    Message =
                        $"The rollback writes about {bytes} bytes, but member {member.Name} has only {Math.Max(0, left)} bytes of its quota left. "
                        + "Nothing was changed.",
                    Code = Grpc.Core.StatusCode.ResourceExhausted,
                    ErrorId = EtcdErrorId.NoSpace,
                    Endpoint = member.ClientUrls[0],
                });
            }
        }
    }

    private async ValueTask WriteAsync(List<EtcdRollbackChange> part, EtcdRollbackResult result)
    {
        foreach (EtcdRollbackChange change in part.Where(change => !Writes(change)))
            Report(change, result);

        EtcdRollbackChange[] writes = [.. part.Where(Writes)];
        for (int tries = 1; writes.Length > 0; tries++)
        {
            try
            {
                await CommitAsync(writes, result).ConfigureAwait(false);
                return;
            }
            catch (EtcdException e) when (IsTooLarge(e) && writes.Length > 1)
            {
                foreach (EtcdRollbackChange[] half in Halves(writes))
                    await WriteAsync([.. half], result).ConfigureAwait(false);
                return;
            }
            catch (EtcdLeaseNotFoundException) when (tries < TriesMax)
            {
                writes = await WithoutEndedLeasesAsync(writes, result).ConfigureAwait(false);
            }
            catch (EtcdException e) when (e.OutcomeUnknown)
            {
                _mayHaveWritten = true;
                if (tries >= TriesMax)
                    throw;
                if (await FindWrittenAsync(writes, e).ConfigureAwait(false) is not { } written)
                    continue;

                _revisionsWritten++;
                foreach (EtcdRollbackChange change in writes)
                {
                    bool isWritten = written.Contains(change.Key);
                    Report(
                        change, isWritten, isWritten ? null : await client.Kv.GetAsync(change.Key, null, cancellation).ConfigureAwait(false), result);
                }

                return;
            }
        }
    }

    /// <summary>
    /// After a lost response, finds the keys that the transaction has written. Returns null if it was not applied, or is safe to
    /// resend.
    /// </summary>
    private async ValueTask<IReadOnlySet<EtcdKey>?> FindWrittenAsync(EtcdRollbackChange[] writes, EtcdException lost)
    {
        // Resending is safe if all keys existed: a key never gets its old mod revision back, so its condition holds only once.
        if (writes.All(static change => change.Now is not null))
            return null;

        try
        {
            return await new RollbackOutcomeResolver(client, _comparison, options).FindAsync(writes, _revision, cancellation).ConfigureAwait(false);
        }
        catch (EtcdException)
        {
            throw lost;
        }
    }

    private async ValueTask CommitAsync(EtcdRollbackChange[] writes, EtcdRollbackResult result)
    {
        _beforeFirstWrite?.Invoke(result);
        _beforeFirstWrite = null;

        // Each key has its own condition, so a concurrent write to one key does not prevent the rollback of the others.
        EtcdOp<EtcdRangeResult>[] reads = [.. writes.Select(change => EtcdOp.Get(change.Key))];
        EtcdTxn[] each = [.. writes.Select((change, i) => new EtcdTxn()
            .If(EtcdCompare.ModRevision(change.Key).EqualTo(change.Now?.ModRevision ?? 0))
            .Then(OperationOf(change, isQuestion: false))
            .Else(reads[i]))];
        EtcdTxnResult[] results;
        if (each.Length == 1)
        {
            results = [await client.Kv.CommitAsync(each[0], options, cancellation).ConfigureAwait(false)];
            _revision = results[0].Revision;
        }
        else
        {
            EtcdOp<EtcdTxnResult>[] nested = [.. each.Select(EtcdOp.Txn)];
            EtcdTxnResult whole = await client.Kv.CommitAsync(new EtcdTxn().Then([.. nested]), options, cancellation).ConfigureAwait(false);
            results = [.. nested.Select(whole.ResultOf)];
            _revision = whole.Revision;
        }

        if (results.Any(one => one.Succeeded))
        {
            _written = (_revisionsWritten == 0 ? _revision : _written.First, _revision);
            _revisionsWritten++;
        }

        for (int i = 0; i < writes.Length; i++)
        {
            EtcdKeyValue? found = results[i].Succeeded ? null : results[i].ResultOf(reads[i]).Items is [var item, ..] ? item : null;
            Report(writes[i], results[i].Succeeded, found, result);
        }
    }

    private async ValueTask<EtcdRollbackChange[]> WithoutEndedLeasesAsync(EtcdRollbackChange[] writes, EtcdRollbackResult result)
    {
        var left = new List<EtcdRollbackChange>();
        foreach (EtcdRollbackChange change in writes)
        {
            EtcdRollbackChange? again = await _comparison.DecideAgainAsync(change, cancellation).ConfigureAwait(false);
            if (again is null)
                continue;
            if (Writes(again))
                left.Add(again);
            else
                Report(again, result);
        }

        return [.. left];
    }

    private EtcdOp OperationOf(EtcdRollbackChange change, bool isQuestion) => change.Action == EtcdRollbackAction.Delete
        ? EtcdOp.Delete(change.Key)
        : EtcdOp.Put(change.Key, isQuestion ? default : change.Then!.Value, new EtcdPutOptions { Lease = _comparison.LeaseOf(change.Then!) });

    private void Report(EtcdRollbackChange change, bool isWritten, EtcdKeyValue? found, EtcdRollbackResult result)
    {
        EtcdRollbackAction keep = _comparison.KeepsForLease(found) ? EtcdRollbackAction.KeepLeased : EtcdRollbackAction.Keep;
        Report(isWritten || _comparison.IsDone(change, found) ? change : change with { Action = keep, Now = found }, result);
    }

    private void Report(EtcdRollbackChange change, EtcdRollbackResult result)
    {
        result.Add(change, options.CountOnly);
        options.Progress?.Report(change);
    }

    private static bool IsTooLarge(EtcdException e) => e.ErrorId is EtcdErrorId.TooManyOps or EtcdErrorId.RequestTooLarge;

    private EtcdRollbackChange[][] Halves(EtcdRollbackChange[] part)
    {
        int half = part.Length / 2;
        _operationsMax = Math.Max(1, Math.Min(_operationsMax, part.Length - half));
        return [part[..half], part[half..]];
    }
}
