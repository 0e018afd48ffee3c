using System.Buffers;
using Etcd.Protocol.Wire;

namespace Etcd.Client;

/// <summary>
/// Parses the responses of one stream, one at a time. A put that concerns many watches arrives as many consecutive responses with the same events;
/// they are parsed once, and all watches share the objects.
/// </summary>
internal sealed class WatchResponseReader
{
    // The most bytes kept for comparison per stream. Watches that lag behind get many revisions per response, where sharing saves the most: members
    // send them up to a thousand, and split responses above 1.5 MiB.
    private const int SharedBytesMax = 1536 * 1024;

    // The largest buffer kept while nothing happens.
    private const int IdleBytesMax = 64 * 1024;

    private byte[] _lastBytes = [];
    private int _lastLength;
    private WatchEvents _last = WatchEvents.None;
    private long _lastWatch = -1;
    private bool _alternates;

    /// <summary>Parses a response. Its bytes may be reused once this returns.</summary>
    /// <exception cref="ProtoFormatException">The message is malformed.</exception>
    public WatchResponseFields Read(ReadOnlySequence<byte> message) => Read(message.IsSingleSegment ? message.FirstSpan : message.ToArray());

    private WatchResponseFields Read(ReadOnlySpan<byte> message)
    {
        var news = new WatchResponseFields();
        (int start, int count, bool othersFollow) = news.ReadFields(message);
        if (count == 0)
        {
            // A progress report means that the stream is idle, so release the buffer.
            if (news is { Created: false, Canceled: false })
                Forget();
            return news;
        }

        ReadOnlySpan<byte> events = message[start..];
        bool mayRepeat = !othersFollow && events.Length <= SharedBytesMax;
        bool isOther = news.WatchId != _lastWatch;
        if (mayRepeat && events.SequenceEqual(_lastBytes.AsSpan(0, _lastLength)))
        {
            news.Events = _last;
        }
        else
        {
            news.Events = WatchEvents.Read(events, count);
            // While one watch gets all responses, none repeats the one before, and a copy would be wasted.
            if (mayRepeat && isOther && _alternates)
                Keep(events, news.Events);
        }

        (_lastWatch, _alternates) = (news.WatchId, isOther);
        return news;
    }

    private void Keep(ReadOnlySpan<byte> bytes, WatchEvents events)
    {
        if (_lastBytes.Length < bytes.Length)
            _lastBytes = new byte[Math.Min(SharedBytesMax, 2 * bytes.Length)];
        bytes.CopyTo(_lastBytes);
        (_lastLength, _last) = (bytes.Length, events);
    }

    private void Forget()
    {
        (_lastLength, _last) = (0, WatchEvents.None);
        if (_lastBytes.Length > IdleBytesMax)
            _lastBytes = [];
    }
}
