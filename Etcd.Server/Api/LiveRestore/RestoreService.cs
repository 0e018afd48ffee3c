using System.Runtime.CompilerServices;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Restorepb;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Grpc.Core;

namespace Etcd.Server.Api.LiveRestore;

/// <summary>
/// restorepb.Restore: replaces a running cluster's keys and leases with those of a snapshot. Not part of etcd's protocol.
/// </summary>
internal sealed class RestoreService(ApiContext api) : Protocol.Restorepb.Restore.RestoreBase
{
    /// <summary>Receives the snapshot. A client that stalls is disconnected.</summary>
    public override async Task<PrepareResponse> Prepare(IAsyncStreamReader<PrepareRequest> requestStream, ServerCallContext context)
    {
        await api.Auth.RequireCurrentAdminAsync(context);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, api.Stopping);
        context.Memory().PinsFiles = true;
        try
        {
            if (!await requestStream.MoveNext(either.Token))
                throw new RpcException(new Status(StatusCode.InvalidArgument, "the snapshot is empty"));

            long bytes = (long)Math.Min(requestStream.Current.TotalBytes, long.MaxValue);
            PreparedSnapshot prepared = await api.LiveRestores.PrepareAsync(PiecesAsync(requestStream, either.Token), bytes, either.Token);
            return new PrepareResponse
            {
                Header = ResponseHeader.Message(api.Status, api.Status.Revision),
                Id = prepared.Id,
                Revision = prepared.Revision,
                Keys = prepared.Keys,
            };
        }
        catch (RestoreException e)
        {
            throw Refusal(e);
        }
        catch (OperationCanceledException) when (api.Stopping.IsCancellationRequested && !context.CancellationToken.IsCancellationRequested)
        {
            throw EtcdErrors.Stopped.ToException();
        }
    }

    /// <inheritdoc/>
    public override Task<SwitchResponse> Switch(SwitchRequest request, ServerCallContext context) =>
        SwitchAsync(api.LiveRestores.SwitchAsync, request, context);

    /// <inheritdoc/>
    public override Task<SwitchResponse> SwitchKeepingLeases(SwitchRequest request, ServerCallContext context) =>
        SwitchAsync(api.LiveRestores.SwitchKeepingLeasesAsync, request, context);

    /// <inheritdoc/>
    public override async Task<DiscardResponse> Discard(DiscardRequest request, ServerCallContext context)
    {
        await api.Auth.RequireCurrentAdminAsync(context);
        try
        {
            await api.LiveRestores.DiscardAsync(request.Id, context.CancellationToken);
            return new DiscardResponse { Header = ResponseHeader.Message(api.Status, api.Status.Revision) };
        }
        catch (RestoreException e)
        {
            throw Refusal(e);
        }
    }

    private async Task<SwitchResponse> SwitchAsync(
        Func<ulong, CancellationToken, Task<SwitchedState>> switchTo, SwitchRequest request, ServerCallContext context)
    {
        await api.Auth.RequireCurrentAdminAsync(context);
        try
        {
            SwitchedState switched = await switchTo(request.Id, context.CancellationToken);
            return new SwitchResponse
            {
                Header = ResponseHeader.Message(api.Status, switched.Revision),
                ReplacedRevision = switched.ReplacedRevision,
                Leases = switched.LeaseReport.IsEmpty ? null : LeaseReport.Parser.ParseFrom(switched.LeaseReport.Span),
            };
        }
        catch (RestoreException e)
        {
            throw Refusal(e);
        }
    }

    private static RpcException Refusal(RestoreException refusal)
    {
        StatusCode code = refusal.Why switch
        {
            RestoreRefusal.Damaged => StatusCode.InvalidArgument,
            RestoreRefusal.NotFound => StatusCode.NotFound,
            RestoreRefusal.NotSupported => StatusCode.FailedPrecondition,
            RestoreRefusal.NoSpace => StatusCode.ResourceExhausted,
            _ => StatusCode.Unavailable,
        };
        return new RpcException(new Status(code, refusal.Message));
    }

    private static async IAsyncEnumerable<ReadOnlyMemory<byte>> PiecesAsync(
        IAsyncStreamReader<PrepareRequest> requests, [EnumeratorCancellation] CancellationToken cancellation)
    {
        do
        {
            cancellation.ThrowIfCancellationRequested();
            yield return requests.Current.Blob.Memory;
        }
        while (await requests.MoveNext(cancellation));
    }
}
