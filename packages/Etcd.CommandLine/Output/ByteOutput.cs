using System.Buffers;

namespace Etcd.CommandLine.Output;

/// <summary>
/// Writes text as UTF-8, and keys and values as raw bytes. Lines end with a line feed on every system. Output is buffered until
/// <see cref="Flush"/>. Not safe for concurrent use.
/// </summary>
/// <param name="stream">Receives the bytes.</param>
public sealed class ByteOutput(Stream stream)
{
    private const int FlushBytes = 64 * 1024;

    private readonly ArrayBufferWriter<byte> _buffer = new(256);

    /// <summary>Returns whether the reader has closed this output; null if that does not matter.</summary>
    public Func<bool>? HasNoReader { get; init; }

    private bool IsStandardError { get; init; }

    /// <summary>Writes text. See <see cref="RawText"/> for how it can carry bytes that are not valid UTF-8.</summary>
    public void Write(string text)
    {
        _buffer.Write(RawText.Encode(text));
        FlushIfLong();
    }

    /// <summary>Writes bytes as they are.</summary>
    public void Write(ReadOnlySpan<byte> bytes)
    {
        _buffer.Write(bytes);
        FlushIfLong();
    }

    /// <summary>Writes text and the end of the line.</summary>
    public void WriteLine(string text = "")
    {
        Write(text);
        EndLine();
    }

    /// <summary>Writes bytes and the end of the line.</summary>
    public void WriteLine(ReadOnlySpan<byte> bytes)
    {
        Write(bytes);
        EndLine();
    }

    /// <summary>Writes the buffer to the stream. If that fails, the buffered output is dropped.</summary>
    /// <exception cref="IOException">The stream cannot be written; the disk may be full.</exception>
    /// <exception cref="CommandFailedException">The reader has closed the stream.</exception>
    public void Flush()
    {
        if (_buffer.WrittenCount == 0)
            return;

        try
        {
            if (HasNoReader?.Invoke() == true)
                throw new CommandFailedException(ExitCodes.NoReader);

            stream.Write(_buffer.WrittenSpan);
            stream.Flush();
        }
        catch (IOException) when (IsStandardError)
        {
            // There is nowhere left to report the failure.
        }
        finally
        {
            _buffer.ResetWrittenCount();
        }
    }

    /// <summary>An output to the same stream that flushes every line, and ignores a failure to write.</summary>
    internal ByteOutput AsStandardError() => new(stream) { IsStandardError = true };

    private void EndLine()
    {
        Write("\n"u8);
        if (IsStandardError)
            Flush();
    }

    private void FlushIfLong()
    {
        if (_buffer.WrittenCount >= FlushBytes)
            Flush();
    }
}
