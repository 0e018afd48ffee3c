using Etcd.Protocol.Errors;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Calls;
using Etcd.Server.Api.Gateway;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Http;

/// <summary>Admits plain HTTP requests, such as those for metrics. The gateway admits its own, as calls of their methods.</summary>
internal static class HttpAdmission
{
    public static void UseHttpAdmission(this IApplicationBuilder app, ApiContext api)
    {
        var policy = MethodPolicy.OfHttp(api.Admission);
        app.Use(next => http => GatewayRequestHandler.IsCall(http) ? next(http) : ServeAsync(next, http, api, policy));
    }

    private static async Task ServeAsync(RequestDelegate next, HttpContext http, ApiContext api, MethodPolicy policy)
    {
        using var scope = CallScope.Open(http, api.Admission, policy, api.CallerOf(http, http.Request.Headers), out EtcdError? refusal);
        if (scope is null)
        {
            await HttpResponses.ErrorAsync(http, StatusCodes.Status429TooManyRequests, refusal!.Text);
            return;
        }

        scope.CountResponses();
        await next(http);
        await scope.EndAsync();
    }
}
