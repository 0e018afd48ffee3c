using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>A message from a peer, or a local one.</summary>
/// <param name="Message">The message.</param>
/// <param name="File">The received file, if it brings a snapshot.</param>
/// <param name="Bytes">Its share of the limit for arriving messages.</param>
internal readonly record struct InboundMessage(Message Message, string? File, int Bytes);

/// <summary>The queue of messages, ticks and queries for the owner of raft. Any thread adds; only the owner takes.</summary>
/// <param name="entryBytesMax">The limit for messages with entries.</param>
internal sealed class OwnerInbox(long entryBytesMax)
{
    // Approximate size of a message without entries.
    private const int MessageOverheadBytes = 256;

    private readonly CountedQueue<InboundMessage> _arrivals = new();
    private long _arrivingBytes;
    private int _ticks;

    /// <summary>Requests for the leader's view of all members' logs.</summary>
    public CountedQueue<TaskCompletionSource<IReadOnlyList<MemberProgress>>> ProgressQueries { get; } = new();

    public CountedQueue<LeaderTransfer> Transfers { get; } = new();

    /// <summary>Members to which a connection was interrupted.</summary>
    public CountedQueue<MemberId> Interruptions { get; } = new();

    /// <summary>Adds a peer's message, unless too many bytes wait already.</summary>
    public bool TryAdd(in Message message)
    {
        int bytes = BytesOf(message);
        long waiting = Interlocked.Add(ref _arrivingBytes, bytes);
        // Entries must not crowd out heartbeats and votes.
        if (waiting > Math.Min(Limits.PeerArrivingBytesMax, message.Entries.IsEmpty ? long.MaxValue : entryBytesMax) && waiting > bytes)
        {
            Interlocked.Add(ref _arrivingBytes, -bytes);
            return false;
        }

        _arrivals.Enqueue(new InboundMessage(message, null, bytes));
        return true;
    }

    /// <summary>Adds a message that does not count towards the limit.</summary>
    public void Add(in Message message, string? file = null) => _arrivals.Enqueue(new InboundMessage(message, file, 0));

    public bool TryTake(out InboundMessage inboundMessage)
    {
        if (!_arrivals.TryDequeue(out inboundMessage))
            return false;

        Interlocked.Add(ref _arrivingBytes, -inboundMessage.Bytes);
        return true;
    }

    public void AddTick() => Interlocked.Increment(ref _ticks);

    public int TakeTicks() => Interlocked.Exchange(ref _ticks, 0);

    private static int BytesOf(in Message message)
    {
        long bytes = MessageOverheadBytes;
        foreach (ref readonly Entry entry in message.Entries.Span)
            bytes += MessageOverheadBytes + entry.Data.Length;

        return (int)Math.Min(bytes, int.MaxValue);
    }
}
