using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>
/// Implements --grpc-keepalive-min-time, which Kestrel lacks: a client that pings more often gets GOAWAY (ENHANCE_YOUR_CALM, "too_many_pings") and is
/// disconnected. By grpc-go's rule, the third early ping is one too many, but anything that the server sends in between resets the count, because
/// clients also ping to measure round trips. Since this scans all frame headers, it is only installed if the flag is set.
/// </summary>
/// <param name="interval">The minimum interval between pings.</param>
/// <param name="clock">The clock.</param>
internal sealed class PingLimit(TimeSpan interval, TimeProvider clock)
{
    /// <summary>Adds the limit to a connection.</summary>
    /// <param name="next">Serves the connection.</param>
    public ConnectionDelegate On(ConnectionDelegate next) => connection =>
    {
        var strikes = new PingStrikes(interval, clock);
        return new WrappedTransport(new Incoming(connection.Transport.Input, strikes), new Outgoing(connection.Transport.Output, strikes)).ServeAsync(next, connection);
    };

    /// <summary>The state shared by a connection's reader and writer.</summary>
    private sealed class PingStrikes(TimeSpan interval, TimeProvider clock)
    {
        // grpc-go's maxPingStrikes.
        private const int Forgiven = 2;

        private long _lastPing;
        private int _count;
        private volatile bool _hasSent;
        private volatile bool _isOut;

        public bool IsOut => _isOut;

        public void OnSent() => _hasSent = true;

        public void OnPing()
        {
            long now = clock.GetTimestamp();
            if (_hasSent)
            {
                _hasSent = false;
                _count = 0;
            }
            else if (_lastPing != 0 && clock.GetElapsedTime(_lastPing, now) < interval)
            {
                _count++;
            }

            _lastPing = now;
            _isOut |= _count > Forgiven;
        }
    }

    private sealed class Incoming(PipeReader inner, PingStrikes strikes) : PipeReader
    {
        private FrameHeaderScanner _heads = FrameHeaderScanner.OfClient;
        private ReadOnlySequence<byte> _read;
        private long _seen;
        private bool _ended;

        public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
            Look(strikes.IsOut ? default : await inner.ReadAsync(cancellationToken));

        public override bool TryRead(out ReadResult result)
        {
            if (strikes.IsOut)
            {
                result = Look(default);
                return true;
            }

            if (!inner.TryRead(out result))
                return false;

            result = Look(result);
            return true;
        }

        public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
        {
            if (_ended)
                return;

            _seen -= _read.Slice(0, consumed).Length;
            inner.AdvanceTo(consumed, examined);
        }

        public override void CancelPendingRead() => inner.CancelPendingRead();

        public override void Complete(Exception? exception = null) => inner.Complete(exception);

        private ReadResult Look(ReadResult result)
        {
            if (strikes.IsOut)
            {
                // What arrived so far is still answered, including this ping; the reason is sent with it.
                _ended = true;
                return new ReadResult(default, isCanceled: false, isCompleted: true);
            }

            _read = result.Buffer;
            foreach (ReadOnlyMemory<byte> part in _read.Slice(_seen))
            {
                ReadOnlySpan<byte> bytes = part.Span;
                while (_heads.Next(ref bytes, out FrameHeaderScanner.Frame frame))
                {
                    if (frame is { Type: FrameHeaderScanner.Ping, IsAck: false })
                        strikes.OnPing();
                }
            }

            _seen = _read.Length;
            return result;
        }
    }

    private sealed class Outgoing(PipeWriter inner, PingStrikes strikes) : PipeWriter
    {
        private static readonly byte[] TooManyPings =
        [
            0, 0, 22, 7, 0, 0, 0, 0, 0, // 22 bytes, GOAWAY, no flags, on the connection
            0x7F, 0xFF, 0xFF, 0xFF, 0, 0, 0, 11, // the last stream; ENHANCE_YOUR_CALM
            .. "too_many_pings"u8,
        ];

        private FrameHeaderScanner _heads = FrameHeaderScanner.OfServer;
        private Memory<byte> _buffer;
        private bool _isTold;

        public override bool CanGetUnflushedBytes => inner.CanGetUnflushedBytes;

        public override long UnflushedBytes => inner.UnflushedBytes;

        public override Memory<byte> GetMemory(int sizeHint = 0) => _buffer = inner.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

        public override void Advance(int bytes)
        {
            ReadOnlySpan<byte> written = _buffer.Span[..bytes];
            _buffer = _buffer[bytes..];
            while (_heads.Next(ref written, out FrameHeaderScanner.Frame frame))
            {
                if (frame.Type is FrameHeaderScanner.Data or FrameHeaderScanner.Headers)
                    strikes.OnSent();
            }

            inner.Advance(bytes);
        }

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
        {
            if (strikes.IsOut && !_isTold && _heads.IsBetweenFrames)
            {
                _isTold = true;
                inner.Write(TooManyPings);
            }

            return inner.FlushAsync(cancellationToken);
        }

        public override void CancelPendingFlush() => inner.CancelPendingFlush();

        public override void Complete(Exception? exception = null) => inner.Complete(exception);
    }
}
