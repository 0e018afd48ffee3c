using System.Diagnostics;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Wire;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Admission.Estimates;
using Etcd.Server.Api.Audit;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Api.Proposals;
using Etcd.Server.Api.Validation;
using Etcd.Server.Apply;
using Etcd.Server.Apply.Txn;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Permissions;
using Etcd.Server.Commands;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Grpc.Core;

namespace Etcd.Server.Api.Kv;

/// <summary>
/// etcdserverpb.KV on the requests' raw bytes: they are checked here and enter the log unchanged, and responses are written
/// from the store's records. Checks come first, in etcd's order, starting with the quota, and have no side effects (except that a
/// full store without a reserve raises its alarm). A malformed protobuf message throws <see cref="ProtoFormatException"/> synchronously, not through
/// the task.
/// </summary>
internal sealed class KvService(ApiContext api)
{
    // The memory per key of a transaction, for the duplicate check and the estimate.
    private const int BytesPerTxnKey = 192;

    // A longer response is streamed, and so is a shorter one while memory is short.
    private const int WholeRangeBytesMax = 1 << 20;

    private readonly LargeRangeWriter _largeRangeWriter = new(api);

    public Task<RangeExchange> Range(RangeExchange exchange, ServerCallContext context)
    {
        long began = Stopwatch.GetTimestamp();
        RangeQuery query = RangeRequestReader.Read(exchange.Request);
        EtcdError? error = !query.Serializable && api.Status.IsLearner ? EtcdErrors.NotSupportedForLearner : RequestChecks.Range(query);
        if (error is not null)
            return Task.FromException<RangeExchange>(error.ToException());

        if (Trampoline.IsRunning && (!query.RangeEnd.IsEmpty || query.Revision > 0))
            return OnPoolAsync(Range, exchange, context);

        if (query.Serializable)
            return Read(exchange, query, context, began, began);

        ValueTask linearized = api.Reads.LinearizeAsync(context.CancellationToken);
        return linearized.IsCompletedSuccessfully
            ? Read(exchange, query, context, began, began)
            : ReadAfterAsync(linearized, exchange, context, began);
    }

    public Task<ApplyOutcome> Put(RaftCommand command, ServerCallContext context)
    {
        var put = new PutRequestView(command.Payload.Span);
        if (!api.Reserve.IsOn && !api.Alarms.HasRoomFor(put))
            return api.Alarms.RefuseAsync();

        if (RequestChecks.Put(put) is { } error)
            return Task.FromException<ApplyOutcome>(error.ToException());

        if (Trampoline.IsRunning && put.PrevKv)
            return OnPoolAsync(Put, command, context);
        if (!put.NeedsPrevious)
            return api.ProposeAsync(command, context);

        return api.Auth.IsEnabled ? RunAsUserAsync(command, context) : Run(command, context);
    }

    public Task<ApplyOutcome> DeleteRange(RaftCommand command, ServerCallContext context)
    {
        var delete = new DeleteRangeRequestView(command.Payload.Span);
        if (RequestChecks.DeleteRange(delete) is { } error)
            return Task.FromException<ApplyOutcome>(error.ToException());

        if (Trampoline.IsRunning && (delete.PrevKv || api.Reads.Store.IsDiskFull))
            return OnPoolAsync(DeleteRange, command, context);

        return api.Auth.IsEnabled && (delete.PrevKv || api.Reads.Store.IsDiskFull) ? RunAsUserAsync(command, context) : Run(command, context);
    }

    /// <summary>Runs a transaction: through the log if it may write, else as a read.</summary>
    public Task<ApplyOutcome> Txn(RaftCommand command, ServerCallContext context)
    {
        var txn = TxnRequestTree.Check(command.Payload, out int keyed);
        long auditBytes = api.Audit is null ? 0 : AuditKeys.BytesFor(keyed, command.Payload.Length);
        context.Memory().Hold(MemoryUse.Work, ((long)keyed * BytesPerTxnKey) + auditBytes);
        if (!api.Reserve.IsOn && !api.Alarms.HasRoomFor(txn, command.Payload.Length))
            return api.Alarms.RefuseAsync();

        if (RequestChecks.Txn(txn, api.Options.MaxTxnOps) is { } error)
            return Task.FromException<ApplyOutcome>(error.ToException());

        (bool readsStore, bool isReadOnly) = (WriteEstimate.ReadsStore(txn), txn.IsReadOnly);
        if (Trampoline.IsRunning && (readsStore || isReadOnly))
            return OnPoolAsync(Txn, command, context);

        return api.Auth.IsEnabled && (isReadOnly ? keyed > WriteEstimate.PassesMax : readsStore || keyed == 0)
            ? RunAsUserAsync(command, txn, keyed, readsStore, context)
            : Run(command, txn, keyed, readsStore, context);
    }

    /// <summary>Compacts the history; with "physical" set, answers only when the work is done.</summary>
    public Task<ApplyOutcome> Compact(RaftCommand command, ServerCallContext context)
    {
        (long revision, bool physical) = ReadCompaction(command.Payload.Span);
        Task<ApplyOutcome> compacted = api.Auth.IsEnabled ? CompactAsRootAsync(command, context) : api.ProposeAsync(command, context);
        return physical ? WhenFinishedAsync(compacted, revision, context.CancellationToken) : compacted;
    }

    /// <summary>Parses an etcdserverpb.CompactionRequest.</summary>
    public static (long Revision, bool Physical) ReadCompaction(ReadOnlySpan<byte> message)
    {
        long revision = 0;
        bool physical = false;
        var reader = new ProtoReader(message);
        for (uint tag = reader.ReadTag(); tag != 0; tag = reader.ReadTag())
        {
            switch (tag)
            {
                case 1 << 3:
                    revision = reader.ReadInt64();
                    break;
                case 2 << 3:
                    physical = reader.ReadBool();
                    break;
                default:
                    reader.Skip(tag);
                    break;
            }
        }

        return (revision, physical);
    }

    /// <summary>Restarts a validated request on the thread pool, because it may take too long for a <see cref="Trampoline"/>.</summary>
    private static async Task<TResponse> OnPoolAsync<TRequest, TResponse>(
        Func<TRequest, ServerCallContext, Task<TResponse>> serve, TRequest request, ServerCallContext context)
    {
        await Trampoline.LeaveAsync();
        return await serve(request, context);
    }

    private WriteEstimate Estimate(ServerCallContext context) => new(api.Reads.Store, api.Admission, context.Memory());

    private Task<ApplyOutcome> ProposeAsync(RaftCommand command, in WriteEstimate estimate, ServerCallContext context)
    {
        // etcd counts only the request, so a few bytes could double the store. No alarm: smaller writes still fit.
        if (estimate.CopiedBytes > 0 && !api.Alarms.HasRoomFor(estimate.CopiedBytes))
            throw api.Admission.Refuse(Refusal.Quota, context.Memory()).ToException();

        estimate.Reserve(command);
        return api.ProposeAsync(command, context);
    }

    /// <summary>Runs a put or a delete.</summary>
    private Task<ApplyOutcome> Run(RaftCommand command, ServerCallContext context)
    {
        WriteEstimate estimate = Estimate(context);
        if (command.Kind == RaftCommandKind.Put)
            estimate.Add(new PutRequestView(command.Payload.Span));
        else
            estimate.Add(new DeleteRangeRequestView(command.Payload.Span));

        return ProposeAsync(command, estimate, context);
    }

    private Task<ApplyOutcome> Run(RaftCommand command, TxnRequestTree txn, int keyed, bool readsStore, ServerCallContext context)
    {
        // A few reads cannot take long, and they reserve their memory as they go.
        WriteEstimate estimate = Estimate(context);
        bool isReadOnly = txn.IsReadOnly;
        if (!isReadOnly || keyed > WriteEstimate.PassesMax)
            estimate.Add(txn, readsStore);

        if (!isReadOnly)
            return ProposeAsync(command, estimate, context);

        estimate.Reserve(command);
        return ReadOnlyAsync(txn, command.Payload, context);
    }

    /// <summary>Without permission, a caller may neither spend the member's time on an estimate nor learn from it.</summary>
    private async Task<ApplyOutcome> RunAsUserAsync(RaftCommand command, ServerCallContext context)
    {
        await api.RequirePermissionAsync(command, context);
        await Trampoline.LeaveAsync();
        return await Run(command, context);
    }

    private async Task<ApplyOutcome> RunAsUserAsync(RaftCommand command, TxnRequestTree txn, int keyed, bool readsStore, ServerCallContext context)
    {
        await api.RequirePermissionAsync(command, context, txn.IsReadOnly && txn.IsSerializable);
        await Trampoline.LeaveAsync();
        return await Run(command, txn, keyed, readsStore, context);
    }

    private async Task<ApplyOutcome> CompactAsRootAsync(RaftCommand command, ServerCallContext context)
    {
        await api.Auth.RequireCurrentAdminAsync(context);
        return await api.ProposeAsync(command, context);
    }

    private Task<RangeExchange> Read(RangeExchange exchange, in RangeQuery query, ServerCallContext context, long began, long readBegan)
    {
        if (api.Auth.IsEnabled)
            return ReadAsUserAsync(exchange, context, began, readBegan);

        exchange.Result.Memory = Trampoline.IsRunning ? null : context.Memory();

        if (!TryReadStore(query, exchange.Result, out EtcdError? error))
            return ReadOnPoolAsync(exchange, context, began);

        // Auth may have been enabled during the read: check permissions for what was written since.
        if (api.Auth.IsEnabled)
        {
            exchange.Result.Clear();
            return ReadAsUserAsync(exchange, context, began, readBegan);
        }

        api.Metrics.CountRange(began, readBegan, exchange, error);
        return Answer(exchange, error, context);
    }

    private async Task<RangeExchange> ReadOnPoolAsync(RangeExchange exchange, ServerCallContext context, long began)
    {
        await Trampoline.LeaveAsync();
        return await Read(exchange, RangeRequestReader.Read(exchange.Request), context, began, Stopwatch.GetTimestamp());
    }

    private Task<RangeExchange> Answer(RangeExchange exchange, EtcdError? error, ServerCallContext context)
    {
        if (error is not null)
        {
            exchange.Result.Clear();
            return Task.FromException<RangeExchange>(error.ToException());
        }

        context.Memory().RecordReadSize(exchange.Result.Pinned?.EncodedBytes ?? exchange.Result.KvBytes, exchange.Result.Count);
        if (exchange.Result.Pinned is not null)
            return _largeRangeWriter.SendAsync(exchange, context);

        // The connection gets a copy of the records.
        if (exchange.Result.KvBytes > Reservation.SmallBytes)
            context.Memory().Hold(MemoryUse.Response, exchange.Result.KvBytes);

        return Task.FromResult(exchange);
    }

    private async Task<RangeExchange> ReadAsUserAsync(RangeExchange exchange, ServerCallContext context, long began, long readBegan)
    {
        exchange.Result.Memory = context.Memory();
        AuthInfo who = await api.Auth.IdentifyOrAnonymousAsync(context);
        EtcdError? error;
        while (!TryReadAs(who, exchange, out error))
            await Trampoline.LeaveAsync();

        api.Metrics.CountRange(began, readBegan, exchange, error);
        return await Answer(exchange, error, context);
    }

    private bool TryReadAs(AuthInfo who, RangeExchange exchange, out EtcdError? error)
    {
        RangeQuery query = RangeRequestReader.Read(exchange.Request);
        AuthSnapshot rights = api.Auth.Current;
        error = rights.CheckKeys(who, KeyAccess.Read, query.Key, query.RangeEnd);
        if (error is null && !TryReadStore(query, exchange.Result, out error))
            return false;

        error ??= api.Auth.Recheck(rights, who);
        return true;
    }

    private async Task<ApplyOutcome> ReadOnlyAsync(TxnRequestTree txn, ReadOnlyMemory<byte> request, ServerCallContext context)
    {
        long began = Stopwatch.GetTimestamp();
        if (!txn.IsSerializable)
            await api.Reads.LinearizeAsync(context.CancellationToken);

        long readBegan = Stopwatch.GetTimestamp();
        bool asUser = api.Auth.IsEnabled;
        ApplyOutcome? outcome = asUser ? null : ReadStore(txn, context);
        EtcdError? error = outcome?.Error;
        if (asUser || api.Auth.IsEnabled)
        {
            AuthInfo who = await api.Auth.IdentifyOrAnonymousAsync(context);
            error = ReadOnlyAs(who, txn, context, out outcome);
        }

        api.Metrics.CountReadOnlyTxn(began, readBegan, request, outcome, error);
        if (error is not null)
            throw error.ToException();

        context.Memory().RecordReadSize(outcome!.Body.Length);
        context.Memory().HoldResponse(outcome.Body.Length);
        return outcome;
    }

    private EtcdError? ReadOnlyAs(AuthInfo who, TxnRequestTree txn, ServerCallContext context, out ApplyOutcome? outcome)
    {
        outcome = null;
        AuthSnapshot rights = api.Auth.Current;
        if (new RequestPermissions(rights, who, api.Leases).Txn(txn) is { } refusal)
            return refusal;

        outcome = ReadStore(txn, context);
        return outcome.Error ?? api.Auth.Recheck(rights, who);
    }

    /// <returns>False only on a <see cref="Trampoline"/>, if the read is not short.</returns>
    private bool TryReadStore(in RangeQuery query, RangeResult result, out EtcdError? error)
    {
        error = null;
        if (Trampoline.IsRunning)
            return api.Reads.Store.TryRangeWithoutWaiting(query, ResponseBody.ChunkBytes, result);

        try
        {
            result.BytesMax = api.Admission.ChunkBytes(WholeRangeBytesMax);
            error = api.Reads.Store.Range(query, result).ToError();
        }
        catch (StoreException)
        {
            error = EtcdErrors.Corrupt;
        }

        return true;
    }

    private ApplyOutcome ReadStore(TxnRequestTree txn, ServerCallContext context)
    {
        try
        {
            return ReadOnlyTxn.Run(api.Reads.Store, txn, api.Metrics.Store, context.Memory());
        }
        catch (StoreException)
        {
            return new ApplyOutcome(EtcdErrors.Corrupt, api.Status.Revision);
        }
    }

    private async Task<ApplyOutcome> WhenFinishedAsync(Task<ApplyOutcome> compacted, long revision, CancellationToken cancellation)
    {
        ApplyOutcome? outcome = null;
        try
        {
            outcome = await compacted;
        }
        catch (EtcdErrorException e) when (e.Error == EtcdErrors.Compacted)
        {
            // As in etcd, wait here too: the first request for this compaction may still be waiting.
        }

        await api.Reads.WhenCompactedAsync(revision).WaitAsync(cancellation);
        return outcome ?? throw EtcdErrors.Compacted.ToException();
    }

    private async Task<RangeExchange> ReadAfterAsync(ValueTask linearized, RangeExchange exchange, ServerCallContext context, long began)
    {
        await linearized;
        return await Read(exchange, RangeRequestReader.Read(exchange.Request), context, began, Stopwatch.GetTimestamp());
    }
}
