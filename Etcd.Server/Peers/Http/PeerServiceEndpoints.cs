using System.Globalization;
using System.Text;
using System.Text.Json;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Leasepb;
using Etcd.Server.Peers.Codec;
using Etcd.Server.Primitives;
using Google.Protobuf;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Member = Etcd.Server.Membership.Member;

namespace Etcd.Server.Peers.Http;

/// <summary>Endpoints of the peer port for everything except raft messages: members, versions, leases and hashes.</summary>
internal static class PeerServiceEndpoints
{
    private const string Protobuf = "application/protobuf";

    private const string LeaseTimeout = "waiting for node to catch up its applied index has timed out";
    private const string LeaseNotFound = "lease not found";

    private static readonly TimeSpan BodySilence = TimeSpan.FromMilliseconds(Limits.PeerStreamTimeoutMilliseconds);

    /// <summary>Maps the endpoints.</summary>
    public static void MapPeerServices(this IEndpointRouteBuilder app, PeerTransport transport, IPeerServices services)
    {
        app.Map(PeerPaths.Members, PeerResponseWriter.Only(HttpMethods.Get, http => Members(http, transport, services)));
        app.Map(PeerPaths.Promote + "{**id}", PeerResponseWriter.Only(HttpMethods.Post, http => Promote(http, transport, services)));
        app.Map(PeerPaths.ReplacementPromote + "{**id}", PeerResponseWriter.Only(HttpMethods.Post, http => Promote(http, transport, services)));
        app.Map(PeerPaths.FirstStart, http => FirstStartEndpoints.AnswerAsync(http, services.AnswerFirstStart));
        app.Map(PeerPaths.Replacement, http => FirstStartEndpoints.ReplaceAsync(http, transport.Identity, services));
        app.Map(PeerPaths.HashKv, PeerResponseWriter.Only(HttpMethods.Get, http => HashKv(http, transport, services)));
        app.Map(PeerPaths.Leases, LeaseEndpoint(isInternal: false));
        app.Map(PeerPaths.LeaseBatch, LeaseEndpoint(isInternal: false, isBatch: true));
        app.Map(PeerPaths.LeasesInternal, LeaseEndpoint(isInternal: true));
        app.Map(PeerPaths.Version, PeerResponseWriter.Only(HttpMethods.Get, http => Version(http, transport, services)));
        app.Map(PeerPaths.State, PeerResponseWriter.Only(HttpMethods.Get, new StateEndpoint(transport, services).ServeAsync));
        app.Map(PeerPaths.PreparedState, PeerResponseWriter.Only(HttpMethods.Post, new PreparedStateEndpoint(transport, services).ServeAsync));
        app.Map(PeerPaths.DowngradeEnabled, PeerResponseWriter.Only(HttpMethods.Get, http => DowngradeEnabled(http, transport, services)));

        RequestDelegate LeaseEndpoint(bool isInternal, bool isBatch = false) =>
            PeerResponseWriter.Only(HttpMethods.Post, http => Lease(http, services, isInternal, isBatch), naming: false);
    }

    private static Task Members(HttpContext http, PeerTransport transport, IPeerServices services)
    {
        http.Response.Headers[PeerHeaders.ClusterId] = transport.Identity.ClusterText;
        return PeerResponseWriter.BytesAsync(http, "application/json", PeerJson.Members(services.Members));
    }

    private static Task Version(HttpContext http, PeerTransport transport, IPeerServices services)
    {
        ClaimedVersion version = transport.Identity.Version;
        // etcd 3.5 omits the storage version; later versions derive it from the agreed cluster version.
        string? storage = version.Storage is null ? null : EtcdVersion.StorageOf(services.ClusterVersion) ?? "unknown";
        return PeerResponseWriter.BytesAsync(
            http, "application/json", PeerJson.Versions(version.Server, services.ClusterVersion ?? "not_decided", storage));
    }

    private static async Task Promote(HttpContext http, PeerTransport transport, IPeerServices services)
    {
        http.Response.Headers[PeerHeaders.ClusterId] = transport.Identity.ClusterText;
        string path = http.Request.Path.Value ?? "";
        bool isReplacement = path.StartsWith(PeerPaths.ReplacementPromote, StringComparison.Ordinal);
        string text = path[(isReplacement ? PeerPaths.ReplacementPromote : PeerPaths.Promote).Length..];
        if (!ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong id))
        {
            await PeerResponseWriter.ErrorAsync(http, StatusCodes.Status404NotFound, $"member {text} not found in cluster");
            return;
        }

        string? token = http.Request.Headers.Authorization.FirstOrDefault();
        IReadOnlyList<Member> members;
        try
        {
            members = isReplacement
                ? await services.PromoteReplacementAsync(new MemberId(id), http.RequestAborted)
                : await services.PromoteAsync(new MemberId(id), token, http.RequestAborted);
        }
        catch (EtcdErrorException e)
        {
            if (transport.Context is { } context)
                PeerLogMessages.PromoteFailed(context.Log, new MemberId(id).ToString(), e.Error.Text);

            await RefusePromotionAsync(http, e.Error);
            return;
        }

        await PeerResponseWriter.BytesAsync(http, "application/json", PeerJson.Members(members));
    }

    private static Task RefusePromotionAsync(HttpContext http, EtcdError error)
    {
        if (error == EtcdErrors.MemberNotFound)
            return PeerResponseWriter.ErrorAsync(http, StatusCodes.Status404NotFound, "membership: ID not found");

        if (error == EtcdErrors.MemberNotLearner)
            return PeerResponseWriter.ErrorAsync(http, StatusCodes.Status412PreconditionFailed, "membership: can only promote a learner member");

        return error == EtcdErrors.LearnerNotReady
            ? PeerResponseWriter.ErrorAsync(http, StatusCodes.Status412PreconditionFailed, error.Text)
            : PeerResponseWriter.JsonErrorAsync(http, StatusCodes.Status500InternalServerError, "Internal Server Error");
    }

    private static async Task HashKv(HttpContext http, PeerTransport transport, IPeerServices services)
    {
        string? theirs = PeerResponseWriter.Head(http.Request).ClusterId;
        if (!string.IsNullOrEmpty(theirs) && theirs != transport.Identity.ClusterText)
        {
            await PeerResponseWriter.ErrorAsync(http, StatusCodes.Status412PreconditionFailed, PeerAdmission.ClusterMismatch);
            return;
        }

        long revision;
        string failure = "error reading body";
        try
        {
            byte[] body = await ReadBodyAsync(http);
            failure = "error unmarshalling request";
            revision = PeerJson.ReadHashRequest(body);
        }
        catch (Exception e) when (e is IOException or JsonException)
        {
            await PeerResponseWriter.ErrorAsync(http, StatusCodes.Status400BadRequest, failure);
            return;
        }

        try
        {
            PeerHash hash = await services.HashKvAsync(revision, http.RequestAborted);
            http.Response.Headers[PeerHeaders.ClusterId] = transport.Identity.ClusterText;
            await PeerResponseWriter.BytesAsync(http, "application/json", PeerJson.Hash(hash));
        }
        catch (EtcdErrorException e)
        {
            if (transport.Context is { } context)
                PeerLogMessages.HashFailed(context.Log, revision, e.Error.Text);

            // Between members, the text lacks the prefix that clients see.
            await PeerResponseWriter.ErrorAsync(
                http, StatusCodes.Status400BadRequest, e.Error.Text.Replace("etcdserver: ", "", StringComparison.Ordinal));
        }
    }

    private static async Task Lease(HttpContext http, IPeerServices services, bool isInternal, bool isBatch)
    {
        byte[] body;
        try
        {
            body = await ReadBodyAsync(http);
        }
        catch (IOException e)
        {
            Task refused = e is BodyTooLargeException
                ? PeerResponseWriter.ErrorAsync(http, StatusCodes.Status413PayloadTooLarge, "request body too large")
                : PeerResponseWriter.ErrorAsync(http, StatusCodes.Status400BadRequest, "error reading body");
            await refused;
            return;
        }

        try
        {
            if (isBatch)
            {
                byte[] ttls = await LeaseRenewalBatcher.AnswerAsync(body, services, http.RequestAborted);
                await PeerResponseWriter.BytesAsync(http, "application/octet-stream", ttls);
                return;
            }

            await (isInternal
                ? TimeToLiveAsync(http, LeaseInternalRequest.Parser.ParseFrom(body), services)
                : PeerResponseWriter.BytesAsync(
                    http, Protobuf, await RenewAsync(LeaseKeepAliveRequest.Parser.ParseFrom(body), services, http.RequestAborted)));
        }
        catch (InvalidProtocolBufferException)
        {
            await PeerResponseWriter.ErrorAsync(http, StatusCodes.Status400BadRequest, "error unmarshalling request");
        }
        catch (EtcdErrorException e)
        {
            await RefuseLeaseAsync(http, e.Error, isInternal);
        }
    }

    private static async Task<byte[]> RenewAsync(LeaseKeepAliveRequest request, IPeerServices services, CancellationToken cancellation)
    {
        long[] ttls = new long[1];
        await services.RenewAsync([new LeaseId(request.ID)], ttls, cancellation);
        return ttls[0] == RenewalResult.Gone
            ? throw EtcdErrors.LeaseNotFound.ToException()
            : new LeaseKeepAliveResponse { ID = request.ID, TTL = ttls[0] }.ToByteArray();
    }

    private static async Task TimeToLiveAsync(HttpContext http, LeaseInternalRequest request, IPeerServices services)
    {
        // Go's server panics if the inner request is missing. Treat it as an unknown lease.
        LeaseTimeToLiveRequest question = request.LeaseTimeToLiveRequest ?? new LeaseTimeToLiveRequest();
        using IDisposable? memory = question.Keys ? services.ReserveKeysOf(new LeaseId(question.ID)) : null;
        PeerLease lease = await services.LeaseTimeToLiveAsync(new LeaseId(question.ID), question.Keys, http.RequestAborted);
        var answer = new LeaseTimeToLiveResponse
        {
            Header = new ResponseHeader(),
            ID = question.ID,
            TTL = lease.RemainingSeconds,
            GrantedTTL = lease.GrantedSeconds,
        };
        answer.Keys.AddRange(lease.Keys.Select(UnsafeByteOperations.UnsafeWrap));
        await PeerResponseWriter.BytesAsync(http, Protobuf, new LeaseInternalResponse { LeaseTimeToLiveResponse = answer }.ToByteArray());
    }

    private static Task RefuseLeaseAsync(HttpContext http, EtcdError error, bool isInternal)
    {
        if (error == EtcdErrors.LeaseNotFound)
            return PeerResponseWriter.ErrorAsync(http, StatusCodes.Status404NotFound, LeaseNotFound);

        if (error == EtcdErrors.Timeout)
            return PeerResponseWriter.ErrorAsync(http, StatusCodes.Status408RequestTimeout, LeaseTimeout);

        int status = isInternal ? StatusCodes.Status500InternalServerError : StatusCodes.Status400BadRequest;
        return PeerResponseWriter.ErrorAsync(http, status, error.Text);
    }

    private static async Task DowngradeEnabled(HttpContext http, PeerTransport transport, IPeerServices services)
    {
        http.Response.Headers[PeerHeaders.ClusterId] = transport.Identity.ClusterText;
        bool enabled;
        try
        {
            enabled = await services.IsDowngradeEnabledAsync(http.RequestAborted);
        }
        catch (EtcdErrorException e)
        {
            await PeerResponseWriter.ErrorAsync(
                http, StatusCodes.Status500InternalServerError, "failed linearized read: " + e.Error.Text);
            return;
        }

        await PeerResponseWriter.BytesAsync(http, "text/plain", Encoding.ASCII.GetBytes(enabled ? "true" : "false"));
    }

    internal static async Task<byte[]> ReadBodyAsync(HttpContext http)
    {
        using var buffer = new ReceiveBuffer();
        while (await PeerEndpoints.ReadSomeAsync(http, buffer, BodySilence) > 0)
        {
            if (buffer.Received.Length > Limits.PeerLeaseRequestBytesMax)
                throw new BodyTooLargeException();
        }

        return buffer.Received.ToArray();
    }

    private sealed class BodyTooLargeException() : IOException("request body too large");
}
