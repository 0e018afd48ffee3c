using System.IO.Pipelines;
using System.Net;
using System.Runtime.CompilerServices;
using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Etcd.Server.Admission.Calls;

/// <summary>
/// Ties a <see cref="Reservation"/> to a client connection, and detects when its socket accepts no more data. Kestrel then keeps the
/// buffers of calls that end on it, so the connection is charged for them, and can be evicted like any stalled holder. A connection
/// that has never made a call can be evicted too.
/// </summary>
internal sealed class ConnectionScope : PipeWriter, IDuplexPipe, IReservationHolder, IDisposable
{
    /// <summary>Connections allowed beyond the limit, for callers below their fair share. They use spare file descriptors.</summary>
    public const int HeadroomMax = 32;

    // An idle connection takes 32 KiB; TLS and buffers in use add to that.
    private const int ConnectionBytes = 40 * 1024;

    private readonly AdmissionControl _control;
    private readonly ConnectionContext _connection;
    private readonly PipeWriter _output;
    private Reservation _memory = null!;
    private int _isUnused = 1;

    private ConnectionScope(ConnectionContext connection, AdmissionControl control) =>
        (_control, _connection, Input, _output) = (control, connection, connection.Transport.Input, connection.Transport.Output);

    /// <inheritdoc/>
    public PipeReader Input { get; }

    /// <inheritdoc/>
    public PipeWriter Output => this;

    /// <inheritdoc/>
    public string Address => _connection.RemoteEndPoint?.ToString() ?? "";

    /// <inheritdoc/>
    public Caller? Caller { get => _memory?.Caller ?? field; private init; }

    /// <summary>
    /// The token of the last call and the caller that it resolved to. Nearly all calls on a connection use the same token.
    /// </summary>
    public KnownToken? LastCaller { get; private set; }

    public ExposedClients.Connection Exposure { get; } = new();

    /// <inheritdoc/>
    public override bool CanGetUnflushedBytes => _output.CanGetUnflushedBytes;

    /// <inheritdoc/>
    public override long UnflushedBytes => _output.UnflushedBytes;

    /// <summary>Creates the function that admits the connections of one server.</summary>
    /// <param name="control">The admission control.</param>
    /// <param name="filesMax">How many connections the limit of open files allows.</param>
    /// <returns>A function that returns null for a refused connection. Otherwise, dispose of its result when the socket is closed.</returns>
    public static Func<ConnectionContext, IDisposable?> Admitting(AdmissionControl control, int filesMax)
    {
        var slotPool = new SlotPool("connect", Math.Min(control.Budget.Connections, filesMax), SlotKind.Essential)
        {
            BytesEach = ConnectionBytes,
            Refusal = Refusal.Connections,
            Headroom = HeadroomMax,
        };
        return connection =>
        {
            var scope = new ConnectionScope(connection, control)
            {
                Caller = control.CallerOf(NameOf((connection.RemoteEndPoint as IPEndPoint)?.Address), isUser: false),
            };
            if (control.Open(slotPool, scope) is not { } memory)
                return null;

            // Otherwise a client that reads nothing would earn read credit for the megabytes in the kernel's send buffer.
            if (connection.Features.Get<IConnectionSocketFeature>() is { } transport)
                TcpOptions.LimitUnsent(transport.Socket, 2 * ResponseBody.ChunkBytes);

            scope._memory = memory;
            memory.AwaitRequest(0);
            control.CountUnused(+1);
            connection.Transport = scope;
            connection.Features.Set(scope);
            return scope;
        };
    }

    /// <summary>The name of a caller without a user. A Unix socket has no address.</summary>
    public static string NameOf(IPAddress? address) => (address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address)?.ToString() ?? "(socket)";

    /// <summary>Sets <see cref="LastCaller"/>. The connection is charged to the first user that is identified on it.</summary>
    public void Remember(string? token, Caller caller)
    {
        // A long token is not cached, because no reservation covers its memory.
        LastCaller = token?.Length > Reservation.SmallBytes ? null : new KnownToken(token, caller);
        if (caller.IsUser)
            _control.Assign(_memory, caller);
    }

    /// <summary>Charges the connection for the unsent bytes of an ended call, if it cannot send them now.</summary>
    public void ChargeUnsent(long bytes)
    {
        if (!_memory.AwaitsRead)
            return;

        _memory.Set(MemoryUse.Unsent, _memory[MemoryUse.Unsent] + bytes);

        // The flush may have completed meanwhile.
        if (!_memory.AwaitsRead)
            _memory.Release(MemoryUse.Unsent);
    }

    /// <summary>Records that the connection has made a call. From then on it may be idle without being evicted.</summary>
    public void MarkUsed()
    {
        if (_isUnused == 0 || Interlocked.Exchange(ref _isUnused, 0) == 0)
            return;

        _memory.RequestArrived();
        _control.CountUnused(-1);
    }

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        ValueTask<FlushResult> flush = _output.FlushAsync(cancellationToken);
        return flush.IsCompleted ? flush : AwaitAsync(flush);
    }

    /// <inheritdoc/>
    public void Evict() => _connection.Abort(new ConnectionAbortedException("evicted to free memory"));

    /// <inheritdoc/>
    public void Dispose()
    {
        MarkUsed();
        _memory.Dispose();
        _control.Exposed.Close(Exposure);
    }

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0) => _output.GetMemory(sizeHint);

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0) => _output.GetSpan(sizeHint);

    /// <inheritdoc/>
    public override void Advance(int bytes)
    {
        _output.Advance(bytes);
        _memory.Sent(bytes);
    }

    /// <inheritdoc/>
    public override void CancelPendingFlush() => _output.CancelPendingFlush();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => _output.Complete(exception);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<FlushResult> AwaitAsync(ValueTask<FlushResult> flush)
    {
        _memory.AwaitRead();
        _control.CountBlocked(+1);
        try
        {
            return await flush.ConfigureAwait(false);
        }
        finally
        {
            _memory.ClientRead();
            _control.CountBlocked(-1);
            _memory.Release(MemoryUse.Unsent);
        }
    }
}

/// <summary>A token (null for anonymous calls) and the caller that its calls are charged to.</summary>
internal sealed record KnownToken(string? Token, Caller Caller);
