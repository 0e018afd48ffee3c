using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Calls;

/// <summary>For lookups on the path of every call. <c>Features.Get</c> is a generic virtual method, which native code resolves slowly.</summary>
internal static class HttpFeatures
{
    public static T? Feature<T>(this HttpContext http)
        where T : class => (T?)http.Features[typeof(T)];
}
