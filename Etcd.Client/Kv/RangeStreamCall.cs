using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>The outcome of reading the next chunk of a range stream.</summary>
internal enum RangeStep
{
    /// <summary>A chunk has arrived.</summary>
    Chunk,

    /// <summary>The whole range was read.</summary>
    End,

    /// <summary>The stream broke; the request may be repeated.</summary>
    Broken,

    /// <summary>The member lacks this call: it is older than v3.7, or a proxy.</summary>
    NotSupported,

    /// <summary>The next chunk exceeds the size limit of this client or a proxy.</summary>
    TooLong,
}

/// <summary>One RangeStream call at one endpoint. Not safe for concurrent use.</summary>
internal sealed class RangeStreamCall : IAsyncDisposable
{
    private readonly EtcdConnection _connection;
    private readonly RangeRequest _request;
    private readonly EtcdListOptions _options;
    private readonly CancellationTokenSource _waited;
    private CancellationTokenSource? _attempt;
    private Endpoint? _endpoint;
    private AsyncServerStreamingCall<RangeResponseFields>? _call;
    private CallHeaders? _headers;

    public RangeStreamCall(EtcdConnection connection, RangeRequest request, EtcdListOptions options)
    {
        _connection = connection;
        _request = request;
        _waited = new CancellationTokenSource(Timeout.InfiniteTimeSpan, connection.Time.ForDeadlines);
        _options = options;
    }

    /// <summary>The chunk found by <see cref="NextAsync"/>.</summary>
    public RangeResponseFields Chunk => _call!.ResponseStream.Current;

    /// <summary>Waits for the next chunk, at most for the timeout of a call.</summary>
    /// <exception cref="EtcdException">The read failed and should not be retried.</exception>
    public async ValueTask<RangeStep> NextAsync(CancellationToken cancellation)
    {
        _waited.CancelAfter((_options.Timeout ?? _connection.Options.Timeout).ForTimer());
        try
        {
            if (_call is null && !await OpenAsync(cancellation).ConfigureAwait(false))
                return RangeStep.NotSupported;
            // The caller's token cancels the call itself.
            return await _call!.ResponseStream.MoveNext(_waited.Token).ConfigureAwait(false) ? RangeStep.Chunk : RangeStep.End;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
        {
            _endpoint!.LacksRangeStream = true;
            return RangeStep.NotSupported;
        }
        catch (Exception e) when ((e is RpcException or OperationCanceledException)
            && _waited.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            return RangeStep.Broken;
        }
        catch (Exception e) when (CallExecutor.Translate(e, _endpoint, changes: false, cancellation) is { } translated)
        {
            if (translated is not EtcdException failure)
                throw translated;
            // A failed sign-in says nothing about this endpoint.
            _connection.CallExecutor.NoteFailure(failure, _headers is null ? null : _endpoint, _headers);
            if (ErrorMapper.IsResponseTooLarge(failure))
                return RangeStep.TooLong;
            // The first page may have come from a member that is ahead of this one.
            bool mayRepeat = failure.Advice != RetryAdvice.No || failure.ErrorId == EtcdErrorId.FutureRevision;
            return mayRepeat ? RangeStep.Broken : throw _connection.CallExecutor.Explain(failure, "range", _request);
        }
        finally
        {
            // The time that the caller spends on a chunk does not count towards the timeout.
            _waited.CancelAfter(Timeout.InfiniteTimeSpan);
        }
    }

    public ValueTask DisposeAsync()
    {
        _call?.Dispose();
        _attempt?.Dispose();
        _endpoint?.Leave();
        _waited.Dispose();
        return ValueTask.CompletedTask;
    }

    private async ValueTask<bool> OpenAsync(CancellationToken cancellation)
    {
        _endpoint = _connection.Pool.Enter();
        if (_endpoint.LacksRangeStream)
            return false;
        bool requireLeader = _options.RequireLeader ?? _connection.Options.RequireLeader;
        _headers = await _connection.CallExecutor.HeadersAsync(_connection.CallExecutor.DeadlineOf(_options), cancellation).ConfigureAwait(false);
        _attempt = _endpoint.CancelOnHang(cancellation);
        var options = new CallOptions(_headers.For(requireLeader), cancellationToken: _attempt.Token);
        _call = _endpoint.Invoker.AsyncServerStreamingCall(RpcMethods.RangeStream, null, options, _request);
        return true;
    }
}
