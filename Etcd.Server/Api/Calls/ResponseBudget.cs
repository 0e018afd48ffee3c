using System.IO.Pipelines;
using Etcd.Protocol.Errors;
using Etcd.Server.Apply;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// Limits the memory of responses until their clients have read them. Many clients may request megabytes and read slowly. The less memory is
/// left, the shorter a response may be to be built in memory; longer ones are read from the store while they are sent. Responses that cannot be
/// streamed are refused if there is no memory left. Small responses are counted apart. Thread-safe.
/// </summary>
/// <param name="bytesMax">The limit. A single response may exceed it if there is no other.</param>
internal sealed class ResponseBudget(long bytesMax) : IResponseBudget
{
    /// <summary>Responses up to this size are always built in memory, and long ones cannot crowd them out.</summary>
    public const int SmallBytes = 64 * 1024;

    // One response may take a quarter of what is left, so that the next ones fit too.
    private const int Share = 4;

    private long _taken;

    private ResponseBudget Small => field ??= new(bytesMax);

    private long PiecesBytesMax => bytesMax * (MemoryLoad.IsScarce ? 1 : 2);

    /// <summary>Bytes reserved now.</summary>
    public long Taken => Volatile.Read(ref _taken);

    /// <summary>Size limit for building the next response in memory.</summary>
    public long NextBytesMax => MemoryLoad.IsScarce ? SmallBytes : Math.Clamp((bytesMax - Taken) / Share, SmallBytes, PinnedRecords.PieceBytes);

    /// <summary>Reserves memory for a response built in memory, until the client has read it.</summary>
    /// <exception cref="EtcdErrorException">Not enough memory: too many requests.</exception>
    public void Take(long bytes, HttpContext http)
    {
        if (bytes > SmallBytes)
        {
            Take(bytes, http, bytesMax);
            http.Features.Set(this);
        }
        else if (bytes > MemoryBudget.UncountedMessageBytes)
        {
            Small.Take(bytes, http, bytesMax);
            http.Features.Set(this);
        }
    }

    /// <summary>
    /// Completes when the client has read all but the end of a response built in memory, or has disconnected. gRPC only passes the response to the
    /// connection and ends the call.
    /// </summary>
    /// <param name="http">The call, already over for gRPC.</param>
    /// <param name="stopping">Stops the wait when the member stops.</param>
    public Task WhenTakenAsync(HttpContext http, CancellationToken stopping) =>
        Taken + Small.Taken > 0 && http.Features.Get<ResponseBudget>() is not null && http.Response.HasStarted
            ? FlushAsync(http.Response.BodyWriter, stopping)
            : Task.CompletedTask;

    /// <summary>As <see cref="Take(long, HttpContext)"/>, for a response that cannot be refused once built, and then exists several times.</summary>
    /// <exception cref="EtcdErrorException">Not enough memory: too many requests; or it never fits: request is too large.</exception>
    public void TakeAhead(long bytes, HttpContext http)
    {
        if (bytes > Math.Min(Share * bytesMax / 2, ResponseBuffer.LongestBytes))
            throw EtcdErrors.RequestTooLarge.ToException();

        Take(2 * bytes, http);
    }

    /// <summary>As <see cref="Take(long, HttpContext)"/>, for a response sent in pieces: more of these fit, as each needs little.</summary>
    /// <param name="bytes">Memory for its buffers and its smallest possible piece.</param>
    /// <param name="http">The call.</param>
    /// <exception cref="EtcdErrorException">Not enough memory: too many requests.</exception>
    public void TakeForPieces(long bytes, HttpContext http) => Take(bytes, http, PiecesBytesMax);

    /// <inheritdoc/>
    public void Grow(long held, long more)
    {
        if (Interlocked.Add(ref _taken, more) - more - held > (MemoryLoad.IsScarce ? bytesMax / Share : bytesMax))
        {
            Add(-more);
            throw EtcdErrors.TooManyRequests.ToException();
        }
    }

    /// <inheritdoc/>
    public void GiveBack(long held) => Add(-held);

    /// <summary>Reserves or releases memory without a check.</summary>
    /// <param name="bytes">The amount; negative to release.</param>
    public void Add(long bytes) => Interlocked.Add(ref _taken, bytes);

    private static async Task FlushAsync(PipeWriter body, CancellationToken stopping)
    {
        try
        {
            await body.FlushAsync(CancellationToken.None).AsTask().MayFailLate().WaitAsync(stopping);
        }
        catch (Exception e) when (e is OperationCanceledException or InvalidOperationException or IOException)
        {
            // The member stops, the deadline has ended the response, or the client is gone.
        }
    }

    private void Take(long bytes, HttpContext http, long limit)
    {
        if (Interlocked.Add(ref _taken, bytes) - bytes > limit)
        {
            Add(-bytes);
            throw EtcdErrors.TooManyRequests.ToException();
        }

        http.Response.OnCompleted(() =>
        {
            Add(-bytes);
            return Task.CompletedTask;
        });
    }
}
