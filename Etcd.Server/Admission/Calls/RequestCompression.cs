using System.IO.Compression;
using Etcd.Server.Primitives;
using Grpc.Core;
using Grpc.Net.Compression;

namespace Etcd.Server.Admission.Calls;

/// <summary>
/// gzip with etcd's rule: the message size limit also applies to the decompressed message. The gRPC package only checks the compressed
/// length, and a compressed megabyte may expand to a gigabyte. The call reserves the bytes as they appear.
/// </summary>
internal sealed class RequestCompression(int bytesMax) : ICompressionProvider
{
    private readonly GzipCompressionProvider _gzip = new(CompressionLevel.Fastest);

    /// <inheritdoc/>
    public string EncodingName => _gzip.EncodingName;

    /// <inheritdoc/>
    public Stream CreateCompressionStream(Stream stream, CompressionLevel? compressionLevel) =>
        _gzip.CreateCompressionStream(stream, compressionLevel);

    /// <inheritdoc/>
    public Stream CreateDecompressionStream(Stream stream) => new Limited(_gzip.CreateDecompressionStream(stream), bytesMax);

    private sealed class Limited(Stream content, int bytesMax) : SpanStream
    {
        // gRPC collects the bytes in an array that grows by doubling, and the command is another copy.
        private const int Copies = 4;

        private readonly Reservation? _memory = CallScope.AmbientMemory;
        private long _read;

        public override bool CanRead => true;

        public override long Position
        {
            get => _read;
            set => throw new NotSupportedException();
        }

        public override int Read(Span<byte> buffer)
        {
            int read;
            try
            {
                read = content.Read(buffer);
            }
            catch (InvalidDataException e)
            {
                throw new RpcException(new Status(StatusCode.Internal, "grpc: failed to decompress the received message: " + e.Message));
            }

            _read += read;
            _memory?.Hold(MemoryUse.Request, Copies * Math.Min(_read, bytesMax));
            if (_read <= bytesMax)
                return read;

            _memory?.CountTooLong();
            throw new RpcException(new Status(StatusCode.ResourceExhausted, $"grpc: message after decompression larger than max {bytesMax}"));
        }

        protected override void Dispose(bool disposing)
        {
            content.Dispose();
            base.Dispose(disposing);
        }
    }
}
