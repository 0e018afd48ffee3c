using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Etcd.Server.Api.Http;

/// <summary>Responses of the HTTP endpoints in the form of Go's server: with a length, and a newline after errors.</summary>
internal static class HttpResponses
{
    /// <summary>Keeps browsers from guessing the content type; Go sends it with errors.</summary>
    private const string NoSniff = "nosniff";

    private const string PlainText = "text/plain; charset=utf-8";

    public static Task TextAsync(HttpContext http, string text, string contentType = PlainText)
    {
        http.Response.ContentType = contentType;
        http.Response.ContentLength = System.Text.Encoding.UTF8.GetByteCount(text);
        return http.Response.WriteAsync(text, http.RequestAborted);
    }

    public static Task ErrorAsync(HttpContext http, int status, string text)
    {
        http.Response.StatusCode = status;
        http.Response.Headers.XContentTypeOptions = NoSniff;
        return TextAsync(http, text + "\n");
    }

    public static Task NotFoundAsync(HttpContext http) => ErrorAsync(http, StatusCodes.Status404NotFound, "404 page not found");

    /// <summary>Maps exactly one path: routing alone would ignore case and a trailing slash.</summary>
    public static void MapExact(this IEndpointRouteBuilder app, string path, RequestDelegate handle) =>
        app.Map(path, http => http.Request.Path.Value == path ? handle(http) : NotFoundAsync(http));

    /// <summary>Refuses every method but GET; even HEAD, like etcd.</summary>
    public static Task MethodNotAllowedAsync(HttpContext http)
    {
        http.Response.Headers.Allow = HttpMethods.Get;
        return ErrorAsync(http, StatusCodes.Status405MethodNotAllowed, "Method Not Allowed");
    }
}

/// <summary>JSON strings without reflection.</summary>
[JsonSerializable(typeof(string))]
internal sealed partial class StringJson : JsonSerializerContext;
