using System.Buffers;
using System.IO.Pipelines;
using System.Text.Json;
using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;

namespace Etcd.Server.Api.Gateway;

/// <summary>
/// Reads consecutive JSON values from a body as they arrive. Scans each byte once to find the end of a value, however many
/// pieces it comes in. Used by one task at a time.
/// </summary>
/// <param name="body">The body.</param>
/// <param name="bytesMax">The size limit of a value in bytes.</param>
/// <param name="tryReserve">Reserves memory for the bytes of the current value so far; null for no limit.</param>
internal sealed class JsonValues(PipeReader body, long bytesMax, Func<long, bool>? tryReserve = null)
{
    // Compared with a gRPC request of the same length.
    private const int Copies = 3;

    // A row of the parsed document, whose buffer grows by doubling.
    private const int TokenBytes = 48;

    // Transactions can nest. Each takes three levels here, and two of the hundred that Google.Protobuf accepts in a response:
    // refuse a request whose response would be too deep before it is executed.
    private static readonly JsonDocumentOptions Options = new() { MaxDepth = 144 };

    private long _seen;
    private long _tokens;
    private int _depth;
    private bool _inString;
    private bool _escaped;
    private bool _begun;

    /// <summary>Reads and converts the next value; null at the end of the body.</summary>
    /// <exception cref="FormatException">The body is not valid JSON.</exception>
    /// <exception cref="ValueTooLargeException">The value exceeds the limit.</exception>
    /// <exception cref="EtcdErrorException">Not enough memory for the value, now or ever.</exception>
    public async ValueTask<T?> NextAsync<T>(Func<JsonElement, T> convert, CancellationToken cancellation)
        where T : class
    {
        if (await NextTextAsync(cancellation) is not { } text)
            return null;

        // System.Text.Json rents arrays as long as the text, and the shared pool keeps one of each size for as long as the thread lives.
        return text.Length <= MemoryBudget.ThreadBytes
            ? Parse(text, convert)
            : await LongWork.RunAsync(() => Parse(text, convert), cancellation);
    }

    private static T Parse<T>(byte[] text, Func<JsonElement, T> convert)
    {
        try
        {
            using var json = JsonDocument.Parse(text, Options);
            return convert(json.RootElement);
        }
        catch (JsonException e)
        {
            throw new FormatException(e.Message, e);
        }
    }

    private async ValueTask<byte[]?> NextTextAsync(CancellationToken cancellation)
    {
        while (true)
        {
            ReadResult result = await body.ReadAsync(cancellation);
            SequencePosition consumed = result.Buffer.End;
            try
            {
                if (TryTake(result, out byte[]? value, ref consumed))
                {
                    body.AdvanceTo(consumed);
                    return value;
                }
            }
            catch (Exception e) when (e is ValueTooLargeException or EtcdErrorException)
            {
                // The reader must be advanced even on failure, or the connection is lost with the body.
                body.AdvanceTo(consumed);
                throw;
            }

            bool tooLarge = result.Buffer.Length > bytesMax;
            body.AdvanceTo(result.Buffer.Start, result.Buffer.End);
            if (tooLarge)
                throw new ValueTooLargeException();

            if (result.IsCompleted)
                return _begun ? throw new FormatException("unexpected EOF") : null;
        }
    }

    private bool TryTake(in ReadResult result, out byte[]? value, ref SequencePosition consumed)
    {
        value = null;
        long end = FindEnd(result.Buffer);
        ReadOnlySequence<byte> bytes = end < 0 ? result.Buffer : result.Buffer.Slice(0, end);
        if (_tokens * TokenBytes > MemoryBudget.WorkingBytes(MemoryBudget.IndexBytes))
            throw EtcdErrors.RequestTooLarge.ToException();

        long parsedBytes = (Copies * bytes.Length) + (_tokens * TokenBytes);
        if (tryReserve?.Invoke(parsedBytes > MemoryBudget.ThreadBytes ? parsedBytes : bytes.Length) == false)
            throw EtcdErrors.TooManyRequests.ToException();

        if (end < 0 && !(result.IsCompleted && _begun && _depth == 0))
            return false;

        if (bytes.Length > bytesMax)
            throw new ValueTooLargeException();

        (_seen, _tokens, _depth, _inString, _escaped, _begun) = (0, 0, 0, false, false, false);
        value = bytes.ToArray();
        consumed = bytes.End;
        return true;
    }

    /// <summary>Returns the end of the first value, or -1 if it has not arrived yet.</summary>
    private long FindEnd(in ReadOnlySequence<byte> buffer)
    {
        long at = _seen;
        foreach (ReadOnlyMemory<byte> piece in buffer.Slice(_seen))
        {
            foreach (byte b in piece.Span)
            {
                at++;
                if (Ends(b))
                    return at;
            }
        }

        _seen = at;
        return -1;
    }

    /// <summary>Processes the next byte; returns whether it ends a value.</summary>
    private bool Ends(byte b)
    {
        if (_inString)
        {
            bool closes = b == '"' && !_escaped;
            _escaped = b == '\\' && !_escaped;
            _inString = !closes;
            return closes && _depth == 0;
        }

        _tokens += (char)b is ',' or ':' or '{' or '[' or '}' or ']' ? 1 : 0;
        switch (b)
        {
            case (byte)'"':
                _begun = _inString = true;
                return false;
            case (byte)'{' or (byte)'[':
                _begun = true;
                _depth++;
                return false;
            case (byte)'}' or (byte)']':
                _begun = true;
                return --_depth <= 0;
            case (byte)' ' or (byte)'\t' or (byte)'\r' or (byte)'\n':
                // Whitespace ends a number or a literal.
                return _begun && _depth == 0;
            default:
                _begun = true;
                return false;
        }
    }
}

/// <summary>A value exceeds the size limit.</summary>
internal sealed class ValueTooLargeException : Exception;
