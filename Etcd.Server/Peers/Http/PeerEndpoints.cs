using System.Globalization;
using Etcd.Server.Diagnostics.ConnectionErrors;
using Etcd.Server.Peers.Codec;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.Transfer;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;

namespace Etcd.Server.Peers.Http;

/// <summary>
/// Endpoints of the peer port for raft messages; other requests are in <see cref="PeerServiceEndpoints"/>. Statuses and texts are etcd's.
/// </summary>
internal static class PeerEndpoints
{
    /// <summary>Maps all endpoints of the peer port.</summary>
    /// <param name="app">The application.</param>
    /// <param name="transport">Receives the messages.</param>
    /// <param name="services">Handles the other requests.</param>
    public static void MapPeers(this IEndpointRouteBuilder app, PeerTransport transport, IPeerServices services)
    {
        app.Map(PeerPaths.Pipeline, PeerResponseWriter.Only(HttpMethods.Post, http => Pipeline(http, transport)));
        app.Map(PeerPaths.Streams + "{**rest}", PeerResponseWriter.Only(HttpMethods.Get, http => Stream(http, transport)));
        app.Map(PeerPaths.Snapshot, http => Snapshot(http, transport));
        app.Map(PeerPaths.Probing, http => Probing(http, transport));
        app.MapPeerServices(transport, services);
        app.MapFallback("{**path}", http => PeerResponseWriter.ErrorAsync(http, StatusCodes.Status404NotFound, "404 page not found"));
    }

    private static Task Probing(HttpContext http, PeerTransport transport)
    {
        if (!transport.IsStopped && http.Request.Headers.ContainsKey(PeerHeaders.Process))
            http.Response.Headers[PeerHeaders.Process] = transport.Context?.Http.Process;

        string now = TimeProvider.System.GetUtcNow().ToString("yyyy-MM-ddTHH:mm:ss.fffffffZ", CultureInfo.InvariantCulture);
        return PeerResponseWriter.BytesAsync(
            http, "text/plain; charset=utf-8", System.Text.Encoding.UTF8.GetBytes($$"""{"OK":true,"Now":"{{now}}"}""" + "\n"));
    }

    private static async Task Stream(HttpContext http, PeerTransport transport)
    {
        PeerIdentity self = transport.Identity;
        http.Response.Headers[PeerHeaders.ServerVersion] = self.Version.Server;
        if (await AdmitAsync(http, transport) is not { } admitted)
        {
            return;
        }

        (PeerContext context, PeerRequestHead head) = admitted;
        PeerRefusal? refusal =
            PeerAdmission.CheckStream(self, head, http.Request.Path.Value ?? "", transport, out StreamKind kind, out MemberId from);
        PeerLink? link = transport.Peer(from);
        if (refusal is null && link is null)
        {
            // The member was removed in the meantime.
            refusal = new PeerRefusal(StatusCodes.Status404NotFound, PeerAdmission.SenderNotFound);
        }

        if (refusal is { } no)
        {
            LogRefusedStream(context, transport, head, from, no);
            await PeerResponseWriter.ErrorAsync(http, no.Status, no.Text);
            return;
        }

        // The sender considers the stream open once it has the headers.
        http.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();
        await http.Response.StartAsync(http.RequestAborted);
        await http.Response.Body.FlushAsync(http.RequestAborted);
        await link!.ServeStreamAsync(kind, http);
    }

    private static void LogRefusedStream(PeerContext context, PeerTransport transport, in PeerRequestHead head, MemberId from, PeerRefusal refusal)
    {
        string self = context.Identity.Self.ToString();
        switch (refusal.Status)
        {
            case StatusCodes.Status410Gone:
                PeerLogMessages.RemovedRejected(context.Log, self, from.ToString());
                break;
            case StatusCodes.Status412PreconditionFailed:
                PeerLogMessages.WrongTarget(context.Log, self, head.RaftTo ?? "", from.ToString());
                break;
            case StatusCodes.Status404NotFound when refusal.Text == PeerAdmission.SenderNotFound:
                PeerLogMessages.Unknown(context.Log, self, from.ToString(), context.Identity.ClusterText);
                // The sender may have joined after the last entry that this member has applied.
                transport.AddRemote(head with { From = from.ToString() });
                break;
            default:
                // Invalid paths do not identify a sender.
                break;
        }
    }

    private static async Task Pipeline(HttpContext http, PeerTransport transport)
    {
        if (await AdmitAsync(http, transport) is not { } admitted)
        {
            return;
        }

        (PeerContext context, PeerRequestHead head) = admitted;
        transport.AddRemote(head);
        using var buffer = new ReceiveBuffer();
        Message message;
        string text = "error reading raft message";
        try
        {
            await ReadBodyAsync(http, buffer, Limits.PeerMessageBytesMax, context.Options.StreamTimeout);
            text = "error unmarshalling raft message";
            message = MessageCodec.Read(buffer.Received);
        }
        catch (Exception e) when (e is IOException or PeerFormatException or OperationCanceledException)
        {
            await RefuseUnreadableAsync(http, context, text, e);
            return;
        }

        context.Metrics[message.From].ReceivedBytes.Add(buffer.Received.Length);
        if (context.Receive(message) is { } refusal)
        {
            await PeerResponseWriter.JsonErrorAsync(http, refusal.Status, refusal.Text);
            return;
        }

        http.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private static async Task Snapshot(HttpContext http, PeerTransport transport)
    {
        if (PeerResponseWriter.IsOtherMethod(http, HttpMethods.Post))
        {
            transport.Metrics.SnapshotReceiveFailuresOfUnknown.Add();
            await PeerResponseWriter.MethodNotAllowedAsync(http);
            return;
        }

        if (await AdmitAsync(http, transport) is not { } admitted)
        {
            transport.Metrics.SnapshotReceiveFailuresOfUnknown.Add();
            return;
        }

        (PeerContext context, PeerRequestHead head) = admitted;
        transport.AddRemote(head);
        using var buffer = new ReceiveBuffer();
        Message message;
        int taken;
        try
        {
            (message, taken) = await ReadSnapshotMessageAsync(http, buffer, context);
        }
        catch (Exception e) when (e is IOException or PeerFormatException or OperationCanceledException)
        {
            transport.Metrics.SnapshotReceiveFailuresOfUnknown.Add();
            await RefuseUnreadableAsync(http, context, $"failed to decode raft message ({ConnectionErrorText.Of(e)})", e);
            return;
        }

        context.Metrics[message.From].ReceivedBytes.Add(taken);
        buffer.Take(taken);
        if (context.Identity.History?.AdmitsSnapshot(ref message) == false)
        {
            await PeerResponseWriter.ErrorAsync(http, StatusCodes.Status412PreconditionFailed, PeerAdmission.HistoryMismatch);
            return;
        }

        await new SnapshotReceiver(context, transport.Snapshots).ReceiveAsync(http, message, taken, buffer);
    }

    private static async Task<(Message Message, int Bytes)> ReadSnapshotMessageAsync(HttpContext http, ReceiveBuffer buffer, PeerContext context)
    {
        var decoder = new MessageStreamDecoder(Limits.PeerSnapshotMessageBytesMax);
        while (true)
        {
            if (await ReadSomeAsync(http, buffer, context.Options.StreamTimeout) == 0)
            {
                throw new EndOfStreamException("unexpected EOF");
            }

            if (decoder.Decode(buffer.Received, out int taken, out Message message) != StreamItem.Incomplete)
            {
                return (message, taken);
            }
        }
    }

    /// <summary>Checks the versions, the cluster id, the process and the history. Returns null if the request was rejected.</summary>
    private static async ValueTask<(PeerContext Context, PeerRequestHead Head)?> AdmitAsync(HttpContext http, PeerTransport transport)
    {
        PeerIdentity self = transport.Identity;
        http.Response.Headers[PeerHeaders.ClusterId] = self.ClusterText;
        if (transport.Context is not { } context)
        {
            await PeerResponseWriter.ErrorAsync(http, StatusCodes.Status503ServiceUnavailable, "the member has not started yet");
            return null;
        }

        if (transport.IsStopped)
        {
            await PeerResponseWriter.ErrorAsync(http, StatusCodes.Status503ServiceUnavailable, "the member is stopping");
            return null;
        }

        PeerRequestHead head = PeerResponseWriter.Head(http.Request);
        http.Response.Headers[PeerHeaders.Process] = context.Http.Process;
        PeerRefusal? found = PeerAdmission.CheckCluster(self, head)
            ?? await PeerResponseWriter.RefuseSecondProcessAsync(http, transport, head)
            ?? PeerResponseWriter.CompareHistories(http, self);
        if (found is not { } refusal)
        {
            return (context, head);
        }

        if (refusal.Text == PeerAdmission.ClusterMismatch)
        {
            PeerLogMessages.ClusterMismatch(context.Log, self.Self.ToString(), self.ClusterText, head.From ?? "", head.ClusterId ?? "");
        }
        else if (refusal.Text == PeerAdmission.SecondProcess && transport.SecondProcessLine.IsDue())
        {
            PeerLogMessages.SecondProcess(
                context.Log, self.Self.ToString(), head.From ?? "", http.Connection.RemoteIpAddress?.ToString() ?? "", head.Urls ?? "");
        }
        else if (refusal.Text == PeerAdmission.IncompatibleVersion)
        {
            PeerLogMessages.VersionMismatch(context.Log, self.Self.ToString(), self.Version.Server, head.From ?? "", head.ServerVersion ?? "");
        }

        await PeerResponseWriter.ErrorAsync(http, refusal.Status, refusal.Text);
        return null;
    }

    private static Task RefuseUnreadableAsync(HttpContext http, PeerContext context, string text, Exception e)
    {
        string address = http.Connection.RemoteIpAddress?.ToString() ?? "";
        PeerLogMessages.NotDecoded(context.Log, context.Identity.Self.ToString(), address, ConnectionErrorText.Of(e));
        context.Metrics.CountReceiveFailure(address);
        return http.RequestAborted.IsCancellationRequested
            ? Task.CompletedTask
            : PeerResponseWriter.ErrorAsync(http, StatusCodes.Status400BadRequest, text);
    }

    private static async Task ReadBodyAsync(HttpContext http, ReceiveBuffer buffer, int bytesMax, TimeSpan silence)
    {
        while (await ReadSomeAsync(http, buffer, silence) > 0)
        {
            if (buffer.Received.Length > bytesMax)
            {
                throw new PeerFormatException(PeerFormatException.TooLarge);
            }
        }
    }

    /// <summary>Reads available data. Aborts the connection if the client sends nothing for too long.</summary>
    internal static async ValueTask<int> ReadSomeAsync(HttpContext http, ReceiveBuffer buffer, TimeSpan silence)
    {
        ValueTask<int> reading = http.Request.Body.ReadAsync(buffer.Free(), http.RequestAborted);
        // Data that is already available needs no timeout.
        using CancellationTokenSource? limit = reading.IsCompleted ? null : new CancellationTokenSource(silence);
        // A pending read can only be cancelled by closing the connection.
        using CancellationTokenRegistration abort = limit?.Token.UnsafeRegister(static h => ((HttpContext)h!).Abort(), http) ?? default;
        int read = await reading;
        buffer.Advance(read);
        return read;
    }
}
