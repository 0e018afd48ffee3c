using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// Fast feature lookups for the path of every call. <c>Features.Get</c> is a generic virtual method, which is slow in Native AOT.
/// </summary>
internal static class HttpFeatures
{
    public static T? Feature<T>(this HttpContext http)
        where T : class => (T?)http.Features[typeof(T)];
}
