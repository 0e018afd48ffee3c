using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// Counts long requests against <see cref="RequestBudget"/> as they arrive: a client may send most of one and then stop. It may also never end the
/// body, for which gRPC waits, so a call keeps its memory until it has ended. Several short requests in one read do not count as long.
/// </summary>
/// <param name="budget">The memory limit.</param>
/// <param name="isCall">Whether the body holds gRPC messages rather than JSON, whose parser calls <see cref="TryReserve"/>.</param>
internal sealed class RequestBody(RequestBudget budget, bool isCall) : PipeReader, IRequestBodyPipeFeature
{
    private const int HeadBytes = 5;

    private HttpContext _http = null!;
    private PipeReader _body = null!;
    private long _held;
    private bool _givesBack;

    /// <inheritdoc/>
    public PipeReader Reader => this;

    /// <summary>Counts the body of a gRPC call. Kestrel reuses a stream's objects for later calls, and so does this: no allocations.</summary>
    /// <param name="http">The call. Calls from the gateway are skipped: their requests are counted as JSON.</param>
    /// <param name="budget">The memory limit.</param>
    public static void Count(HttpContext http, RequestBudget budget)
    {
        if (http.Features.Get<IPersistentStateFeature>()?.State is not { } state)
            return;

        if (!state.TryGetValue(typeof(RequestBody), out object? kept))
            state[typeof(RequestBody)] = kept = new RequestBody(budget, isCall: true);

        http.Features.Set<IRequestBodyPipeFeature>(((RequestBody)kept!).Of(http, http.Request.BodyReader));
    }

    /// <summary>Starts counting a new request.</summary>
    public RequestBody Of(HttpContext http, PipeReader body)
    {
        (_http, _body, _givesBack) = (http, body, false);
        return this;
    }

    /// <summary>Reserves memory for what has arrived of one request. A call holds as much as its longest request until it ends.</summary>
    public bool TryReserve(long bytes)
    {
        if (bytes <= RequestBudget.ShortBytes || bytes <= _held)
            return true;

        if (!budget.TryGrow(_held, bytes))
            return false;

        _held = bytes;
        if (!_givesBack)
        {
            _givesBack = true;
            _http.Response.OnCompleted(() =>
            {
                GiveBack();
                return Task.CompletedTask;
            });
        }

        return true;
    }

    /// <inheritdoc/>
    /// <exception cref="EtcdErrorException">Not enough memory for the data received: too many requests.</exception>
    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        ValueTask<ReadResult> read = _body.ReadAsync(cancellationToken);
        return read.IsCompletedSuccessfully ? new(Counted(read.Result)) : AwaitAsync(read);
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result) => _body.TryRead(out result);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed) => _body.AdvanceTo(consumed);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => _body.AdvanceTo(consumed, examined);

    /// <inheritdoc/>
    public override void CancelPendingRead() => _body.CancelPendingRead();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => _body.Complete(exception);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ReadResult> AwaitAsync(ValueTask<ReadResult> read)
    {
        bool isShort = false;
        try
        {
            ReadResult result = Counted(await read);
            // The end of the body may come by itself, after a long request.
            isShort = _held == 0;
            return result;
        }
        finally
        {
            // The thread that has received the bytes, or the reset of the stream, continues here.
            if (Trampoline.IsRunning && !(isShort && ShortCalls.Has(_http.Request)))
                await Trampoline.LeaveAsync();
        }
    }

    private ReadResult Counted(in ReadResult read)
    {
        if (isCall && read.Buffer.Length > RequestBudget.ShortBytes)
            Grow(read);

        return read;
    }

    private void Grow(in ReadResult read)
    {
        if (!TryReserve(Math.Min(read.Buffer.Length, HeadBytes + LengthOf(read.Buffer))))
        {
            // Leave the data in place: RefusedMessage reads the prefix again.
            _body.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            throw EtcdErrors.TooManyRequests.ToException();
        }
    }

    private void GiveBack()
    {
        budget.GiveBack(_held);
        _held = 0;
    }

    private static long LengthOf(in ReadOnlySequence<byte> message)
    {
        Span<byte> head = stackalloc byte[HeadBytes];
        message.Slice(0, HeadBytes).CopyTo(head);
        return BinaryPrimitives.ReadUInt32BigEndian(head[1..]);
    }
}
