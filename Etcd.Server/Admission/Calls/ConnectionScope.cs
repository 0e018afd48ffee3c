using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;

namespace Etcd.Server.Admission.Calls;

/// <summary>
/// Ties a <see cref="Reservation"/> to a client connection, and notices when its socket takes no more data. Kestrel then keeps the calls that
/// end on it, so the connection counts them, and is evicted like any stalled holder. So is one that has never made a call.
/// </summary>
internal sealed class ConnectionScope : PipeWriter, IDuplexPipe, IClient, IDisposable
{
    // Idle, it takes 32 KiB; TLS and buffers in use add to that.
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
    public override bool CanGetUnflushedBytes => _output.CanGetUnflushedBytes;

    /// <inheritdoc/>
    public override long UnflushedBytes => _output.UnflushedBytes;

    /// <summary>Admits the connections of one server.</summary>
    /// <returns>A function that gives null for a connection that is refused; otherwise dispose of its result when the socket is closed.</returns>
    public static Func<ConnectionContext, IDisposable?> Admitting(AdmissionControl control)
    {
        var slots = new Slots("connect", control.Budget.Connections, SlotKind.Essential) { BytesEach = ConnectionBytes, Refusal = Refusal.Connections };
        return connection =>
        {
            var scope = new ConnectionScope(connection, control);
            if (control.Open(slots, scope) is not { } memory)
                return null;

            scope._memory = memory;
            memory.AwaitRequest(0);
            control.CountUnused(+1);
            connection.Transport = scope;
            connection.Features.Set(scope);
            return scope;
        };
    }

    /// <summary>Counts what a call leaves behind, if the connection cannot send it now.</summary>
    public void Inherit(long bytes)
    {
        if (!_memory.AwaitsRead)
            return;

        _memory.Set(Use.Unsent, _memory[Use.Unsent] + bytes);

        // The flush may have completed meanwhile.
        if (!_memory.AwaitsRead)
            _memory.Release(Use.Unsent);
    }

    /// <summary>Notes that it has made a call. From then on it may be idle.</summary>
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
    }

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0) => _output.GetMemory(sizeHint);

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0) => _output.GetSpan(sizeHint);

    /// <inheritdoc/>
    public override void Advance(int bytes) => _output.Advance(bytes);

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
            _memory.Release(Use.Unsent);
        }
    }
}
