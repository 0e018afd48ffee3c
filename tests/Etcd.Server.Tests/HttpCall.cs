using Etcd.Server.Admission;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Tests;

internal static class HttpCall
{
    /// <summary>The user state of a call that was admitted. gRPC for ASP.NET looks for the HTTP request there if the call is not its own.</summary>
    public static Dictionary<object, object> WithMemory()
    {
        var http = new DefaultHttpContext();
        http.Features.Set(Reservation.Within(long.MaxValue));
        return new() { ["__HttpContext"] = http };
    }
}
