using System.Text.Json;
using Etcd.Server.Lifecycle;
using Etcd.Server.Peers;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Hosting;

/// <summary>Serves a <see cref="ProcessStatus"/> on the peer port, with or without a member.</summary>
internal static class StatusEndpoints
{
    /// <returns>Null if the request is for the member.</returns>
    public static Task? TryServe(HttpContext http, ProcessStatus status, bool recovers)
    {
        if (PeerResponseWriter.Head(http.Request) is { Urls: { Length: > 0 } urls } head
            && PeerIdentity.TryParseId(head.From, out MemberId from) && PeerIdentity.TryParseId(head.ClusterId, out MemberId cluster))
        {
            status.OnDialed(new PeerAddress(from, urls.Split(',')), cluster.Value);
        }

        return http.Request.Path.Value switch
        {
            PeerPaths.FirstStart when status.Answer is { } answer => FirstStartEndpoints.AnswerAsync(http, answer),
            PeerPaths.Report => ReportAsync(http, status, forRecovery: false),
            PeerPaths.Recovery when recovers => HttpMethods.IsGet(http.Request.Method) ? ReportAsync(http, status, forRecovery: true) : OrderAsync(http, status),
            _ => null,
        };
    }

    private static async Task ReportAsync(HttpContext http, ProcessStatus status, bool forRecovery) => await PeerResponseWriter.BytesAsync(
        http, "application/json", JsonSerializer.SerializeToUtf8Bytes(await status.ReportAsync(forRecovery, http.RequestAborted), ReportJson.Default.MemberReport));

    private static async Task OrderAsync(HttpContext http, ProcessStatus status)
    {
        if (await FirstStartEndpoints.ReadAsync(http, static body => JsonSerializer.Deserialize(body.Span, ReportJson.Default.RecoveryOrder) ?? throw new JsonException()) is { } order)
        {
            await (await status.OrderAsync(order, http.RequestAborted) is { } refusal
                ? PeerResponseWriter.ErrorAsync(http, StatusCodes.Status409Conflict, refusal)
                : PeerResponseWriter.BytesAsync(http, "application/json", "{}"u8.ToArray()));
        }
    }
}
