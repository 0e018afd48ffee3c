using Etcd.Protocol.Errors;
using Etcd.Protocol.Wire;
using Etcd.Server.Admission;
using Etcd.Server.Apply.Txn;
using Etcd.Server.Commands;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Lease;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Apply;

/// <summary>
/// Applies committed key-value commands to the store, as etcd v3.7 does. Each command either applies completely, at one
/// revision, or is refused and changes nothing; that depends only on the store and the leases.
/// Payloads are well-formed, because the proposing member has parsed them; an unreadable one ends this member.
/// Apply thread only.
/// </summary>
internal sealed class KvApplier(MvccStore store, ILeaseAttachments leases, int answerBytesMax = Limits.WholeResponseBytesMax) : ILeasedKeyDeleter
{
    private readonly KvWriter _writer = new(leases);
    private readonly RangeResult _found = new();
    private readonly ResponseBuffer _buffer = new(answerBytesMax);
    private readonly TxnPlan _plan = new();

    public StoreMetrics Metrics => _writer.Metrics;

    /// <summary>Applies a put.</summary>
    /// <returns>The outcome. May be refused with "requested lease not found" or "key not found".</returns>
    public ApplyOutcome Put(ReadOnlyMemory<byte> payload)
    {
        var request = new PutRequestView(payload.Span);
        if (!request.Lease.IsNone && !leases.Exists(request.Lease))
            return Refused(EtcdErrors.LeaseNotFound);

        WriteTxn txn = store.Begin();
        ReadOnlyMemory<byte> previous = default;
        bool found = request.NeedsPrevious && txn.TryGet(request.Key, out previous);
        if (request.RequiresPrevious && !found)
        {
            txn.End();
            return Refused(EtcdErrors.KeyNotFound);
        }

        _writer.Put(txn, request, previous);
        long revision = txn.End();
        if (!request.PrevKv || !found)
            return new ApplyOutcome(revision);

        _buffer.Clear();
        ResponseFields.Put(_buffer, previous);
        return Answer(revision);
    }

    /// <summary>Applies a delete.</summary>
    /// <param name="payload">An encoded etcdserverpb.DeleteRangeRequest.</param>
    /// <param name="memory">Reserves the response; null if nobody needs its previous key-values.</param>
    /// <returns>The outcome.</returns>
    public ApplyOutcome DeleteRange(ReadOnlyMemory<byte> payload, Reservation? memory)
    {
        var request = new DeleteRangeRequestView(payload.Span);
        WriteTxn txn = store.Begin();
        _buffer.Clear(memory);
        if (request.PrevKv && memory is not null)
            _buffer.Read(txn, new RangeQuery { Key = request.Key, RangeEnd = request.RangeEnd }, _found);

        long deleted = _writer.DeleteRange(txn, request.Key, request.RangeEnd);
        long revision = txn.End();
        ResponseFields.DeleteRange(_buffer, deleted, _found);
        _found.Clear();
        return Answer(revision);
    }

    /// <summary>Applies a transaction.</summary>
    /// <param name="payload">An encoded etcdserverpb.TxnRequest.</param>
    /// <param name="memory">Reserves the response; null if nobody needs its keys.</param>
    /// <returns>The outcome; a refused transaction changes nothing.</returns>
    public ApplyOutcome Txn(ReadOnlyMemory<byte> payload, Reservation? memory)
    {
        var request = TxnRequestTree.Read(payload);
        WriteTxn txn = store.Begin();
        EtcdError? error = _plan.Make(txn, leases, request);
        if (error is not null)
        {
            txn.End();
            return Refused(error);
        }

        _buffer.Clear(memory);
        new TxnExecution(_plan, _buffer, _writer, Metrics, isAwaited: memory is not null).Run(txn, txn, request);
        long revision = txn.End();
        return Answer(revision);
    }

    /// <summary>Starts a compaction; <see cref="MvccStore.RunOnce"/> does the actual work.</summary>
    /// <returns>The outcome.</returns>
    public ApplyOutcome Compact(ReadOnlyMemory<byte> payload)
    {
        EtcdError? error = store.Compact(ReadCompactionRevision(payload.Span)).ToError();
        return error is null ? new ApplyOutcome(store.WorkingRevision) : Refused(error);
    }

    /// <inheritdoc/>
    public void DeleteKeys(LeaseId lease, IReadOnlyList<ReadOnlyMemory<byte>> sortedKeys)
    {
        WriteTxn txn = store.Begin();
        foreach (ReadOnlyMemory<byte> key in sortedKeys)
            _writer.DeleteRange(txn, key.Span, default);

        txn.End();
    }

    private static long ReadCompactionRevision(ReadOnlySpan<byte> message)
    {
        long revision = 0;
        var reader = new ProtoReader(message);
        for (uint tag = reader.ReadTag(); tag != 0; tag = reader.ReadTag())
        {
            if (tag == ProtoWriter.Tag(1, ProtoWireType.Varint))
                revision = reader.ReadInt64();
            else
                reader.Skip(tag);
        }

        return revision;
    }

    private ApplyOutcome Answer(long revision)
    {
        ReadOnlyMemory<byte> body = _buffer.Take();
        return _buffer.Refusal is null ? new(revision, body) : ApplyOutcome.WithoutResponse(revision);
    }

    private ApplyOutcome Refused(EtcdError error) => new(error, store.WorkingRevision);
}
