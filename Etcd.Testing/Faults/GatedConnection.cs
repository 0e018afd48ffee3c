using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Etcd.Server.Hosting.Listeners;
using Microsoft.AspNetCore.Connections;

namespace Etcd.Testing.Faults;

/// <summary>
/// Holds back a connection's data in both directions while any of its gates is closed. As with TCP, the data arrives late, unless the
/// connection is closed first.
/// </summary>
internal sealed class GatedConnection(ConnectionContext connection, Gate[] gates)
{
    private readonly CancellationToken _closed = connection.ConnectionClosed;

    private Gate? ClosedGate => Array.Find(gates, static gate => gate.IsClosed);

    public Task ServeAsync(ConnectionDelegate next)
    {
        IDuplexPipe socket = connection.Transport;
        return new WrappedTransport(new Reader(this, socket.Input), new Writer(this, socket.Output)).ServeAsync(next, connection);
    }

    /// <summary>Waits until all gates are open. If the wait ends otherwise, aborts the connection and returns false.</summary>
    private async ValueTask<bool> PassAsync(CancellationToken cancellation)
    {
        while (ClosedGate is { } gate)
        {
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(_closed, cancellation);
            await gate.Opened.WaitAsync(ended.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
            if (ended.IsCancellationRequested)
            {
                Abort();
                return false;
            }
        }

        return true;
    }

    private void Abort() => connection.Abort();

    private sealed class Reader(GatedConnection owner, PipeReader inner) : PipeReader
    {
        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
        {
            ReadResult result = await inner.ReadAsync(cancellationToken).ConfigureAwait(false);
            if (await owner.PassAsync(cancellationToken).ConfigureAwait(false))
                return result;

            inner.AdvanceTo(result.Buffer.End);
            throw new ConnectionAbortedException();
        }

        public override bool TryRead(out ReadResult result)
        {
            result = default;
            return owner.ClosedGate is null && inner.TryRead(out result);
        }

        public override void AdvanceTo(SequencePosition consumed) => inner.AdvanceTo(consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => inner.AdvanceTo(consumed, examined);

        public override void CancelPendingRead() => inner.CancelPendingRead();

        public override void Complete(Exception? exception = null) => inner.Complete(exception);
    }

    private sealed class Writer(GatedConnection owner, PipeWriter inner) : PipeWriter
    {
        public override async ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) =>
            await owner.PassAsync(cancellationToken).ConfigureAwait(false)
                ? await inner.FlushAsync(cancellationToken).ConfigureAwait(false)
                : new FlushResult(isCanceled: false, isCompleted: true);

        public override void Complete(Exception? exception = null)
        {
            // Completion would flush the data that is held back.
            if (owner.ClosedGate is not null)
                owner.Abort();
            inner.Complete(exception);
        }

        public override void Advance(int bytes) => inner.Advance(bytes);

        public override Memory<byte> GetMemory(int sizeHint = 0) => inner.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => inner.GetSpan(sizeHint);

        public override void CancelPendingFlush() => inner.CancelPendingFlush();
    }
}
