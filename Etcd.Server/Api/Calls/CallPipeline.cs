using Etcd.Protocol.Errors;
using Etcd.Server.Api.Metrics;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Calls;

/// <summary>Serves gRPC calls with a known endpoint: counts them, admits or refuses them before reading anything, and passes them to gRPC.</summary>
internal sealed class CallPipeline
{
    private readonly ApiContext _api;
    private readonly Func<HttpContext, CallRoute, Task> _admit;

    public CallPipeline(ApiContext api)
    {
        _api = api;
        _admit = Admit;
    }

    public Task ServeAsync(HttpContext http, CallRoute route) => CallMeter.InvokeAsync(_admit, http, route, _api);

    private Task Admit(HttpContext http, CallRoute route)
    {
        if (CallAdmission.Refuse(http, _api.Status) is { } refusal)
            return CallAnswer.EndAsync(http, refusal);

        if (route.Metrics is { Open.AreTooMany: true })
            return CallAnswer.EndAsync(http, EtcdErrors.TooManyRequests.ToStatus());

        RequestBody.Count(http, _api.Requests);
        DeadlineResponse.Guard(http);
        return route.Endpoint.RequestDelegate!(http);
    }
}
