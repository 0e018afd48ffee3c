using System.Buffers;
using System.IO.Compression;

namespace Etcd.Server.Archive;

/// <summary>Decompresses archive objects. The gzip checksum detects corruption.</summary>
internal static class Gzip
{
    private const int BufferBytes = 128 * 1024;

    /// <summary>Decompresses an object.</summary>
    /// <param name="name">Its name, for the error.</param>
    /// <param name="compressed">Its content: one or more gzip files.</param>
    /// <param name="target">Receives the decompressed data.</param>
    /// <returns>The number of decompressed bytes. A truncated object yields fewer bytes, not an error.</returns>
    /// <exception cref="InvalidDataException">The content is corrupt.</exception>
    public static long Decompress(string name, byte[] compressed, Stream target)
    {
        try
        {
            using var gzip = new GZipStream(new MemoryStream(compressed), CompressionMode.Decompress);
            using IMemoryOwner<byte> buffer = MemoryPool<byte>.Shared.Rent(BufferBytes);
            long bytes = 0;
            for (int read; (read = gzip.Read(buffer.Memory.Span)) > 0; bytes += read)
                target.Write(buffer.Memory.Span[..read]);

            return bytes;
        }
        catch (InvalidDataException e)
        {
            throw new InvalidDataException($"{name} is corrupt: it is not valid gzip data", e);
        }
    }

    /// <summary>Decompresses a corrupt object as far as possible. No checksum covers the result.</summary>
    public static void Salvage(byte[] compressed, Stream target)
    {
        using var gzip = new GZipStream(new MemoryStream(compressed), CompressionMode.Decompress);
        // The read that hits the corruption returns no data, so read in steps as small as the WAL's record alignment.
        Span<byte> buffer = stackalloc byte[8];
        try
        {
            while (gzip.Read(buffer) is > 0 and var read)
                target.Write(buffer[..read]);
        }
        catch (InvalidDataException)
        {
            // The caller knows that the object is corrupt.
        }
    }
}
