using Etcd.Server.Commands;
using Etcd.Server.Primitives;

namespace Etcd.Server.Node.Requests;

/// <summary>A retryable write that this member has applied.</summary>
internal readonly record struct AppliedWrite(UInt128 Id, LogIndex Index, string User, ulong Fingerprint, ApplyOutcome Outcome);

/// <summary>
/// The results of all retryable writes that were applied after <see cref="Floor"/>. They are kept in segments, in log order, so a search
/// for a recent write reads one or two, and eviction drops a whole one. Not thread-safe.
/// </summary>
internal sealed class RecentWrites(NodeOptions options, TimeProvider clock)
{
    // Keeps a segment's table out of the large object heap.
    private const int SegmentWritesMax = 512;

    // The approximate memory of a response besides its bytes.
    private const int ResponseOverheadBytes = 112;

    private readonly int _segmentWrites = Math.Clamp(options.RememberedWrites / 4, 1, SegmentWritesMax);
    private readonly List<Segment> _segments = [];
    private readonly Queue<Response> _responses = new();
    private long _responseBytes;

    /// <summary>Writes up to this entry may have been forgotten.</summary>
    public LogIndex Floor { get; private set; }

    public void RaiseFloor(LogIndex index) => Floor = index > Floor ? index : Floor;

    public void Add(in AppliedWrite write, long now)
    {
        if (_segments.Count == 0 || _segments[^1].Results.Count == _segmentWrites)
        {
            // Reusing the table spares the garbage collector, which would promote it only to find it dead soon after.
            bool isFull = _segments.Count * _segmentWrites >= options.RememberedWrites;
            _segments.Add(isFull ? Evict() : new Segment(_segmentWrites));
        }

        Segment segment = _segments[^1];
        (segment.Last, segment.WrittenAt) = (write.Index, now);
        segment.Results[write.Id] = new Result(write.User, write.Fingerprint, write.Outcome.Revision, Keep(write));
    }

    public bool Contains(in RetryableWrite write) => TryFind(write, out _);

    /// <summary>The outcome to return to a retry of a write; null if the write is not known.</summary>
    public ApplyOutcome? Find(RaftCommand attempt, string user) => !TryFind(attempt.Retryable!.Value, out Result result) ? null
        : Deny(attempt, user, result.User, result.Fingerprint, result.Revision)
            ?? (result.Response is null ? new ApplyOutcome(result.Revision) : result.Response.Outcome ?? ApplyOutcome.WithoutResponse(result.Revision));

    /// <summary>
    /// The outcome to return instead of the stored one if the attempt is not the same request from the same user; otherwise null.
    /// </summary>
    public static ApplyOutcome? Deny(RaftCommand attempt, string user, string writer, ulong fingerprint, long revision) =>
        user != writer ? ApplyOutcome.WithoutResponse(revision)
        : RetryableWrite.Fingerprint((int)attempt.Kind, attempt.Payload.Span) != fingerprint ? ApplyOutcome.Reused
        : null;

    public void Expire()
    {
        while (_segments.Count > 0 && clock.GetElapsedTime(_segments[0].WrittenAt) > options.RememberWritesFor)
            Evict();
    }

    private bool TryFind(in RetryableWrite write, out Result result)
    {
        result = default;
        for (int i = _segments.Count - 1; i >= 0 && _segments[i].Last > write.Since; i--)
        {
            if (_segments[i].Results.TryGetValue(write.Id, out result))
                return true;
        }

        return false;
    }

    private Segment Evict()
    {
        Segment oldest = _segments[0];
        _segments.RemoveAt(0);
        oldest.Results.Clear();
        RaiseFloor(oldest.Last);
        while (_responses.TryPeek(out Response? first) && first.Index <= oldest.Last)
            DropOldestResponse();

        return oldest;
    }

    private Response? Keep(in AppliedWrite write)
    {
        if (write.Outcome is { Error: null, Body.IsEmpty: true })
            return null;

        var response = new Response(write.Index);
        if (write.Outcome.Body.Length > Limits.RememberedResponseBytesMax)
            return response;

        response.Outcome = write.Outcome;
        _responses.Enqueue(response);
        _responseBytes += ResponseOverheadBytes + write.Outcome.Body.Length;

        // Large responses evict other responses, but no ids: that would make new writes stale.
        while (_responseBytes > options.RememberedResponseBytes)
            DropOldestResponse();

        return response;
    }

    private void DropOldestResponse()
    {
        Response oldest = _responses.Dequeue();
        _responseBytes -= ResponseOverheadBytes + oldest.Outcome!.Body.Length;
        oldest.Outcome = null;
    }

    // Most writes return only a revision, and have no Response.
    private readonly record struct Result(string User, ulong Fingerprint, long Revision, Response? Response);

    private sealed class Response(LogIndex index)
    {
        public LogIndex Index { get; } = index;

        public ApplyOutcome? Outcome { get; set; }
    }

    private sealed class Segment(int writes)
    {
        public Dictionary<UInt128, Result> Results { get; } = new(writes);

        public LogIndex Last { get; set; }

        public long WrittenAt { get; set; }
    }
}
