using System.IO.Pipelines;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Primitives;

namespace Etcd.Server.Hosting.SocketThread;

/// <summary>
/// Lets the loop that writes the frames of an HTTP/2 connection run as a step of a <see cref="Trampoline"/>. The loop waits on a
/// channel, which takes no scheduler, but it resumes on the synchronization context in which it began to wait. Kestrel's own inline
/// setting would run it inside the locks of a stream, where it can deadlock with a window update.
/// </summary>
internal sealed class FrameWriterContext : SynchronizationContext
{
    private static readonly FrameWriterContext Instance = new();

    /// <summary>Wraps the output of an HTTP/2 connection. The loop gets the context when it first writes a response's data.</summary>
    public static PipeWriter Around(PipeWriter output) => new Output(output);

    /// <inheritdoc/>
    public override void Post(SendOrPostCallback d, object? state)
    {
        var posted = new Posted(d, state);
        if (!Trampoline.TryQueue(static posted => ((Posted)posted!).Execute(), posted))
            ThreadPool.UnsafeQueueUserWorkItem(posted, preferLocal: false);
    }

    private sealed class Posted(SendOrPostCallback callback, object? state) : IThreadPoolWorkItem
    {
        // The pool and the trampoline both reset the context afterwards.
        public void Execute()
        {
            SetSynchronizationContext(Instance);
            callback(state);
        }
    }

    private sealed class Output(PipeWriter inner) : PipeWriter
    {
        private FrameHeaderScanner _heads = FrameHeaderScanner.OfServer;
        private Memory<byte> _buffer;
        private bool _hasWaited;
        private bool _isSet;

        public override bool CanGetUnflushedBytes => inner.CanGetUnflushedBytes;

        public override long UnflushedBytes => inner.UnflushedBytes;

        public override Memory<byte> GetMemory(int sizeHint = 0) => _isSet ? inner.GetMemory(sizeHint) : _buffer = inner.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => _isSet ? inner.GetSpan(sizeHint) : GetMemory(sizeHint).Span;

        public override void Advance(int bytes)
        {
            if (!_isSet)
                Look(bytes);

            inner.Advance(bytes);
        }

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
        {
            ValueTask<FlushResult> flush = inner.FlushAsync(cancellationToken);
            _hasWaited = !flush.IsCompletedSuccessfully;
            return flush;
        }

        public override void CancelPendingFlush() => inner.CancelPendingFlush();

        public override void Complete(Exception? exception = null) => inner.Complete(exception);

        /// <summary>
        /// Only the loop writes DATA frames. But frames written during a pending flush are buffered, and arrive here on another thread.
        /// </summary>
        private void Look(int bytes)
        {
            ReadOnlySpan<byte> written = _buffer.Span[..bytes];
            _buffer = _buffer[bytes..];
            while (_heads.Next(ref written, out FrameHeaderScanner.Frame frame))
                _isSet |= frame.Type == FrameHeaderScanner.Data && !_hasWaited;

            if (_isSet)
            {
                _buffer = default;
                SetSynchronizationContext(Instance);
            }
        }
    }
}
