using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Etcd.Protocol.Errors;
using Grpc.AspNetCore.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// The request body of a keep-alive stream. A reset by the client ends it without an exception, and the call counts as cancelled.
/// KeepAliveOnce of etcd's client resets a stream for each renewal. Every await up to gRPC's handler would rethrow the exception, which
/// takes a quarter of the renewal's CPU time.
/// </summary>
internal sealed class KeepAliveBody(HttpContext http) : PipeReader, IRequestBodyPipeFeature
{
    private readonly PipeReader _body = http.Request.BodyReader;
    private bool _hasEnded;

    /// <inheritdoc/>
    public PipeReader Reader => this;

    /// <summary>Leaves other calls alone: a watch outlives its requests, and an upload that was cut off must not look complete.</summary>
    public static void Install(HttpContext http, CallRoute route)
    {
        if (route.Metrics.Method == "LeaseKeepAlive")
            http.Features[typeof(IRequestBodyPipeFeature)] = new KeepAliveBody(http);
    }

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            ReadResult read = await _body.ReadAsync(cancellationToken);
            if (!read.IsCompleted || !read.Buffer.IsEmpty)
                return read;

            // Newer clients close their side just before the reset, after which Kestrel's AdvanceTo throws too.
            _body.AdvanceTo(read.Buffer.End);
        }
        catch (IOException e) when (CallErrors.IsConnectionError(e))
        {
            http.Feature<IServerCallContextFeature>()!.ServerCallContext.Status = EtcdErrors.Canceled.ToStatus();
        }

        _hasEnded = true;
        return new ReadResult(ReadOnlySequence<byte>.Empty, isCanceled: false, isCompleted: true);
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result) => _body.TryRead(out result);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        if (!_hasEnded)
            _body.AdvanceTo(consumed, examined);
    }

    /// <inheritdoc/>
    public override void CancelPendingRead() => _body.CancelPendingRead();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => _body.Complete(exception);
}
