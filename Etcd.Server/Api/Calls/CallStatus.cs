using System.Globalization;
using Etcd.Protocol.Errors;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// Reads and writes a call's gRPC status at the HTTP level: in the headers if there was no response, else in the trailers.
/// </summary>
internal static class CallStatus
{
    private const string GrpcContent = "application/grpc";

    /// <summary>
    /// Whether a request is a gRPC call. Ignores the case of the content type, like gRPC. HTTP/1.1 requests never are: any web page can make browsers
    /// send one with this type.
    /// </summary>
    public static bool IsCall(HttpRequest request) =>
        HttpProtocol.IsHttp2(request.Protocol) && request.ContentType is { } content
        && content.StartsWith(GrpcContent, StringComparison.OrdinalIgnoreCase);

    /// <summary>Ends a call with a status only.</summary>
    public static Task EndAsync(HttpContext http, Status status)
    {
        if (status.StatusCode == StatusCode.Internal)
        {
            // No service has taken this call, so its headers are at fault; grpc-go then also sets an HTTP error status.
            http.Response.StatusCode = StatusCodes.Status400BadRequest;
        }

        http.Response.ContentType = GrpcContent;
        Write(http.Response.Headers, status);
        return http.Response.CompleteAsync();
    }

    /// <summary>Where the status of an ended call is stored; null if the client was gone.</summary>
    public static IHeaderDictionary? Ending(HttpContext http) =>
        http.Response.Headers.GrpcStatus.Count > 0 ? http.Response.Headers
        : http.Feature<IHttpResponseTrailersFeature>()?.Trailers is { } trailers && trailers.GrpcStatus.Count > 0 ? trailers
        : null;

    /// <summary>
    /// Names the alarm as the limit of a call that has failed with NOSPACE; a more specific refusal may replace it. A named limit tells
    /// the SDK that the write was not applied, which the same error from etcd does not.
    /// </summary>
    public static void ExplainNoSpace(IHeaderDictionary ending)
    {
        if (!ending.IsReadOnly && ending.GrpcMessage == EtcdErrors.NoSpace.Text)
            ending[LimitTrailer.Key] = LimitTrailer.Alarm;
    }

    /// <summary>Writes a status.</summary>
    /// <param name="ending">Headers or trailers.</param>
    /// <param name="status">The status.</param>
    public static void Write(IHeaderDictionary ending, Status status)
    {
        ending.GrpcStatus = ((int)status.StatusCode).ToString(CultureInfo.InvariantCulture);
        // Characters that a header cannot hold are percent-encoded; clients decode them in headers and trailers alike.
        ending.GrpcMessage = status.Detail.AsSpan().ContainsAnyExceptInRange(' ', '~') || status.Detail.Contains('%', StringComparison.Ordinal)
            ? Uri.EscapeDataString(status.Detail)
            : status.Detail;
    }
}
