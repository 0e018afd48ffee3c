using System.Globalization;
using System.Runtime.CompilerServices;
using Etcd.Protocol.Errors;
using Etcd.Server.Peers.Codec;
using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Peers.Http;

/// <summary>
/// Receives a prepared state for a live restore from the member that prepares it. Responds when the state is durable and loaded. A
/// refusal has an HTTP status for its kind (<see cref="StatusOf"/>), and the cause as text.
/// </summary>
/// <param name="transport">Identifies the members.</param>
/// <param name="services">Stores the state.</param>
internal sealed class PreparedStateEndpoint(PeerTransport transport, IPeerServices services)
{
    // A read returns only a few kilobytes, and each disk write has a fixed cost. Larger arrays would not be collected soon.
    private const int ChunkBytes = 32 * 1024;

    /// <summary>The status of a refusal.</summary>
    public static int StatusOf(RestoreRefusal why) => why switch
    {
        RestoreRefusal.Damaged => StatusCodes.Status422UnprocessableEntity,
        RestoreRefusal.NoSpace => StatusCodes.Status507InsufficientStorage,
        _ => StatusCodes.Status409Conflict,
    };

    /// <summary>Serves one request.</summary>
    public async Task ServeAsync(HttpContext http)
    {
        if (StateEndpoint.RefuseNonMember(transport, http) is { } refusal)
        {
            await PeerResponseWriter.ErrorAsync(http, refusal.Status, refusal.Text);
            return;
        }

        if (NameIn(http.Request) is not { } name)
        {
            await PeerResponseWriter.ErrorAsync(
                http, StatusCodes.Status400BadRequest, $"the request has no {PeerHeaders.PreparedId} or {PeerHeaders.PreparedHash}");
            return;
        }

        try
        {
            await services.HoldStateAsync(
                name, http.Request.ContentLength ?? 0, ReadAsync(http, transport.Context!.Options.SnapshotStall), http.RequestAborted);
            http.Response.StatusCode = StatusCodes.Status204NoContent;
        }
        catch (RestoreException e)
        {
            await PeerResponseWriter.ErrorAsync(http, StatusOf(e.Why), e.Message);
        }
        catch (EtcdErrorException e)
        {
            await PeerResponseWriter.ErrorAsync(http, StatusCodes.Status503ServiceUnavailable, e.Error.Text);
        }
        catch (OperationCanceledException)
        {
            // The other member has given up.
            http.Abort();
        }
    }

    private static PreparedStateName? NameIn(HttpRequest request) =>
        ulong.TryParse(request.Headers[PeerHeaders.PreparedId], NumberStyles.None, CultureInfo.InvariantCulture, out ulong id)
        && request.Headers[PeerHeaders.PreparedHash] is [{ Length: > 0 } hash]
            ? new PreparedStateName(new LogIndex(id), hash)
            : null;

    private static async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadAsync(
        HttpContext http, TimeSpan silence, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        using var buffer = new ReceiveBuffer();
        bool hasEnded = false;
        while (!hasEnded)
        {
            cancellation.ThrowIfCancellationRequested();
            hasEnded = await PeerEndpoints.ReadSomeAsync(http, buffer, silence) == 0;
            if (buffer.Received.Length < ChunkBytes && (!hasEnded || buffer.Received.IsEmpty))
                continue;

            yield return buffer.Received.ToArray();
            buffer.Take(buffer.Received.Length);
        }
    }
}
