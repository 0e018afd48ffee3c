using System.Globalization;
using System.Security.Cryptography;
using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Peers.Http;

/// <summary>
/// Sends this member's whole state to a member that has lost its own: etcd's database format and its SHA-256, with the index and term in the headers.
/// Only serves members of the cluster, and one at a time, because an export reads everything and pins files; others are told to retry. If it fails,
/// the connection is cut without the end of the chunked body.
/// </summary>
/// <param name="transport">Identifies the members.</param>
/// <param name="services">Provides the state.</param>
internal sealed class StateEndpoint(PeerTransport transport, IPeerServices services)
{
    private static readonly byte[] Waits = [PeerState.KeepAliveMarker];
    private static readonly byte[] Begins = [PeerState.DataMarker];

    private int _isBusy;

    /// <summary>Serves one request.</summary>
    public async Task ServeAsync(HttpContext http)
    {
        if (RefuseNonMember(transport, http) is { } refusal)
        {
            await PeerResponseWriter.ErrorAsync(http, refusal.Status, refusal.Text);
            return;
        }

        if (Interlocked.CompareExchange(ref _isBusy, 1, 0) != 0)
        {
            await PeerResponseWriter.ErrorAsync(http, StatusCodes.Status429TooManyRequests, PeerBusyException.Text);
            return;
        }

        try
        {
            await ServeOneAsync(http);
        }
        finally
        {
            Volatile.Write(ref _isBusy, 0);
        }
    }

    private async Task ServeOneAsync(HttpContext http)
    {
        PeerStateSource state;
        try
        {
            state = await services.StateAsync(http.RequestAborted);
        }
        catch (EtcdErrorException e)
        {
            await PeerResponseWriter.ErrorAsync(http, StatusCodes.Status503ServiceUnavailable, e.Error.Text);
            return;
        }
        catch (StoreException)
        {
            await PeerResponseWriter.ErrorAsync(http, StatusCodes.Status503ServiceUnavailable, EtcdErrors.Corrupt.Text);
            return;
        }

        using (state)
        {
            try
            {
                await SendAsync(http, state, transport.Context!);
            }
            catch (Exception e) when (e is StoreException or TimeoutException)
            {
                http.Abort();
            }
        }
    }

    /// <summary>Refuses a request that does not come from a member of the cluster; null for one that does.</summary>
    internal static PeerRefusal? RefuseNonMember(PeerTransport transport, HttpContext http)
    {
        PeerRequestHead head = PeerResponseWriter.Head(http.Request);
        if ((PeerAdmission.CheckCluster(transport.Identity, head) ?? PeerResponseWriter.CompareHistories(http, transport.Identity)) is { } refusal)
            return refusal;

        bool isMember = transport.Context is { } context && PeerIdentity.TryParseId(head.From, out MemberId from) && context.Directory.IsMember(from);
        return isMember ? null : new PeerRefusal(StatusCodes.Status403Forbidden, PeerAdmission.SenderNotFound);
    }

    private static async Task SendAsync(HttpContext http, PeerStateSource state, PeerContext context)
    {
        http.Response.ContentType = "application/octet-stream";
        http.Response.Headers[PeerHeaders.StateIndex] = state.Index.Value.ToString(CultureInfo.InvariantCulture);
        http.Response.Headers[PeerHeaders.StateTerm] = state.Term.Value.ToString(CultureInfo.InvariantCulture);
        http.Response.Headers[PeerHeaders.StateBytes] = state.Bytes.ToString(CultureInfo.InvariantCulture);
        // The receiver pauses its log at the index, so it must know the index before it reads the body.
        await http.Response.StartAsync(http.RequestAborted);
        await http.Response.Body.FlushAsync(http.RequestAborted);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        using IEnumerator<ReadOnlyMemory<byte>> pieces = state.Chunks.GetEnumerator();
        bool any = await FirstAsync(http, pieces, context);
        await WriteAsync(http, Begins, context);
        for (; any; any = pieces.MoveNext())
        {
            hash.AppendData(pieces.Current.Span);
            await WriteAsync(http, pieces.Current, context);
        }

        await WriteAsync(http, hash.GetHashAndReset(), context);
    }

    /// <summary>
    /// Gets the first chunk, which requires a scan of all records. The scan runs on another thread, while this sends keep-alive bytes to
    /// the receiver.
    /// </summary>
    private static async Task<bool> FirstAsync(HttpContext http, IEnumerator<ReadOnlyMemory<byte>> pieces, PeerContext context)
    {
        Task<bool> first = Task.Run(pieces.MoveNext, CancellationToken.None);
        try
        {
            TimeSpan pause = context.Options.StreamTimeout / 3;
            while (await Task.WhenAny(first, Task.Delay(pause, context.Clock, http.RequestAborted)) != first)
                await WriteAsync(http, Waits, context);
        }
        finally
        {
            // Wait for the scan to end before releasing what it reads.
            await ((Task)first).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return await first;
    }

    private static Task WriteAsync(HttpContext http, ReadOnlyMemory<byte> bytes, PeerContext context) =>
        http.Response.Body.WriteAsync(bytes, http.RequestAborted).AsTask().MayFailLate()
            .WaitAsync(context.Options.SnapshotStall, context.Clock, http.RequestAborted);
}
