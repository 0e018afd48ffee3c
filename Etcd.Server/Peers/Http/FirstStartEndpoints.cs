using System.Text.Json;
using Etcd.Protocol.Errors;
using Etcd.Server.Io;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Peers.Http;

/// <summary>
/// Endpoints of the peer port for members without data: those at their first start, and those that have lost their data.
/// </summary>
internal static class FirstStartEndpoints
{
    public static Task NotStartedAsync(HttpContext http) => PeerResponseWriter.ErrorAsync(http, StatusCodes.Status503ServiceUnavailable, "the member has not started yet");

    /// <summary>Answers a member that asks whether it has taken part before.</summary>
    public static async Task AnswerAsync(HttpContext http, Func<FirstStartRequest, FirstStartResponse> answer)
    {
        if (await ReadAsync(http, PeerJson.ReadFirstStart) is not { } question)
            return;

        byte[] body;
        try
        {
            body = PeerJson.FirstStartResponse(answer(question));
        }
        catch (Exception e) when (e is FileSystemException or EtcdErrorException)
        {
            await PeerResponseWriter.ErrorAsync(http, StatusCodes.Status503ServiceUnavailable, e.Message);
            return;
        }

        await PeerResponseWriter.BytesAsync(http, "application/json", body);
    }

    /// <summary>Replaces a member that has lost its data.</summary>
    public static async Task ReplaceAsync(HttpContext http, PeerIdentity self, IPeerServices services)
    {
        if (await ReadAsync(http, PeerJson.ReadReplacementRequest) is not { } request)
            return;

        http.Response.Headers[PeerHeaders.ClusterId] = self.ClusterText;
        byte[] body;
        try
        {
            body = PeerJson.Replacement(await services.ReplaceAsync(request, http.RequestAborted));
        }
        catch (ReplacementException e)
        {
            await PeerResponseWriter.ErrorAsync(http, e.IsFinal ? StatusCodes.Status410Gone : StatusCodes.Status409Conflict, e.Message);
            return;
        }

        await PeerResponseWriter.BytesAsync(http, "application/json", body);
    }

    /// <summary>Reads a request; null if it was refused.</summary>
    public static async Task<T?> ReadAsync<T>(HttpContext http, Func<ReadOnlyMemory<byte>, T> read)
        where T : class
    {
        if (PeerResponseWriter.IsOtherMethod(http, HttpMethods.Post))
        {
            await PeerResponseWriter.MethodNotAllowedAsync(http);
            return null;
        }

        try
        {
            return read(await PeerServiceEndpoints.ReadBodyAsync(http));
        }
        catch (Exception e) when (e is IOException or JsonException)
        {
            await PeerResponseWriter.ErrorAsync(http, StatusCodes.Status400BadRequest, "error unmarshalling request");
            return null;
        }
    }
}
