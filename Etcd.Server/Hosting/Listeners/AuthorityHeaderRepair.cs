using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Connections;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>
/// Accepts requests whose <c>:authority</c> is not a host. etcd ignores the field, but Kestrel resets such streams, and some clients send them: those
/// built on clientv3 3.5.0 send <c>#initially=[127.0.0.1:2379]</c>, those on a unix socket <c>localhost:m0</c>. Only the first request of a
/// connection is inspected if its authority is a host. HTTP/1.1 passes through unchanged.
/// </summary>
internal static class AuthorityHeaderRepair
{
    /// <summary>Wraps a connection's transport.</summary>
    /// <param name="next">Serves the connection.</param>
    public static ConnectionDelegate On(ConnectionDelegate next) => connection =>
        new WrappedTransport(new Incoming(connection.Transport.Input), connection.Transport.Output).ServeAsync(next, connection);

    private sealed class Incoming(PipeReader inner) : PipeReader
    {
        private const int PrefaceBytes = 24;
        private const int HeadBytes = 9;
        private const int FrameBytesMax = 16 * 1024;
        private const byte HasPadding = 8;
        private const byte HasPriority = 0x20;
        private const int PriorityBytes = 5;

        private ReadOnlySequence<byte> _read;

        // Both count from the first unconsumed byte: the start of the next frame, which may not have arrived yet, and how far the reader has
        // examined.
        private long _next;
        private long _examined;
        private bool _hasBegun;

        // The client sends the authority again whenever newer fields evict it from the HPACK table, so all further requests need the repair.
        private bool _namesNoHost;
        private bool _isDone;

        public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
            _isDone ? inner.ReadAsync(cancellationToken) : LookAsync(cancellationToken);

        public override bool TryRead(out ReadResult result)
        {
            if (!inner.TryRead(out result))
                return false;

            if (_isDone || Inspect(ref result))
                return true;

            inner.AdvanceTo(_read.Start);
            return false;
        }

        public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
        {
            if (!_isDone)
            {
                long taken = _read.Slice(0, consumed).Length;
                _next -= taken;
                _examined = _read.Slice(0, examined).Length - taken;
            }

            inner.AdvanceTo(consumed, examined);
        }

        public override void CancelPendingRead() => inner.CancelPendingRead();

        public override void Complete(Exception? exception = null) => inner.Complete(exception);

        private async ValueTask<ReadResult> LookAsync(CancellationToken cancellation)
        {
            ReadResult result = await inner.ReadAsync(cancellation);
            while (!Inspect(ref result))
            {
                inner.AdvanceTo(_read.Start);
                result = await inner.ReadAtLeastAsync((int)_read.Length + 1, cancellation);
            }

            return result;
        }

        /// <summary>Inspects the frames that start in the received data, and withholds an incomplete request header.</summary>
        /// <returns>False if nothing is left that the reader has not examined.</returns>
        private bool Inspect(ref ReadResult result)
        {
            _read = result.Buffer;
            while (!_isDone && _next < _read.Length && TryPass(_read.Slice(_next), out int length))
                _next += length;

            _isDone |= result.IsCompleted;
            if (_isDone || _next >= _read.Length)
                return true;

            result = new ReadResult(_read.Slice(0, _next), result.IsCanceled, isCompleted: false);
            return result.IsCanceled || _next > _examined;
        }

        /// <summary>Inspects the preface or one frame: its header, and the fields if it has any.</summary>
        /// <returns>False if more data is needed.</returns>
        private bool TryPass(in ReadOnlySequence<byte> frame, out int length)
        {
            if (!_hasBegun)
            {
                length = PrefaceBytes;
                WireProtocol? protocol = ProtocolDetector.Classify(frame);
                _hasBegun = protocol is not null;
                _isDone = _hasBegun && protocol != WireProtocol.Http2;
                return _hasBegun;
            }

            length = 0;
            if (frame.Length < HeadBytes)
                return false;

            Span<byte> head = stackalloc byte[HeadBytes];
            frame.Slice(0, HeadBytes).CopyTo(head);
            int content = (head[0] << 16) | (head[1] << 8) | head[2];
            length = HeadBytes + content;
            if (head[3] == FrameHeaderScanner.Headers && content <= FrameBytesMax)
            {
                if (frame.Length < length)
                    return false;

                _namesNoHost |= Repair(frame.Slice(HeadBytes, content), head[4]);
                _isDone = !_namesNoHost;
            }

            return true;
        }

        private static bool Repair(ReadOnlySequence<byte> content, byte flags)
        {
            int before = ((flags & HasPadding) != 0 ? 1 : 0) + ((flags & HasPriority) != 0 ? PriorityBytes : 0);
            if (content.Length < before)
                return false;

            ReadOnlySequence<byte> fields = content.Slice(before);
            byte[] copy = fields.ToArray();
            if (!AuthorityField.Repair(copy))
                return false;

            // The buffer belongs to this reader until it is consumed.
            int at = 0;
            foreach (ReadOnlyMemory<byte> part in fields)
            {
                copy.AsSpan(at, part.Length).CopyTo(MemoryMarshal.AsMemory(part).Span);
                at += part.Length;
            }

            return true;
        }
    }
}
