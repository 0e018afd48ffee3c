using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Metrics;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// Serves gRPC calls with a known endpoint: counts them, admits or refuses them before reading anything, and passes them to gRPC. A call that
/// completes synchronously needs no await.
/// </summary>
internal sealed class CallPipeline(ApiContext api)
{
    public Task ServeAsync(HttpContext http, CallRoute route)
    {
        long began = CallMeter.Begin(http, route.Metrics, api);
        Status? refusal = CallAdmission.Refuse(http, api.Status);
        EtcdError? shortage = null;
        Caller caller = api.CallerOf(http, http.Request.Headers);
        if (refusal is not null || CallScope.Open(http, api.Admission, route.Policy, caller, out shortage) is not { } scope)
            return EndAsync(CallStatus.EndAsync(http, refusal ?? shortage!.ToStatus()), http, route, began, scope: null);

        KeepAliveBody.Install(http, route);
        scope.CountMessages(api.Options.MessageBytesMax, ShortCalls.Has);
        Task call = Invoke(http, route);
        if (!call.IsCompletedSuccessfully || scope.WasRefused)
            return EndAsync(call, http, route, began, scope);

        CallMeter.End(http, route.Metrics, api, began);
        return scope.EndAsync();
    }

    /// <summary>Serves a call that the gateway has already admitted.</summary>
    public async Task ServeInnerAsync(HttpContext http, CallRoute route)
    {
        long began = CallMeter.Begin(http, route.Metrics, api);
        var response = ResponseBody.Install(http, memory: null, windowBytes: 0);
        Status? refusal = CallAdmission.Refuse(http, api.Status);
        await EndAsync(refusal is null ? Invoke(http, route) : CallStatus.EndAsync(http, refusal.Value), http, route, began, scope: null);
        await response.FinishAsync();
    }

    // The scope must end however the call does.
    private static Task Invoke(HttpContext http, CallRoute route)
    {
        try
        {
            return route.Endpoint.RequestDelegate!(http);
        }
        catch (Exception e)
        {
            return Task.FromException(e);
        }
    }

    private async Task EndAsync(Task call, HttpContext http, CallRoute route, long began, CallScope? scope)
    {
        try
        {
            await call;
        }
        finally
        {
            CallMeter.End(http, route.Metrics, api, began);
            if (scope is { WasRefused: true } && CallStatus.Ending(http) is { } ending && ending.GrpcStatus != "0")
                scope.WriteRefusal(ending);

            await (scope?.EndAsync() ?? Task.CompletedTask);
        }
    }
}
