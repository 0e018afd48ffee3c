using System.IO.Pipelines;
using Etcd.Protocol.Errors;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Calls;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.Server.Api.Gateway;

/// <summary>
/// Serves the API as JSON over HTTP, under /v3/ and, for old clients, /v3beta/. The body holds one request, or several in a row; the response
/// is one value, or a line <c>{"result":...}</c> for each message of a stream. All paths work alike: JSON to message, an
/// <see cref="InnerCall"/>, message to JSON.
/// </summary>
internal sealed class GatewayRequestHandler(ApiContext api, CallPipeline calls, CallRoutes routes)
{
    // Base64 makes gRPC's largest message longer, and JSON adds names and punctuation.
    private const int JsonOverhead = 2;

    private static readonly Status NotFound = new(StatusCode.NotFound, "Not Found");
    private static readonly Status OtherMethod = new(StatusCode.Unimplemented, "Method Not Allowed");

    private readonly int _requestBytesMax = api.Options.MessageBytesMax;
    private readonly Func<HttpContext, CallRoute, Task> _serve = calls.ServeInnerAsync;

    /// <summary>Whether a request is routed to a gRPC method. It is then admitted as a call of that method.</summary>
    public static bool IsCall(HttpContext http) =>
        http.Request.Path.Value?.StartsWith("/v3", StringComparison.Ordinal) == true && GatewayRoutes.Find(MethodPath(http)) is not null;

    public async Task HandleAsync(HttpContext http)
    {
        if (http.WebSockets.IsWebSocketRequest)
        {
            await WebSocketGateway.ServeAsync(http, this);
            return;
        }

        var reply = new HttpReply(http);
        if (GatewayRoutes.Find(MethodPath(http)) is null)
        {
            await reply.WriteErrorAsync(NotFound);
        }
        else if (!HttpMethods.IsPost(http.Request.Method))
        {
            await reply.WriteErrorAsync(OtherMethod);
        }
        else
        {
            await CallAsync(http, http.Request.BodyReader, reply);
        }
    }

    /// <summary>Makes the call that a path maps to.</summary>
    /// <param name="http">The request: provides path, headers and abort.</param>
    /// <param name="body">The JSON.</param>
    /// <param name="reply">The destination of the response.</param>
    public async Task CallAsync(HttpContext http, PipeReader body, IGatewayReply reply)
    {
        if (GatewayRoutes.Find(MethodPath(http)) is not { } method)
        {
            await reply.WriteErrorAsync(NotFound);
            return;
        }

        string path = $"/{method.Service.FullName}/{method.Name}";
        if (!routes.Calls.TryGetValue(path, out CallRoute? served))
        {
            await reply.WriteErrorAsync(new Status(StatusCode.Unimplemented, "unknown service " + method.Service.FullName));
            return;
        }

        if (http.Request.Headers.GrpcTimeout is [var timeout, ..] && !GatewayMetadata.IsTimeout(timeout))
        {
            await reply.WriteErrorAsync(new Status(StatusCode.InvalidArgument, "invalid grpc-timeout: " + timeout));
            return;
        }

        using var scope = CallScope.Open(http, api.Admission, served.Policy, api.CallerOf(http, GatewayMetadata.Of(http)), out EtcdError? refusal);
        if (scope is null)
        {
            await FailAsync(reply, method, refusal!.ToStatus());
            return;
        }

        ExplainRefusal(http, scope);
        scope.SetRequestBody(body);
        scope.BecomeAmbient();
        scope.Memory.ResponseCopies = InnerCall.ResponseCopies;
        var requests = new JsonValues(body, (long)JsonOverhead * _requestBytesMax, scope.Memory)
        {
            IsStream = method is { IsClientStreaming: true, IsServerStreaming: true },
        };
        await using var call = new InnerCall(http, path, served, scope.Memory) { IsStream = method.IsServerStreaming };
        reply.Memory = scope.Memory;
        try
        {
            await (method.IsClientStreaming ? DuplexAsync(call, method, requests, reply) : SingleAsync(call, method, requests, reply));
        }
        catch (FormatException e)
        {
            await FailAsync(reply, method, new Status(StatusCode.InvalidArgument, e.Message));
        }
        catch (ValueTooLargeException)
        {
            scope.Memory.CountTooLong();
            await FailAsync(reply, method, new Status(
                StatusCode.ResourceExhausted, $"grpc: received message larger than max ({_requestBytesMax})"));
        }
        catch (EtcdErrorException e)
        {
            // Not enough memory for the request or the response.
            await FailAsync(reply, method, e.Status);
        }
        catch (Exception e) when (http.RequestAborted.IsCancellationRequested && e is OperationCanceledException or IOException)
        {
            // The client is gone.
        }
        catch (OperationCanceledException) when (call.Aborted.IsCancellationRequested)
        {
            // The call ended before its request was sent.
            await FailAsync(reply, method, call.Status);
        }
    }

    private static void ExplainRefusal(HttpContext http, CallScope scope)
    {
        if (http.Response.HasStarted)
            return;

        http.Response.OnStarting(() =>
        {
            if (http.Response.StatusCode != StatusCodes.Status200OK)
                scope.WriteRefusal(http.Response.Headers);

            return Task.CompletedTask;
        });
    }

    private static string MethodPath(HttpContext http)
    {
        string path = http.Request.Path.Value ?? "";
        return path.StartsWith("/v3beta/", StringComparison.Ordinal) ? "/v3/" + path["/v3beta/".Length..] : path;
    }

    private static Task FailAsync(IGatewayReply reply, MethodDescriptor method, Status status) => method.IsServerStreaming
        ? reply.WriteLineAsync(JsonResponseFormatter.HttpStatus(status), JsonResponseFormatter.OfStreamError(status))
        : reply.WriteErrorAsync(status);

    private static ValueTask<IMessage?> ReadAsync(JsonValues requests, MethodDescriptor method, CancellationToken cancellation) =>
        requests.NextAsync(json => ProtoJsonReader.Read(json, method.InputType), cancellation);

    // This is a separate method so that the message can be collected while the text is being sent.
    private static async ValueTask<ReadOnlyMemory<byte>?> ReadTextAsync(
        InnerCall call, MethodDescriptor method, Func<IMessage, ReadOnlyMemory<byte>> format, bool mayRefuse) =>
        await call.ReadAsync(method.OutputType, mayRefuse) is { } response ? format(response) : default(ReadOnlyMemory<byte>?);

    /// <summary>Writes the responses of a stream; returns its final status.</summary>
    private static async Task<Status> StreamAsync(InnerCall call, MethodDescriptor method, IGatewayReply reply)
    {
        while (await ReadTextAsync(call, method, JsonResponseFormatter.OfResult, mayRefuse: true) is { } text)
        {
            await reply.WriteLineAsync(StatusCodes.Status200OK, text);
            call.Release();
        }

        return call.Status;
    }

    /// <summary>Writes the single response to a stream of requests.</summary>
    private static async Task<Status> AnswerOnceAsync(InnerCall call, MethodDescriptor method, IGatewayReply reply)
    {
        await AnswerUnaryAsync(call, method, reply);
        return Status.DefaultSuccess;
    }

    private static async Task AnswerUnaryAsync(InnerCall call, MethodDescriptor method, IGatewayReply reply)
    {
        // A write has already taken effect, so its response must not be refused. Its service has reserved the memory.
        bool mayRefuse = method.Name is "Range" or "LeaseTimeToLive" or "LeaseLeases";
        ReadOnlyMemory<byte>? response = await ReadTextAsync(call, method, JsonResponseFormatter.Of, mayRefuse);
        // The call may still fail: its status arrives after the response.
        while (await call.ReadAsync(method.OutputType, mayRefuse) is not null)
        {
        }

        call.KeepOnly(response.GetValueOrDefault());
        await (response is not null && call.Status.StatusCode == StatusCode.OK
            ? reply.WriteWholeAsync(StatusCodes.Status200OK, response.Value)
            : reply.WriteErrorAsync(call.Status));
    }

    private static async Task PumpAsync(InnerCall call, MethodDescriptor method, JsonValues requests)
    {
        while (await ReadAsync(requests, method, call.Aborted) is { } request)
            await call.SendAsync(request);

        await call.EndRequestsAsync();
    }

    private async Task SingleAsync(InnerCall call, MethodDescriptor method, JsonValues requests, IGatewayReply reply)
    {
        // An empty body means an empty message.
        IMessage request = await ReadAsync(requests, method, call.Aborted) ?? method.InputType.Parser.ParseFrom(ByteString.Empty);
        call.Start(_serve);
        await call.SendAsync(request);
        await call.EndRequestsAsync();
        if (!method.IsServerStreaming)
        {
            await AnswerUnaryAsync(call, method, reply);
            return;
        }

        await EndAsync(await StreamAsync(call, method, reply), method, reply);
    }

    private async Task DuplexAsync(InnerCall call, MethodDescriptor method, JsonValues requests, IGatewayReply reply)
    {
        call.Start(_serve);
        Task pump = PumpAsync(call, method, requests);
        Status status;
        try
        {
            Task<Status> answers = method.IsServerStreaming ? StreamAsync(call, method, reply) : AnswerOnceAsync(call, method, reply);
            await Task.WhenAny(pump, answers);
            if (pump.IsFaulted)
            {
                // An invalid request ends the call; the end of the requests does not.
                await call.CancelAsync();
                await ((Task)answers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await pump;
            }

            status = await answers;
        }
        finally
        {
            // The body must not be read any more after this returns.
            await call.CancelAsync();
            await pump.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await EndAsync(status, method, reply);
    }

    private static Task EndAsync(Status status, MethodDescriptor method, IGatewayReply reply) =>
        status.StatusCode == StatusCode.OK ? Task.CompletedTask : FailAsync(reply, method, status);
}

internal static class GatewayExtensions
{
    /// <summary>Maps the gateway's paths.</summary>
    public static void MapGateway(this IEndpointRouteBuilder app, ApiContext api)
    {
        var gateway = new GatewayRequestHandler(
            api, app.ServiceProvider.GetRequiredService<CallPipeline>(), app.ServiceProvider.GetRequiredService<CallRoutes>());
        app.Map("/v3/{**path}", gateway.HandleAsync);
        app.Map("/v3beta/{**path}", gateway.HandleAsync);
    }
}
