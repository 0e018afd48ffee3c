using Etcd.Server.Peers.Codec;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Peers;

/// <summary>The channels for messages to one other member.</summary>
internal enum PeerChannel
{
    /// <summary>None: the message was dropped, which raft learns when the peer is reported unreachable.</summary>
    Dropped,

    /// <summary>The stream that the other member opened for a leader's entries.</summary>
    MsgApp,

    /// <summary>The stream that it opened for all other messages.</summary>
    Message,

    /// <summary>A separate request per message.</summary>
    Pipeline,
}

/// <summary>
/// The messages queued for one other member, by channel: a leader's entries go to their own stream, everything else (and entries while their stream
/// is closed) to the message stream, and single requests are used while no stream is open. Bounded: what does not fit is dropped. Messages are
/// encoded when added, so no caller data is kept. Any thread.
/// </summary>
/// <param name="entryBytesMax">The limit of each channel for messages with entries.</param>
internal sealed class PeerOutbox(long entryBytesMax = Limits.PeerStreamBytesMax) : IDisposable
{
    public StreamOutbox MsgApp { get; } = new(StreamKind.MsgApp, entryBytesMax);

    public StreamOutbox Message { get; } = new(StreamKind.Message, entryBytesMax);

    public PipelineOutbox Pipeline { get; } = new(entryBytesMax);

    public StreamOutbox this[StreamKind kind] => kind == StreamKind.MsgApp ? MsgApp : Message;

    /// <summary>Adds a message to the queue of its channel.</summary>
    public PeerChannel Add(in Message message)
    {
        if (message.Type == MessageType.App && MsgApp.Add(message) is var first and not AddResult.NotAttached)
            return first == AddResult.Added ? PeerChannel.MsgApp : PeerChannel.Dropped;

        return Message.Add(message) switch
        {
            AddResult.Added => PeerChannel.Message,
            AddResult.Full => PeerChannel.Dropped,
            _ => Pipeline.Add(message) ? PeerChannel.Pipeline : PeerChannel.Dropped,
        };
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        MsgApp.Dispose();
        Message.Dispose();
        Pipeline.Clear();
    }
}

internal enum AddResult
{
    /// <summary>The message is queued.</summary>
    Added,

    /// <summary>The queue is full.</summary>
    Full,

    /// <summary>The stream is not open.</summary>
    NotAttached,
}

/// <summary>
/// The queue of one stream: bytes in the stream's encoding, which the writer takes all at once. It lives as long as the peer; each new connection
/// attaches to it and replaces the previous one. Any thread.
/// </summary>
internal sealed class StreamOutbox(StreamKind kind, long entryBytesMax = Limits.PeerStreamBytesMax) : IDisposable
{
    private readonly Lock _gate = new();
    private SendBuffer _filling = new();
    private IStreamEncoder? _encoder;
    private int _messages;
    private int _connection;

    /// <summary>Whether a connection is attached.</summary>
    public bool IsAttached
    {
        get
        {
            lock (_gate)
                return _encoder is not null;
        }
    }

    /// <summary>Attaches a new connection and restarts the encoding.</summary>
    /// <param name="lost">Whether messages were queued for the previous connection; they are lost.</param>
    /// <returns>The connection's number.</returns>
    public int Attach(out bool lost)
    {
        lock (_gate)
        {
            lost = Reset();
            _encoder = kind == StreamKind.MsgApp ? new MsgAppStreamEncoder() : new MessageStreamEncoder();
            return ++_connection;
        }
    }

    /// <summary>Detaches a connection that has ended. No effect if another has replaced it.</summary>
    /// <param name="connection">Its number.</param>
    /// <param name="lost">Whether messages were queued for it.</param>
    /// <returns>Whether it was the current one.</returns>
    public bool Detach(int connection, out bool lost)
    {
        lock (_gate)
        {
            lost = false;
            if (connection != _connection || _encoder is null)
                return false;

            lost = Reset();
            return true;
        }
    }

    public AddResult Add(in Message message)
    {
        lock (_gate)
        {
            if (_encoder is null)
                return AddResult.NotAttached;

            // Entries must not crowd out heartbeats and votes.
            long bytesMax = message.Entries.IsEmpty ? Limits.PeerStreamBytesMax : entryBytesMax;
            if (_messages >= Limits.PeerStreamMessagesMax
                || (_messages > 0 && _filling.Length + (long)MessageCodec.Size(message) > bytesMax))
            {
                return AddResult.Full;
            }

            _encoder.Encode(message, _filling);
            _messages++;
            return AddResult.Added;
        }
    }

    /// <summary>Adds a heartbeat for a connection.</summary>
    public void AddHeartbeat(int connection)
    {
        lock (_gate)
        {
            if (connection == _connection)
                _encoder?.EncodeHeartbeat(_filling);
        }
    }

    /// <summary>Takes everything in the queue.</summary>
    /// <param name="connection">The connection that takes it.</param>
    /// <param name="spare">An empty buffer in exchange; on return, the bytes taken.</param>
    /// <returns>False if the queue is empty, or another connection has replaced this one.</returns>
    public bool Take(int connection, ref SendBuffer spare)
    {
        lock (_gate)
        {
            if (connection != _connection || _encoder is null || _filling.Length == 0)
                return false;

            (spare, _filling) = (_filling, spare);
            _messages = 0;
            return true;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            Reset();
            _connection++;
            _filling.Dispose();
        }
    }

    private bool Reset()
    {
        bool lost = _messages > 0;
        _filling.Clear();
        _messages = 0;
        _encoder = null;
        return lost;
    }
}

/// <summary>A message that is sent as a separate request.</summary>
/// <param name="From">Its sender: another member if this one only forwards it.</param>
/// <param name="Bytes">The encoded message.</param>
internal readonly record struct PipelineItem(MemberId From, byte[] Bytes);

/// <summary>The queue of messages that are sent as separate requests. Any thread.</summary>
internal sealed class PipelineOutbox(long entryBytesMax = Limits.PeerPipelineBytesMax)
{
    private readonly Lock _gate = new();
    private readonly Queue<PipelineItem> _items = new();
    private long _bytes;

    public bool IsEmpty
    {
        get
        {
            lock (_gate)
                return _items.Count == 0;
        }
    }

    /// <summary>Adds a message; false if the queue is full.</summary>
    public bool Add(in Message message)
    {
        int size = MessageCodec.Size(message);
        long bytesMax = Math.Min(Limits.PeerPipelineBytesMax, entryBytesMax);
        lock (_gate)
        {
            if (_items.Count >= Limits.PeerPipelineMessagesMax || (_items.Count > 0 && _bytes + size > bytesMax))
                return false;

            byte[] bytes = LargeArrayAllocator.Bytes(size);
            MessageCodec.Write(bytes, message);
            _items.Enqueue(new PipelineItem(message.From, bytes));
            _bytes += size;
            return true;
        }
    }

    /// <summary>Takes the oldest message; false if there is none.</summary>
    public bool Take(out PipelineItem item)
    {
        lock (_gate)
        {
            if (!_items.TryDequeue(out item))
                return false;

            _bytes -= item.Bytes.Length;
            return true;
        }
    }

    /// <summary>Drops all messages: they would be outdated by the time the peer is reachable. Returns how many there were.</summary>
    public int Clear()
    {
        lock (_gate)
        {
            int count = _items.Count;
            _items.Clear();
            _bytes = 0;
            return count;
        }
    }
}
