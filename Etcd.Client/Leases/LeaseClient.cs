using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>Lease operations. Namespaces apply to a lease's keys, not to leases.</summary>
internal sealed class LeaseClient(EtcdConnection connection, EtcdKey prefix, IEtcdClient client) : IEtcdLeases
{
    private readonly CallExecutor _callExecutor = connection.CallExecutor;

    public EtcdConnection Connection => connection;

    public async ValueTask<EtcdLeaseGrant> GrantAsync(TimeSpan timeToLive, EtcdGrantOptions? options, CancellationToken cancellationToken)
    {
        EtcdLeaseId id = options?.Id ?? default;
        var request = new LeaseGrantRequest { TTL = Seconds(timeToLive), ID = id.Value };
        Rpc<LeaseGrantRequest, LeaseGrantResponse> rpc = id.IsNone ? RpcMethods.LeaseGrant : RpcMethods.LeaseGrantWithId;
        LeaseGrantResponse response = await _callExecutor.CallAsync(rpc, request, options, cancellationToken).ConfigureAwait(false);
        return new EtcdLeaseGrant(new EtcdLeaseId(response.ID), TimeSpan.FromSeconds(response.TTL));
    }

    public async ValueTask RevokeAsync(EtcdLeaseId lease, EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        var state = new RevokeState(new LeaseRevokeRequest { ID = lease.Value }, _callExecutor.DeadlineOf(options));
        await _callExecutor.RunAsync(state, RequireLeader(options), cancellationToken).ConfigureAwait(false);
    }

    public async ValueTask<EtcdLeaseInfo?> TimeToLiveAsync(EtcdLeaseId lease, bool keys, EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        var request = new LeaseTimeToLiveRequest { ID = lease.Value, Keys = keys };
        LeaseTimeToLiveResponse response;
        try
        {
            response = await _callExecutor.CallAsync(RpcMethods.LeaseTimeToLive, request, options, cancellationToken).ConfigureAwait(false);
        }
        catch (EtcdLeaseNotFoundException)
        {
            return null;
        }

        // For a missing lease, etcd returns a time to live of -1 seconds.
        return response.TTL < 0 ? null : new EtcdLeaseInfo(
            lease, TimeSpan.FromSeconds(response.TTL), TimeSpan.FromSeconds(response.GrantedTTL), Keys(response));
    }

    public async ValueTask<IReadOnlyList<EtcdLeaseId>> ListAsync(EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        LeaseLeasesResponse response = await _callExecutor.CallAsync(
            RpcMethods.LeaseLeases, new LeaseLeasesRequest(), options, cancellationToken).ConfigureAwait(false);
        return [.. response.Leases.Select(lease => new EtcdLeaseId(lease.ID))];
    }

    public async ValueTask<TimeSpan> KeepAliveOnceAsync(EtcdLeaseId lease, EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        var state = new KeepAliveOnceState(lease, _callExecutor.DeadlineOf(options));
        LeaseKeepAliveResponse response = await _callExecutor.RunAsync(
            state, options?.RequireLeader ?? true, cancellationToken).ConfigureAwait(false);
        return response.TTL > 0
            ? TimeSpan.FromSeconds(response.TTL)
            : throw ErrorMapper.FromTable(EtcdErrors.LeaseNotFound, null, state.LastEndpoint?.Address.Text, changes: false);
    }

    public async ValueTask<EtcdLeaseKeeper> KeepAliveAsync(EtcdLeaseId lease, CancellationToken cancellationToken)
    {
        DualTimestamp sentAt = connection.Leases.Now;
        TimeSpan timeToLive = connection.TryRenewWithoutCall(lease) ?? await KeepAliveOnceAsync(lease, null, cancellationToken).ConfigureAwait(false);
        return connection.Leases.Add(lease, sentAt, timeToLive);
    }

    public async ValueTask<EtcdSession> CreateSessionAsync(TimeSpan timeToLive, CancellationToken cancellationToken)
    {
        var state = new SessionGrantState(new LeaseGrantRequest { TTL = Seconds(timeToLive) }, connection.Time, _callExecutor.DeadlineOf(null));
        LeaseGrantResponse grant = await _callExecutor.RunAsync(state, RequireLeader(null), cancellationToken).ConfigureAwait(false);
        return NewSession(connection.Leases.Add(new EtcdLeaseId(grant.ID), state.SentAt, TimeSpan.FromSeconds(grant.TTL)));
    }

    public async ValueTask<EtcdSession> ResumeSessionAsync(EtcdLeaseId lease, CancellationToken cancellationToken) =>
        NewSession(await KeepAliveAsync(lease, cancellationToken).ConfigureAwait(false));

    private EtcdSession NewSession(EtcdLeaseKeeper keeper) => new(connection, keeper, client, prefix);

    private static long Seconds(TimeSpan timeToLive)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeToLive, TimeSpan.Zero);
        return (long)Math.Ceiling(timeToLive.TotalSeconds);
    }

    private bool RequireLeader(EtcdCallOptions? options) => options?.RequireLeader ?? connection.Options.RequireLeader;

    private EtcdKey[] Keys(LeaseTimeToLiveResponse response) =>
    [
        .. response.Keys.Select(key => new EtcdKey(key.Memory)).Where(key => key.StartsWith(prefix))
            .Select(key => new EtcdKey(key.Memory[prefix.Length..])),
    ];

    /// <summary>Each attempt creates its own lease, so the time that earlier attempts took does not count against the TTL.</summary>
    private sealed class SessionGrantState(LeaseGrantRequest request, TimeProvider time, DateTime deadline)
        : CallState<LeaseGrantResponse>(RpcMethods.LeaseGrant.Operation, repeatable: true, deadline)
    {
        public DualTimestamp SentAt { get; private set; }

        public override ValueTask<LeaseGrantResponse> SendAsync(Endpoint endpoint, CallOptions options)
        {
            SentAt = DualTimestamp.Now(time);
            return new(endpoint.Invoker.AsyncUnaryCall(RpcMethods.LeaseGrant.Method, null, options, request).ResponseAsync);
        }
    }

    /// <summary>A revoke that may be retried: if an earlier attempt may have succeeded, "lease not found" counts as success.</summary>
    private sealed class RevokeState(LeaseRevokeRequest request, DateTime deadline)
        : CallState<LeaseRevokeResponse>(RpcMethods.LeaseRevoke.Operation, repeatable: true, deadline)
    {
        public override async ValueTask<LeaseRevokeResponse> SendAsync(Endpoint endpoint, CallOptions options)
        {
            try
            {
                return await endpoint.Invoker.AsyncUnaryCall(RpcMethods.LeaseRevoke.Method, null, options, request).ResponseAsync.ConfigureAwait(false);
            }
            catch (RpcException e) when (MayHaveArrived && e.Status.Detail == EtcdErrors.LeaseNotFound.Text)
            {
                return new LeaseRevokeResponse();
            }
        }
    }

    private sealed class KeepAliveOnceState(EtcdLeaseId lease, DateTime deadline)
        : CallState<LeaseKeepAliveResponse>("lease_keep_alive", repeatable: true, deadline)
    {
        public override async ValueTask<LeaseKeepAliveResponse> SendAsync(Endpoint endpoint, CallOptions options)
        {
            using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call =
                endpoint.Streams.AsyncDuplexStreamingCall(RpcMethods.LeaseKeepAlive, null, options);
            await call.RequestStream.TryWriteAsync(new LeaseKeepAliveRequest { ID = lease.Value }, options.CancellationToken).ConfigureAwait(false);
            if (!await call.ResponseStream.MoveNext(CancellationToken.None).ConfigureAwait(false))
                throw new RpcException(new Status(StatusCode.Unavailable, "The stream ended without a response."));
            return call.ResponseStream.Current;
        }
    }
}
