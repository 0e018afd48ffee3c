using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Mvccpb;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Admission.Estimates;
using Etcd.Server.Api.Calls;
using Etcd.Server.Api.Proposals;
using Etcd.Server.Api.Validation;
using Etcd.Server.Apply;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Permissions;
using Etcd.Server.Commands;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Server.Api.Concurrency;

/// <summary>
/// Accesses keys like a client of this member, but without a connection: the same checks, log and linearizable reads.
/// Thread-safe; fails like the services do.
/// </summary>
internal sealed class LocalKeys(ApiContext api)
{
    /// <summary>TTL in seconds of a lease created for a client that provides none (etcd: defaultSessionTTL).</summary>
    private const long LeaseSeconds = 60;

    /// <summary>Returns the client's lease, or grants a new one if it has none.</summary>
    public async Task<LeaseId> LeaseOrNewAsync(long lease, ServerCallContext call)
    {
        if (lease != 0)
            return new LeaseId(lease);

        await api.Auth.RequireUserAsync(call);
        LeaseId made = api.Ids.NextLease();
        var grant = new LeaseGrantRequest { ID = made.Value, TTL = LeaseSeconds };
        ApplyOutcome outcome = await api.GrantAsync(made, grant.ToByteArray(), call);
        api.Audit?.WroteFor(call, grant, outcome);
        return made;
    }

    /// <summary>Runs a transaction.</summary>
    /// <param name="request">The transaction; it may write.</param>
    /// <param name="call">The client's call.</param>
    /// <param name="isCleanup">See <see cref="RaftCommand.IsCleanup"/>.</param>
    public async Task<TxnResponse> TxnAsync(TxnRequest request, ServerCallContext call, bool isCleanup = false)
    {
        var command = RaftCommand.Create(RaftCommandKind.Txn, request.ToByteArray(), api.Auth.UserNameBytes);
        command.IsCleanup = isCleanup;
        var txn = TxnRequestTree.Read(command.Payload);
        if (RequestChecks.Txn(txn, api.Options.MaxTxnOps) is { } error)
            throw error.ToException();

        if (WriteEstimate.ReadsStore(txn))
        {
            var estimate = new WriteEstimate(api.Reads.Store, api.Admission, call.Memory());
            estimate.Add(txn, readsStore: true);
            estimate.Reserve(command);
        }

        ApplyOutcome outcome = await api.ProposeAsync(command, call);
        api.Audit?.WroteFor(call, command, outcome);
        call.Memory().ReleaseStep();
        TxnResponse response = TxnResponse.Parser.ParseFrom(outcome.Body.Span);
        response.Header = ResponseHeader.Message(api.Status, outcome.Revision);
        return response;
    }

    public async Task<Protocol.Etcdserverpb.ResponseHeader> DeleteAsync(ByteString key, ServerCallContext call)
    {
        if (key.IsEmpty)
            throw EtcdErrors.EmptyKey.ToException();

        byte[] delete = new DeleteRangeRequest { Key = key }.ToByteArray();
        var command = RaftCommand.Create(RaftCommandKind.DeleteRange, delete, api.Auth.UserNameBytes);

        ApplyOutcome outcome = await api.ProposeAsync(command, call);
        api.Audit?.WroteFor(call, command, outcome);
        return ResponseHeader.Message(api.Status, outcome.Revision);
    }

    /// <summary>Reads a key, linearizably, without its value.</summary>
    public async Task<FoundKey> GetAsync(byte[] key, ServerCallContext call, CancellationToken cancellation)
    {
        AuthInfo who = await BeginReadAsync(call, cancellation);
        return Read(who, new RangeQuery { Key = key, KeysOnly = true });
    }

    /// <summary>Reads the first key in a queue.</summary>
    public async Task<FoundKey> FirstAsync(WaitQueue waitQueue, ServerCallContext call, CancellationToken cancellation)
    {
        AuthInfo who = await BeginReadAsync(call, cancellation);
        return Read(who, new RangeQuery
        {
            Key = waitQueue.Prefix,
            RangeEnd = waitQueue.End,
            Limit = 1,
            SortTarget = RangeSortTarget.Create,
            SortOrder = RangeSortOrder.Ascend,
        }, call.Memory());
    }

    /// <summary>Reads the last key in a queue that was created up to a revision, without its value.</summary>
    /// <param name="waitQueue">The queue.</param>
    /// <param name="createRevisionMax">The revision; must not be zero, which would mean any.</param>
    /// <param name="call">The client's call.</param>
    /// <param name="cancellation">Stops the wait.</param>
    public async Task<FoundKey> LastAsync(WaitQueue waitQueue, long createRevisionMax, ServerCallContext call, CancellationToken cancellation)
    {
        AuthInfo who = await BeginReadAsync(call, cancellation);
        return Read(who, new RangeQuery
        {
            Key = waitQueue.Prefix,
            RangeEnd = waitQueue.End,
            Limit = 1,
            SortTarget = RangeSortTarget.Create,
            SortOrder = RangeSortOrder.Descend,
            MaxCreateRevision = createRevisionMax,
            KeysOnly = true,
        });
    }

    /// <summary>Waits until a key is deleted.</summary>
    /// <param name="found">The read that found the key.</param>
    /// <param name="call">The client's call.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>Completes when the key was deleted, or when the caller must look again.</returns>
    public async Task WhenDeletedAsync(FoundKey found, ServerCallContext call, CancellationToken cancellation)
    {
        using var watch = new KeyWatch(api, found.Kv!.Key.ToByteArray(), [], found, call);
        while (await watch.NextAsync(cancellation) is { } batch)
        {
            for (int i = 0; i < batch.EventCount; i++)
            {
                if (batch.EventAt(i).Type == StoreEventType.Delete)
                    return;
            }
        }
    }

    private async ValueTask<AuthInfo> BeginReadAsync(ServerCallContext call, CancellationToken cancellation)
    {
        await api.Reads.LinearizeAsync(cancellation);
        return await api.Auth.IdentifyOrAnonymousAsync(call);
    }

    /// <param name="who">The user.</param>
    /// <param name="query">Finds one key.</param>
    /// <param name="memory">Reserves its value. Without a value, the read takes little, and is never refused.</param>
    private FoundKey Read(AuthInfo who, in RangeQuery query, Reservation? memory = null)
    {
        var result = new RangeResult { Memory = memory };
        AuthSnapshot rights = api.Auth.Current;
        EtcdError? error = rights.CheckKeys(who, KeyAccess.Read, query.Key, query.RangeEnd)
            ?? api.Reads.Store.Range(query, result).ToError()
            ?? (api.Auth.IsEnabled ? api.Auth.Recheck(rights, who) : null);
        if (error is not null)
            throw error.ToException();

        memory?.HoldResponse(result.KvBytes);
        KeyValue? found = result.Kvs.Length > 0 ? KeyValue.Parser.ParseFrom(result.Kvs[0].Span) : null;
        return new FoundKey(ResponseHeader.Message(api.Status, result.Revision), found, who);
    }
}

/// <summary>The result of reading one key.</summary>
/// <param name="Header">The header with the revision that was read.</param>
/// <param name="Kv">The key-value; null if the key does not exist.</param>
/// <param name="Reader">The user who read it.</param>
internal readonly record struct FoundKey(Protocol.Etcdserverpb.ResponseHeader Header, KeyValue? Kv, AuthInfo Reader);
