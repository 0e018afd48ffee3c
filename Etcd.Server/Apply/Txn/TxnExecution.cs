using Etcd.Server.Commands.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Apply.Txn;

/// <summary>
/// The second phase of a transaction: executes the operations in order and writes their responses, an etcdserverpb.TxnResponse without
/// its header: succeeded = 2, responses = 3. Reads see earlier writes.
/// </summary>
/// <param name="plan">The first phase.</param>
/// <param name="buffer">Receives the responses.</param>
/// <param name="writer">Executes writes; null if every operation is a range.</param>
/// <param name="metrics">Counts the operations.</param>
/// <param name="isAwaited">Whether a client waits for the keys in the response; if not, they are not read.</param>
internal sealed class TxnExecution(TxnPlan plan, ResponseBuffer buffer, KvWriter? writer, StoreMetrics metrics, bool isAwaited = true)
{
    private const int Succeeded = 2;
    private const int Responses = 3;

    private readonly RangeResult _found = new();
    private int _operations;

    /// <summary>Executes the transaction.</summary>
    /// <typeparam name="TReads">The type of state to read.</typeparam>
    /// <param name="reads">The state; the write transaction itself if there is one.</param>
    /// <param name="write">The write transaction; null if every operation is a range.</param>
    /// <param name="txn">The transaction.</param>
    public void Run<TReads>(scoped in TReads reads, WriteTxn? write, TxnRequestTree txn)
        where TReads : IStoreReads, allows ref struct
    {
        RunBranch(reads, write, txn);
        metrics.CountTxn(_operations);
        _found.Clear();
    }

    private void RunBranch<TReads>(scoped in TReads reads, WriteTxn? write, TxnRequestTree txn)
        where TReads : IStoreReads, allows ref struct
    {
        bool succeeded = plan.NextDecision();
        buffer.Bool(Succeeded, succeeded);
        foreach (TxnOp op in succeeded ? txn.Success : txn.Failure)
        {
            int response = buffer.Begin(Responses);
            if (op.Kind != TxnOpKind.None)
            {
                int body = buffer.Begin((int)op.Kind);
                RunOp(reads, write, op);
                buffer.End(body);
            }

            buffer.End(response);
        }
    }

    private void RunOp<TReads>(scoped in TReads reads, WriteTxn? write, in TxnOp op)
        where TReads : IStoreReads, allows ref struct
    {
        _operations += op.Kind == TxnOpKind.Txn ? 0 : 1;
        switch (op.Kind)
        {
            case TxnOpKind.Range:
                metrics.Ranges.Add();
                if (isAwaited)
                    Range(reads, op);

                break;
            case TxnOpKind.Put:
                Put(write!, new PutRequestView(op.Payload.Span));
                break;
            case TxnOpKind.DeleteRange:
                DeleteRange(write!, new DeleteRangeRequestView(op.Payload.Span));
                break;
            default:
                ResponseFields.EmptyHeader(buffer);
                RunBranch(reads, write, op.Nested!.Value);
                break;
        }
    }

    private void Range<TReads>(scoped in TReads reads, in TxnOp op)
        where TReads : IStoreReads, allows ref struct
    {
        ReadStatus status = buffer.Read(reads, RangeRequestReader.Read(op.Payload.Span), _found);
        Invariant.Check(status == ReadStatus.Ok, "a range in a transaction was checked before the first write");
        ResponseFields.InnerHeader(buffer, _found.Revision);
        ResponseFields.Range(buffer, _found);
    }

    private void Put(WriteTxn write, in PutRequestView put)
    {
        ReadOnlyMemory<byte> previous = default;
        if (put.NeedsPrevious)
            write.TryGet(put.Key, out previous);

        ResponseFields.InnerHeader(buffer, writer!.Put(write, put, previous));
        ResponseFields.Put(buffer, put.PrevKv && isAwaited ? previous : default);
    }

    private void DeleteRange(WriteTxn write, in DeleteRangeRequestView delete)
    {
        _found.Clear();
        if (delete.PrevKv && isAwaited)
            buffer.Read(write, new RangeQuery { Key = delete.Key, RangeEnd = delete.RangeEnd }, _found);

        long deleted = writer!.DeleteRange(write, delete.Key, delete.RangeEnd);
        ResponseFields.InnerHeader(buffer, write.Revision);
        ResponseFields.DeleteRange(buffer, deleted, _found);
    }
}
