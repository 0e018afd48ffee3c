using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Mvccpb;
using Etcd.Protocol.V3Electionpb;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Calls;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Server.Api.Concurrency;

/// <summary>
/// v3electionpb.Election: the first key in the election's queue belongs to the leader, and its value is the leader's proclamation. The
/// key and its create revision prove leadership, which ends with the lease.
/// </summary>
internal sealed class ElectionService(ApiContext api) : Election.ElectionBase
{
    private readonly LocalKeys _keys = new(api);

    /// <inheritdoc/>
    public override Task<CampaignResponse> Campaign(CampaignRequest request, ServerCallContext context) =>
        ConcurrencyErrors.Run(() => CampaignAsync(request, context));

    /// <inheritdoc/>
    public override Task<ProclaimResponse> Proclaim(ProclaimRequest request, ServerCallContext context) =>
        request.Leader is { } leader
            ? ConcurrencyErrors.Run(async () => new ProclaimResponse
            {
                Header = await ProclaimAsync(
                    leader.Key,
                    leader.Rev,
                    await _keys.LeaseOrNewAsync(leader.Lease, context),
                    request.Value,
                    context),
            })
            : throw ConcurrencyErrors.MissingLeader();

    /// <inheritdoc/>
    public override Task<LeaderResponse> Leader(LeaderRequest request, ServerCallContext context) => ConcurrencyErrors.Run(async () =>
    {
        FoundKey first = await _keys.FirstAsync(new WaitQueue(request.Name.Span, context), context, context.CancellationToken);
        return first.Kv is { } kv ? new LeaderResponse { Header = first.Header, Kv = kv } : throw ConcurrencyErrors.NoLeader();
    });

    /// <inheritdoc/>
    public override Task<ResignResponse> Resign(ResignRequest request, ServerCallContext context) =>
        request.Leader is { } leader ? ConcurrencyErrors.Run(() => ResignAsync(leader, context)) : throw ConcurrencyErrors.MissingLeader();

    /// <inheritdoc/>
    public override async Task Observe(LeaderRequest request, IServerStreamWriter<LeaderResponse> responseStream, ServerCallContext context)
    {
        CancellationToken leaderLost = context.LeaderLost(api.Status);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, api.Stopping, leaderLost);
        try
        {
            await ConcurrencyErrors.Run(() => ObserveAsync(new WaitQueue(request.Name.Span, context), responseStream, context, ended.Token));
        }
        catch (OperationCanceledException)
        {
            throw api.EndReason(EtcdErrors.Canceled, leaderLost).ToException();
        }
    }

    private async Task<CampaignResponse> CampaignAsync(CampaignRequest request, ServerCallContext context)
    {
        LeaseId lease = await _keys.LeaseOrNewAsync(request.Lease, context);
        var waitQueueEntry = new WaitQueueEntry(_keys, new WaitQueue(request.Name.Span, context), lease, context, api.Logger);
        Protocol.Etcdserverpb.ResponseHeader header = await waitQueueEntry.EnterAsync(request.Value);
        if (waitQueueEntry.ValueBefore is { } before && before != request.Value)
            await ChangeValueAsync(waitQueueEntry, lease, request.Value, context);

        // If an earlier call with the same lease created the key, cancelling this call must not give it up.
        if (!waitQueueEntry.IsFirst || (waitQueueEntry.IsNew && context.CancellationToken.IsCancellationRequested))
            await WaitAsync(waitQueueEntry, context.CancellationToken);

        return new CampaignResponse
        {
            // As in etcd, the header from entering the queue, however long the wait was.
            Header = header,
            Leader = new LeaderKey { Name = request.Name, Key = waitQueueEntry.Key, Rev = waitQueueEntry.CreateRevision, Lease = lease.Value },
        };
    }

    private async Task ChangeValueAsync(WaitQueueEntry waitQueueEntry, LeaseId lease, ByteString value, ServerCallContext context)
    {
        try
        {
            await ProclaimAsync(waitQueueEntry.Key, waitQueueEntry.CreateRevision, lease, value, context);
        }
        catch (RpcException e) when (e is not EtcdErrorException { Error.Id: EtcdErrorId.TooManyRequests or EtcdErrorId.NoSpace })
        {
            // A refusal has no effect, so it must not cost a leader its key.
            await waitQueueEntry.LeaveAsync();
            throw;
        }
    }

    private async Task WaitAsync(WaitQueueEntry waitQueueEntry, CancellationToken cancellation)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation, api.Stopping);
        try
        {
            if ((await waitQueueEntry.WhenFirstAsync(ended.Token)).Kv is null)
            {
                // etcd reports success here, but the lease has expired, and another candidate leads.
                throw ConcurrencyErrors.NotLeader();
            }
        }
        catch (OperationCanceledException)
        {
            if (api.Stopping.IsCancellationRequested)
            {
                // Keep the key: the client will ask another member and find its place there.
                throw EtcdErrors.Stopped.ToException();
            }

            await waitQueueEntry.LeaveAsync();
            throw;
        }
    }

    private async Task<Protocol.Etcdserverpb.ResponseHeader> ProclaimAsync(
        ByteString key, long createRevision, LeaseId lease, ByteString value, ServerCallContext context)
    {
        var request = new TxnRequest { Compare = { Compares.CreatedAt(key, createRevision) } };
        request.Success.Add(new RequestOp { RequestPut = new PutRequest { Key = key, Value = value, Lease = lease.Value } });

        // The transaction holds the key twice, and is serialized before it becomes a command. The request's reservation covers neither.
        context.Memory().Hold(MemoryUse.Work, 2L * request.CalculateSize());
        TxnResponse response = await _keys.TxnAsync(request, context);
        return response.Succeeded ? response.Header : throw ConcurrencyErrors.NotLeader();
    }

    private async Task<ResignResponse> ResignAsync(LeaderKey leader, ServerCallContext context)
    {
        var request = new TxnRequest { Compare = { Compares.CreatedAt(leader.Key, leader.Rev) } };
        request.Success.Add(new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = leader.Key } });
        // Resigning without being the leader does nothing and is no error.
        return new ResignResponse { Header = (await _keys.TxnAsync(request, context)).Header };
    }

    private async Task<bool> ObserveAsync(
        WaitQueue waitQueue, IServerStreamWriter<LeaderResponse> responses, ServerCallContext context, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                await ObserveOneAsync(waitQueue, responses, context, cancellation);
            }
            catch (EtcdErrorException e) when (e.Error == EtcdErrors.TooManyRequests)
            {
                // A new leader wakes all observers at once. An observer that gets no memory holds no copy while it waits, and reads again.
                context.Memory().ReleaseStep();
                await Task.Delay(TimeSpan.FromMilliseconds(100), cancellation);
            }
        }
    }

    private async Task ObserveOneAsync(WaitQueue waitQueue, IServerStreamWriter<LeaderResponse> responses, ServerCallContext context, CancellationToken cancellation)
    {
        FoundKey leader = await _keys.FirstAsync(waitQueue, context, cancellation);
        if (leader.Kv is null)
            leader = await WhenElectedAsync(waitQueue, leader, context, cancellation);
        if (leader.Kv is null)
            return;

        await responses.SendAsync(new LeaderResponse { Header = leader.Header, Kv = leader.Kv }, cancellation);

        // Otherwise each observer would hold a copy of the value for the leader's whole term.
        leader.Kv.Value = ByteString.Empty;
        context.Memory().ReleaseStep();
        await FollowAsync(leader, responses, context, cancellation);
    }

    /// <summary>Waits for the first key in an empty queue. Returns no key if the caller must read the queue again.</summary>
    private async Task<FoundKey> WhenElectedAsync(
        WaitQueue waitQueue, FoundKey seen, ServerCallContext context, CancellationToken cancellation)
    {
        using var watch = new KeyWatch(api, waitQueue.Prefix, waitQueue.End, seen, context);
        while (await watch.NextAsync(cancellation) is { } batch)
        {
            for (int i = 0; i < batch.EventCount; i++)
            {
                StoreEvent e = batch.EventAt(i);
                if (e.Type != StoreEventType.Put)
                    continue;

                context.Memory().HoldResponse(e.KeyValue.Length);
                return new FoundKey(ResponseHeader.Message(api.Status, e.Revision.Main), KeyValue.Parser.ParseFrom(e.KeyValue.Span), seen.Reader);
            }
        }

        return default;
    }

    /// <summary>Streams a leader's proclamations until its key is deleted.</summary>
    private async Task FollowAsync(
        FoundKey leader, IServerStreamWriter<LeaderResponse> responses, ServerCallContext context, CancellationToken cancellation)
    {
        using var watch = new KeyWatch(api, leader.Kv!.Key.ToByteArray(), [], leader, context);
        while (await watch.NextAsync(cancellation) is { } batch)
        {
            for (int i = 0; i < batch.EventCount; i++)
            {
                StoreEvent e = batch.EventAt(i);
                if (e.Type == StoreEventType.Delete)
                    return;

                Reservation memory = context.Memory();
                await memory.HoldAsync(MemoryUse.Response, (long)memory.ResponseCopies * e.KeyValue.Length, cancellation);
                var response = new LeaderResponse
                {
                    Header = ResponseHeader.Message(api.Status, batch.Revision),
                    Kv = KeyValue.Parser.ParseFrom(e.KeyValue.Span),
                };
                await responses.SendAsync(response, cancellation);
                response.Kv = null;
                memory.ReleaseStep();
            }
        }
    }
}
