using System.IO.Pipelines;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Calls;
using Etcd.Server.Watch;
using Grpc.Core;

namespace Etcd.Server.Api.Watch;

/// <summary>
/// etcdserverpb.Watch. Each call has one <see cref="WatchStream"/>: the reader passes the client's requests to it, the sender
/// writes its responses to the client. The hub decides what the responses say.
/// </summary>
internal sealed class WatchService(ApiContext api)
{
    private readonly WatchCallMetrics _metrics = new(api.Metrics.Grpc);

    /// <summary>Serves one call until the client ends it or disconnects, or the member stops.</summary>
    /// <param name="requests">The client's requests.</param>
    /// <param name="body">The response body, written without gRPC's serializer.</param>
    /// <param name="context">The call.</param>
    public async Task Watch(IAsyncStreamReader<WatchRequest> requests, PipeWriter body, ServerCallContext context)
    {
        CancellationToken leaderLost = context.LeaderLost(api.Status);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, api.Stopping, leaderLost);
        var output = new WatchSender(api, _metrics, body);
        var permission = new WatchPermission(api, context);
        WatchStream stream = api.Watches.OpenStream(output, context.Memory(), access: permission);
        Task sender = output.RunAsync(stream, ended.Token);
        Task reader = ReadAsync(stream, permission, requests, context, ended.Token);
        try
        {
            Task first = await Task.WhenAny(sender, reader, permission.SignedOut);
            // A client may half-close the call and keep listening, as with etcd.
            await (reader.IsCompletedSuccessfully ? await Task.WhenAny(sender, permission.SignedOut) : first);
        }
        catch (OperationCanceledException)
        {
            throw api.EndReason(EtcdErrors.WatchCanceled, leaderLost).ToException();
        }
        catch (Exception e) when (!permission.SignedOut.IsCompleted && CountStreamFailure(context, e))
        {
            throw;
        }
        finally
        {
            await ended.CancelAsync();
            // Wait for the sender in any case: gRPC writes the trailers next, and the body allows one writer at a time.
            await sender.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            stream.Close();
            // Wait for the reader too: once the call has ended, Kestrel gives the request's buffers to other calls.
            await reader.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Counts a stream that failed while its client was connected. An exception filter that never matches.</summary>
    private bool CountStreamFailure(ServerCallContext context, Exception e)
    {
        if (!context.HasClientLeft(e))
            api.Metrics.Grpc.CountStreamFailure(e is RpcException ? "receive" : "send", "watch");

        return false;
    }

    private async Task ReadAsync(
        WatchStream stream, WatchPermission permission, IAsyncStreamReader<WatchRequest> requests,
        ServerCallContext context, CancellationToken cancellation)
    {
        while (true)
        {
            Task<bool> next = requests.MoveNext(cancellation);
            if (!next.IsCompleted)
            {
                // Submit requests that arrived together as one batch, so that their responses are sent together.
                stream.Submit();
            }

            if (!await next)
            {
                stream.Submit();
                return;
            }

            if (api.Auth.IsEnabled && await permission.RefuseAsync(requests.Current, cancellation) is { } refusal)
            {
                api.Audit?.CallFailed(context, requests.Current.CreateRequest, refusal.ToException());
                stream.Refuse(refusal.StatusText);
            }
            else
            {
                Take(stream, requests.Current);
            }

            if (stream.PendingResponses > WatchStream.PendingResponsesMax)
                stream.Submit();

            // Stop reading from a client that does not read its responses. Its further requests fill the call's window, and gRPC
            // keeps the last one.
            long held = stream.PendingResponses > WatchStream.PendingResponsesMax ? context.Memory()[MemoryUse.Request] : 0;
            while (stream.PendingResponses > WatchStream.PendingResponsesMax)
            {
                if (context.Memory() is { AwaitsRead: true } memory)
                    memory.Set(MemoryUse.Request, held + api.Admission.Budget.WindowBytes);

                await Task.Delay(TimeSpan.FromMilliseconds(10), cancellation);
            }
        }
    }

    private static void Take(WatchStream stream, WatchRequest request)
    {
        switch (request.RequestUnionCase)
        {
            case WatchRequest.RequestUnionOneofCase.CreateRequest:
                stream.Create(Create(request.CreateRequest));
                break;
            case WatchRequest.RequestUnionOneofCase.CancelRequest:
                stream.Cancel(request.CancelRequest.WatchId);
                break;
            case WatchRequest.RequestUnionOneofCase.ProgressRequest:
                stream.RequestProgress();
                break;
            default:
                // Like etcd, ignore unknown requests rather than end the stream's other watches.
                break;
        }
    }

    private static WatchCreate Create(WatchCreateRequest request)
    {
        WatchFilters filters = WatchFilters.None;
        foreach (WatchCreateRequest.Types.FilterType filter in request.Filters)
        {
            filters |= filter switch
            {
                WatchCreateRequest.Types.FilterType.Noput => WatchFilters.NoPut,
                WatchCreateRequest.Types.FilterType.Nodelete => WatchFilters.NoDelete,
                _ => WatchFilters.None,
            };
        }

        return new WatchCreate(
            request.WatchId,
            request.Key.Memory,
            request.RangeEnd.Memory,
            request.StartRevision,
            filters,
            request.PrevKv,
            request.ProgressNotify,
            request.Fragment);
    }
}
