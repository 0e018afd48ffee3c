using System.Buffers;
using System.IO.Pipelines;
using System.Text.Json;
using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Primitives;

namespace Etcd.Server.Api.Gateway;

/// <summary>
/// Reads consecutive JSON values from a body as they arrive. Scans each byte once to find the end of a value, however many
/// chunks it comes in. Used by one task at a time.
/// </summary>
/// <param name="body">The body.</param>
/// <param name="bytesMax">The size limit of a value in bytes.</param>
/// <param name="memory">Reserves the current value; null for no limit.</param>
internal sealed class JsonValues(PipeReader body, long bytesMax, Reservation? memory = null)
{
    // A value is held in the connection's buffers, as an array, as a message, and twice on its way to the service.
    private const int Copies = 4;

    // The memory per JSON token: a row of the parsed document, whose buffer grows by doubling, and a part of an object.
    private const int TokenBytes = 80;

    private const int ShortBytes = 64 * 1024;

    // Transactions can nest. Each takes three levels here, and two of the hundred that Google.Protobuf accepts in a response:
    // refuse a request whose response would be too deep before it is executed.
    private static readonly JsonDocumentOptions Options = new() { MaxDepth = 144 };

    private long _seen;
    private long _tokens;
    private int _depth;
    private bool _inString;
    private bool _escaped;
    private bool _begun;
    private bool _hasValue;

    /// <summary>Whether the client may send requests whenever it likes.</summary>
    public bool IsStream { get; init; }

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
        return text.Length <= ShortBytes
            ? Parse(text, convert)
            : await LongRunningWork.RunAsync(() => Parse(text, convert), cancellation);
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
        memory?.Release(MemoryUse.Request);
        while (true)
        {
            // Between two requests, a stream is idle rather than stalled.
            if (_begun || !_hasValue || !IsStream)
                memory?.AwaitRequest(_seen);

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

            if (!result.IsCompleted)
                continue;

            memory?.RequestArrived();
            return _begun ? throw new FormatException("unexpected EOF") : null;
        }
    }

    private bool TryTake(in ReadResult result, out byte[]? value, ref SequencePosition consumed)
    {
        value = null;
        long end = FindEnd(result.Buffer);
        ReadOnlySequence<byte> bytes = end < 0 ? result.Buffer : result.Buffer.Slice(0, end);
        if (memory is { HasEnded: true })
            throw EtcdErrors.TooManyRequests.ToException();

        memory?.Hold(MemoryUse.Request, (Copies * Math.Min(bytes.Length, bytesMax)) + (_tokens * TokenBytes));

        if (end < 0 && !(result.IsCompleted && _begun && _depth == 0))
            return false;

        if (bytes.Length > bytesMax)
            throw new ValueTooLargeException();

        (_seen, _tokens, _depth, _inString, _escaped, _begun) = (0, 0, 0, false, false, false);
        memory?.RequestArrived();
        (value, _hasValue) = (bytes.ToArray(), true);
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
