namespace Etcd.Server.Archive;

/// <summary>A connection that reports whenever bytes have moved in either direction.</summary>
/// <param name="connection">The connection, which this stream owns.</param>
/// <param name="progressed">Called on any thread.</param>
/// <param name="abort">Closes the connection, which also ends reads that have no cancellation token.</param>
internal sealed class ProgressStream(Stream connection, Action progressed, CancellationToken abort) : Stream
{
    // A single large write would report nothing until its end.
    private const int WriteBytesMax = 64 * 1024;

    private readonly CancellationTokenRegistration _abort = abort.Register(connection.Dispose);

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    public override int Read(byte[] buffer, int offset, int count) => Report(connection.Read(buffer, offset, count));

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        Report(await connection.ReadAsync(buffer, cancellationToken).ConfigureAwait(false));

    public override void Write(byte[] buffer, int offset, int count) =>
        WriteAsync(buffer.AsMemory(offset, count), CancellationToken.None).AsTask().GetAwaiter().GetResult();

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (!buffer.IsEmpty)
        {
            int count = Math.Min(buffer.Length, WriteBytesMax);
            await connection.WriteAsync(buffer[..count], cancellationToken).ConfigureAwait(false);
            progressed();
            buffer = buffer[count..];
        }
    }

    public override void Flush() => connection.Flush();

    public override Task FlushAsync(CancellationToken cancellationToken) => connection.FlushAsync(cancellationToken);

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _abort.Unregister();
            connection.Dispose();
        }

        base.Dispose(disposing);
    }

    private int Report(int bytesRead)
    {
        if (bytesRead > 0)
            progressed();

        return bytesRead;
    }
}
