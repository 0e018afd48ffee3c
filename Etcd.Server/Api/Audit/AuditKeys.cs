using System.Text.Json;
using System.Text.Unicode;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.V3Electionpb;
using Etcd.Protocol.V3Lockpb;
using Etcd.Protocol.Wire;
using Etcd.Server.Api.Kv;
using Etcd.Server.Commands;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Google.Protobuf;

namespace Etcd.Server.Api.Audit;

/// <summary>
/// Writes the "keys" field of an audit record. For a successful transaction these are the keys of the writes that ran; otherwise all
/// keys in the request.
/// </summary>
internal sealed class AuditKeys(Utf8JsonWriter json, int countMax)
{
    private const uint SucceededTag = TxnResponse.SucceededFieldNumber << 3;
    private const uint ResponsesTag = (TxnResponse.ResponsesFieldNumber << 3) | 2;

    private int _count;

    /// <summary>The memory for the record of a transaction. Escapes can make a key six times as long, and the line is copied twice.</summary>
    public static long BytesFor(int keys, int requestBytes) => 3 * ((64L * keys) + (6 * Math.Min(requestBytes, 2L * keys * Limits.AuditFieldLengthMax)));

    /// <exception cref="ProtoFormatException">The request is malformed. The JSON stays well-formed.</exception>
    public void Write(object? request, ApplyOutcome? outcome)
    {
        try
        {
            AddRequest(request, outcome);
        }
        finally
        {
            if (_count > 0)
                json.WriteEndArray();

            if (_count > countMax)
                json.WriteNumber("keys_omitted", _count - countMax);
        }
    }

    private static (string Op, ByteString? Key, ByteString? RangeEnd) KeyOf(object? message) => message switch
    {
        WatchCreateRequest r => ("watch", r.Key, r.RangeEnd),
        AuthRoleGrantPermissionRequest r => ("grant", r.Perm?.Key, r.Perm?.RangeEnd),
        AuthRoleRevokePermissionRequest r => ("revoke", r.Key, r.RangeEnd),
        LockRequest r => ("lock", r.Name, null),
        UnlockRequest r => ("delete", r.Key, null),
        CampaignRequest r => ("campaign", r.Name, null),
        ProclaimRequest r => ("put", r.Leader?.Key, null),
        ResignRequest r => ("delete", r.Leader?.Key, null),
        LeaderRequest r => ("get", r.Name, null),
        _ => ("", null, null),
    };

    private void AddRequest(object? request, ApplyOutcome? outcome)
    {
        switch (request)
        {
            case RaftCommand { Kind: RaftCommandKind.Put } put:
                AddOp(TxnOpKind.Put, put.Payload.Span);
                break;
            case RaftCommand { Kind: RaftCommandKind.DeleteRange } delete:
                AddOp(TxnOpKind.DeleteRange, delete.Payload.Span);
                break;
            case RaftCommand { Kind: RaftCommandKind.Txn } txn when outcome is not null:
                AddExecuted(TxnRequestTree.Read(txn.Payload), new ProtoReader(outcome.Body.Span));
                break;
            case RaftCommand { Kind: RaftCommandKind.Txn } txn:
                AddRequested(TxnRequestTree.Check(txn.Payload, out _));
                break;
            case RangeExchange range:
                AddOp(TxnOpKind.Range, range.Request);
                break;
            default:
                if (KeyOf(request) is (var op, { } key, var end))
                    Add(op, key.Span, (end ?? ByteString.Empty).Span);
                break;
        }
    }

    /// <summary>The response has "succeeded" first, and then one ResponseOp for each operation of the branch that ran.</summary>
    private void AddExecuted(TxnRequestTree txn, ProtoReader response)
    {
        TxnOps branch = txn.Failure;
        for (uint tag = response.ReadTag(); tag != 0; tag = response.ReadTag())
        {
            if (tag == SucceededTag)
            {
                branch = response.ReadBool() ? txn.Success : txn.Failure;
            }
            else if (tag == ResponsesTag && branch.MoveNext())
            {
                var result = new ProtoReader(response.ReadBytes());
                TxnOp op = branch.Current;
                if (op.Nested is { } nested && result.ReadTag() != 0)
                    AddExecuted(nested, new ProtoReader(result.ReadBytes()));
                else if (op.Kind != TxnOpKind.Range)
                    AddOp(op.Kind, op.Payload.Span);
            }
            else
            {
                response.Skip(tag);
            }
        }
    }

    private void AddRequested(TxnRequestTree txn)
    {
        AddRequested(txn.Success);
        AddRequested(txn.Failure);
        foreach (CompareCondition compare in txn.Compares)
            Add("compare", compare.Key.Span, compare.RangeEnd.Span);
    }

    private void AddRequested(TxnOps branch)
    {
        foreach (TxnOp op in branch)
        {
            if (op.Nested is { } nested)
                AddRequested(nested);
            else
                AddOp(op.Kind, op.Payload.Span);
        }
    }

    private void AddOp(TxnOpKind kind, ReadOnlySpan<byte> payload)
    {
        switch (kind)
        {
            case TxnOpKind.Put:
                var put = new PutRequestView(payload);
                Add("put", put.Key, [], put.Lease);
                break;
            case TxnOpKind.DeleteRange:
                var delete = new DeleteRangeRequestView(payload);
                Add("delete", delete.Key, delete.RangeEnd);
                break;
            case TxnOpKind.Range:
                RangeQuery range = RangeRequestReader.Read(payload);
                Add("get", range.Key, range.RangeEnd);
                break;
            default:
                break;
        }
    }

    private void Add(string op, ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd, LeaseId lease = default)
    {
        if (++_count > countMax)
            return;

        if (_count == 1)
            json.WriteStartArray("keys");

        json.WriteStartObject();
        json.WriteString("op", op);
        WriteBytes("key", key);
        if (!rangeEnd.IsEmpty)
            WriteBytes("range_end", rangeEnd);

        if (!lease.IsNone)
            json.WriteString("lease", lease.ToString());

        json.WriteEndObject();
    }

    private void WriteBytes(string name, ReadOnlySpan<byte> bytes)
    {
        ReadOnlySpan<byte> kept = bytes[..Math.Min(bytes.Length, Limits.AuditFieldLengthMax)];
        if (Utf8.IsValid(kept))
            json.WriteString(name, kept);
        else
            json.WriteBase64String(name + "_base64", kept);

        if (kept.Length < bytes.Length)
            json.WriteNumber(name + "_length", bytes.Length);
    }
}
