using Etcd.Protocol.Oncepb;
using Etcd.Protocol.Testing;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// Whether an endpoint supports retryable writes. The client finds out with Position, never with a write: a proxy may refuse an unknown
/// method with an error that would leave the write in doubt. Safe for concurrent use.
/// </summary>
internal sealed class RetryableWriteSupport(Endpoint endpoint, TimeProvider time)
{
    private static readonly TimeSpan EndpointRecheck = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan LeaderRecheck = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan InferredRecheck = TimeSpan.FromSeconds(1);

    // Short at first, because a proxy may never respond to an unknown method.
    private static readonly TimeSpan FirstQueryTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(30);

    // A write takes several times this long, so saving such a query is not worth refreshing the position in the background.
    private static readonly TimeSpan CheapQueryMax = TimeSpan.FromMilliseconds(2);

    private readonly Lock _gate = new();
    private Task<(LogPosition? Position, EtcdException? Failure)>? _query;
    private volatile bool _isConfirmed;
    private volatile bool _isQueryCheap;
    private volatile Refusal? _refusal;

    // Whether missing support was inferred since the last response to Position. A counter would be wrong, because concurrent writes
    // share one failed call.
    private volatile bool _wasInferred;
    private volatile bool _hasRecheckFailed;

    public bool IsConfirmed => _isConfirmed;

    /// <summary>Whether the endpoint is so near that each write can query the position itself. One fast response proves that.</summary>
    public bool IsQueryCheap => _isQueryCheap;

    /// <summary>Whether support was missing recently. This expires, because members get upgraded and leaders change.</summary>
    public bool IsMissing => _refusal is { } refusal && time.GetElapsedTime(refusal.At) < refusal.Recheck;

    public void MissingAtEndpoint() => Missing(EndpointRecheck);

    public void MissingAtLeader() => Missing(LeaderRecheck);

    /// <summary>
    /// Records that Position failed but a plain write succeeded. The first time, the cause may be a lost connection or a slow
    /// member.
    /// </summary>
    public void InferMissing()
    {
        // Atomic with the start of a query, which counts as a recheck only once this refusal has expired.
        lock (_gate)
        {
            Missing(_hasRecheckFailed ? EndpointRecheck : InferredRecheck);
            _wasInferred = true;
        }
    }

    /// <summary>Makes the next write call Position first.</summary>
    public void Unconfirm() => _isConfirmed = false;

    /// <summary>Calls Position, or joins a running call. Returns neither a position nor a failure if support is missing.</summary>
    public Task<(LogPosition? Position, EtcdException? Failure)> QueryAsync(RecentLogPosition recent, Metadata? headers)
    {
        lock (_gate)
        {
            if (_query is { IsCompleted: false })
                return _query;
            // A call may have ended since the writer looked.
            if (IsMissing)
                return Task.FromResult<(LogPosition?, EtcdException?)>(default);
            if (_isConfirmed && recent.Value is { } position)
                return Task.FromResult<(LogPosition?, EtcdException?)>((position, null));
            return _query = SendQueryAsync(recent, headers);
        }
    }

    /// <summary>Calls Position, and draws no conclusion about support. Throws gRPC's exceptions.</summary>
    public async Task<PositionResponse> SendAsync(Metadata? headers, TimeSpan timeout)
    {
        long started = time.GetTimestamp();
        var options = new CallOptions(headers, time.DeadlineNow + timeout);
        PositionResponse response = await endpoint.Invoker
            .AsyncUnaryCall(RpcMethods.Position, null, options, new PositionRequest()).ResponseAsync.ConfigureAwait(false);
        if (time.GetElapsedTime(started) <= CheapQueryMax)
            _isQueryCheap = true;
        return response;
    }

    private void Missing(TimeSpan recheck)
    {
        _refusal = new Refusal(time.GetTimestamp(), recheck);
        _isConfirmed = false;
    }

    private async Task<(LogPosition? Position, EtcdException? Failure)> SendQueryAsync(RecentLogPosition recent, Metadata? headers)
    {
        bool isRecheck = _wasInferred;
        try
        {
            PositionResponse response = await SendAsync(headers, recent.WasEverSet ? QueryTimeout : FirstQueryTimeout).ConfigureAwait(false);
            _wasInferred = false;
            _hasRecheckFailed = false;
            if (response.Unsupported || response.Position is null)
            {
                MissingAtLeader();
                return default;
            }

            recent.Set(response.Position);
            _isConfirmed = true;
            return (response.Position, null);
        }
        catch (Exception e) when (CallExecutor.Translate(e, endpoint, changes: false, CancellationToken.None) is EtcdException failure)
        {
            _hasRecheckFailed = isRecheck;
            if (failure.Advice != RetryAdvice.No || failure.IsTransient)
                return (null, failure);
            MissingAtEndpoint();
            return default;
        }
    }

    private sealed record Refusal(long At, TimeSpan Recheck);
}
