using System.Text;
using System.Text.Json;
using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Peers.Http;

/// <summary>Writes responses on the peer port, in the format of Go's server.</summary>
internal static class PeerResponseWriter
{
    private const string PlainText = "text/plain; charset=utf-8";

    /// <summary>Reads the headers in which the sender identifies itself.</summary>
    public static PeerRequestHead Head(HttpRequest request) => new(
        Text(request, PeerHeaders.ServerFrom),
        Text(request, PeerHeaders.ServerVersion),
        Text(request, PeerHeaders.MinClusterVersion),
        Text(request, PeerHeaders.ClusterId),
        Text(request, PeerHeaders.RaftTo),
        Text(request, PeerHeaders.PeerUrls));

    /// <summary>Sends this member's incarnations and terms, and checks the sender's. Call it once the cluster IDs are known to match.</summary>
    public static PeerRefusal? CompareHistories(HttpContext http, PeerIdentity self)
    {
        if (self.Incarnations is { } incarnations && Text(http.Request, PeerHeaders.Incarnations) is { } theirs)
        {
            http.Response.Headers[PeerHeaders.Incarnations] = incarnations.Header;
            if (!incarnations.Admits(theirs))
                return new PeerRefusal(StatusCodes.Status412PreconditionFailed, PeerAdmission.IncarnationMismatch);
        }

        if (self.History is not { } history || Text(http.Request, PeerHeaders.Terms) is not { } terms)
            return null;

        bool agrees = history.AdmitsRequest(terms, out string? response);
        http.Response.Headers[PeerHeaders.Terms] = response;
        return agrees ? null : new PeerRefusal(StatusCodes.Status412PreconditionFailed, PeerAdmission.HistoryMismatch);
    }

    /// <summary>
    /// Refuses a sender while a stream is open from another process with its ID, unless the sender now responds at that member's peer
    /// URL.
    /// </summary>
    public static async ValueTask<PeerRefusal?> RefuseSecondProcessAsync(HttpContext http, PeerTransport transport, PeerRequestHead head)
    {
        string sender = Text(http.Request, PeerHeaders.Process) ?? "";
        if (!PeerIdentity.TryParseId(head.From, out MemberId from)
            || transport.Peer(from) is not { ProcessAtUrl: { } connected } link || connected == sender)
        {
            return null;
        }

        SenderProcess found = PeerAdmission.CheckProcess(sender, connected, await link.AskProcessAsync(http.RequestAborted));
        if (found == SenderProcess.Restarted)
        {
            link.CloseStreamsFrom(connected);
            return null;
        }

        if (found == SenderProcess.Second)
            http.Response.Headers[PeerHeaders.LiveProcess] = connected;

        return new PeerRefusal(StatusCodes.Status412PreconditionFailed, PeerAdmission.SecondProcess);
    }

    /// <summary>Wraps an endpoint, so that it refuses other methods as <see cref="IsOtherMethod"/> does.</summary>
    public static RequestDelegate Only(string method, RequestDelegate endpoint, bool naming = true) =>
        http => IsOtherMethod(http, method, naming) ? MethodNotAllowedAsync(http) : endpoint(http);

    /// <summary>Rejects a request with another method. Returns whether it was rejected.</summary>
    /// <param name="http">The request.</param>
    /// <param name="method">The allowed method.</param>
    /// <param name="naming">Whether the response names the allowed method.</param>
    public static bool IsOtherMethod(HttpContext http, string method, bool naming = true)
    {
        if (http.Request.Method == method)
        {
            return false;
        }

        if (naming)
        {
            http.Response.Headers.Allow = method;
        }

        return true;
    }

    public static Task MethodNotAllowedAsync(HttpContext http) => ErrorAsync(http, StatusCodes.Status405MethodNotAllowed, "Method Not Allowed");

    /// <summary>Writes an error like Go's http.Error.</summary>
    public static Task ErrorAsync(HttpContext http, int status, string text)
    {
        http.Response.StatusCode = status;
        http.Response.Headers.XContentTypeOptions = "nosniff";
        return BytesAsync(http, PlainText, Encoding.UTF8.GetBytes(text + "\n"));
    }

    /// <summary>Writes an error like etcd's HTTPError: <c>{"message":"..."}</c>.</summary>
    public static Task JsonErrorAsync(HttpContext http, int status, string text)
    {
        http.Response.StatusCode = status;
        return BytesAsync(http, "application/json", Encoding.UTF8.GetBytes($$"""{"message":"{{JsonEncodedText.Encode(text)}}"}"""));
    }

    public static Task BytesAsync(HttpContext http, string contentType, ReadOnlyMemory<byte> body)
    {
        http.Response.ContentType = contentType;
        http.Response.ContentLength = body.Length;
        return http.Response.Body.WriteAsync(body, http.RequestAborted).AsTask();
    }

    private static string? Text(HttpRequest request, string name) =>
        request.Headers.TryGetValue(name, out Microsoft.Extensions.Primitives.StringValues values) ? values[0] : null;
}
