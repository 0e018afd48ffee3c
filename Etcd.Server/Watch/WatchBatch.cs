using System.Buffers;
using System.Text;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Watch;

/// <summary>
/// One WatchResponse, ready to send: its own fields and a slice of shared events. Immutable. It does not copy the events' bytes;
/// <see cref="WriteTo"/> writes them straight from the store's memory into the output.
/// </summary>
internal sealed class WatchBatch
{
    private readonly EventRun? _events;
    private readonly int _firstEvent;
    private readonly int _eventsSize;

    internal WatchBatch(long watchId, long revision)
    {
        WatchId = watchId;
        Revision = revision;
    }

    internal WatchBatch(long watchId, long revision, EventRun events)
        : this(watchId, revision)
    {
        _events = events;
        _eventsSize = events.EncodedSize;
        EventCount = events.Events.Length;
    }

    internal WatchBatch(long watchId, long revision, EventRun events, int first, int count, int size, bool isFragment)
        : this(watchId, revision)
    {
        _events = events;
        _firstEvent = first;
        _eventsSize = size;
        EventCount = count;
        IsFragment = isFragment;
    }

    /// <summary>The watch id; -1 for progress of the whole stream and for a refused watch.</summary>
    public long WatchId { get; }

    /// <summary>The revision of the response's header; zero where etcd sends zero.</summary>
    public long Revision { get; }

    /// <summary>Whether this is the response to a create request.</summary>
    public bool Created { get; internal init; }

    /// <summary>The watch has ended, or never began.</summary>
    public bool Canceled { get; internal init; }

    /// <summary>Set if the watch ended because the history it needs is compacted up to here; else zero.</summary>
    public long CompactRevision { get; internal init; }

    /// <summary>Why the server refused or ended the watch; else empty.</summary>
    public string CancelReason { get; internal init; } = "";

    /// <summary>More fragments of this response follow.</summary>
    public bool IsFragment { get; }

    /// <summary>Whether this responds to a client's request, which counts as pending until the response is taken.</summary>
    internal bool RespondsToRequest { get; init; }

    public int EventCount { get; }

    internal EventRun? Run => _events;

    /// <summary>One of the events, without its previous value.</summary>
    /// <param name="index">From 0 to <see cref="EventCount"/>.</param>
    public StoreEvent EventAt(int index)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual((uint)index, (uint)EventCount, nameof(index));
        return _events!.Events[_firstEvent + index].Source;
    }

    /// <summary>Bytes that count towards the stream's limit.</summary>
    internal int PendingBytes => _eventsSize + OverheadBytes;

    /// <summary>Approximate cost of a response besides its events, in memory and on the wire.</summary>
    internal const int OverheadBytes = 128;

    /// <summary>The run, if the response carries all of its events; else null.</summary>
    internal EventRun? WholeRun => _events is not null && EventCount == _events.Events.Length ? _events : null;

    /// <summary>The encoded size of the whole WatchResponse.</summary>
    /// <param name="header">The header that <see cref="WriteTo"/> will get.</param>
    public int ComputeSize(in WatchHeader header) =>
        HeaderFieldSize(header, Revision)
        + BufferedProtoWriter.VarintFieldSize((ulong)WatchId)
        + (Created ? 2 : 0)
        + (Canceled ? 2 : 0)
        + BufferedProtoWriter.VarintFieldSize((ulong)CompactRevision)
        + (CancelReason.Length == 0 ? 0 : BufferedProtoWriter.FieldSize(Encoding.UTF8.GetByteCount(CancelReason)))
        + (IsFragment ? 2 : 0)
        + _eventsSize;

    /// <summary>Writes the WatchResponse in protobuf's wire format.</summary>
    /// <param name="output">Receives exactly <see cref="ComputeSize"/> bytes.</param>
    /// <param name="header">The other header fields.</param>
    public void WriteTo(IBufferWriter<byte> output, in WatchHeader header)
    {
        var wire = new BufferedProtoWriter(output);
        WriteHead(ref wire, header);
        if (WholeRun?.EncodedFor(uses: 1) is { } encoded)
        {
            wire.Raw(encoded);
        }
        else
        {
            for (int i = 0; i < EventCount; i++)
                _events!.Events[_firstEvent + i].WriteTo(ref wire, _events.WithPrevious);
        }

        wire.Flush();
    }

    /// <summary>The same bytes as <see cref="WriteTo"/>, in parts produced on demand, so that the events need no extra memory.</summary>
    internal IEnumerable<ReadOnlyMemory<byte>> Parts(WatchHeader header)
    {
        var small = new ArrayBufferWriter<byte>();
        var wire = new BufferedProtoWriter(small);
        WriteHead(ref wire, header);
        wire.Flush();
        yield return small.WrittenMemory;
        if (WholeRun?.EncodedFor(uses: 1) is { } encoded)
        {
            yield return encoded;
            yield break;
        }

        for (int i = 0; i < EventCount; i++)
        {
            foreach (ReadOnlyMemory<byte> part in _events!.Events[_firstEvent + i].Parts(_events.WithPrevious, small))
                yield return part;
        }
    }

    /// <summary>The size of field 1 of a WatchResponse.</summary>
    internal static int HeaderFieldSize(in WatchHeader header, long revision) => BufferedProtoWriter.FieldSize(HeaderSize(header, revision));

    /// <summary>Writes field 1 of a WatchResponse.</summary>
    internal static void WriteHeader(ref BufferedProtoWriter wire, in WatchHeader header, long revision)
    {
        wire.Length(WatchTags.HeaderTag, HeaderSize(header, revision));
        wire.VarintUnlessZero(WatchTags.ClusterIdTag, header.ClusterId);
        wire.VarintUnlessZero(WatchTags.MemberIdTag, header.MemberId);
        wire.VarintUnlessZero(WatchTags.RevisionTag, (ulong)revision);
        wire.VarintUnlessZero(WatchTags.RaftTermTag, header.RaftTerm);
    }

    private void WriteHead(ref BufferedProtoWriter wire, in WatchHeader header)
    {
        WriteHeader(ref wire, header, Revision);
        wire.VarintUnlessZero(WatchTags.WatchIdTag, (ulong)WatchId);
        wire.VarintUnlessZero(WatchTags.CreatedTag, Created ? 1u : 0u);
        wire.VarintUnlessZero(WatchTags.CanceledTag, Canceled ? 1u : 0u);
        wire.VarintUnlessZero(WatchTags.CompactRevisionTag, (ulong)CompactRevision);
        if (CancelReason.Length > 0)
            wire.Bytes(WatchTags.CancelReasonTag, Encoding.UTF8.GetBytes(CancelReason));

        wire.VarintUnlessZero(WatchTags.FragmentTag, IsFragment ? 1u : 0u);
    }

    private static int HeaderSize(in WatchHeader header, long revision) =>
        BufferedProtoWriter.VarintFieldSize(header.ClusterId)
        + BufferedProtoWriter.VarintFieldSize(header.MemberId)
        + BufferedProtoWriter.VarintFieldSize((ulong)revision)
        + BufferedProtoWriter.VarintFieldSize(header.RaftTerm);
}
