using Etcd.Server.Primitives;

namespace Etcd.Server.Io;

/// <summary>A stream over the first bytes of a file.</summary>
/// <param name="file">The file.</param>
/// <param name="length">How many bytes.</param>
/// <param name="ownsFile">Whether to dispose the file with the stream.</param>
internal sealed class PrefixStream(IDataFile file, long length, bool ownsFile = false) : SpanStream
{
    private long _position;

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override long Length => length;

    public override long Position
    {
        get => _position;
        set => _position = value;
    }

    public override int Read(Span<byte> buffer)
    {
        int wanted = (int)Math.Min(buffer.Length, Math.Max(0, length - _position));
        int read = file.ReadAt(buffer[..wanted], _position);
        _position += read;
        return read;
    }

    public override long Seek(long offset, SeekOrigin origin) => _position = offset + origin switch
    {
        SeekOrigin.Current => _position,
        SeekOrigin.End => length,
        _ => 0,
    };

    protected override void Dispose(bool disposing)
    {
        if (disposing && ownsFile)
            file.Dispose();

        base.Dispose(disposing);
    }
}
