using System.Runtime.InteropServices;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;

namespace Etcd.Client;

/// <summary>
/// One watch on a shared stream: the revision at which it resumes, and the batches that its reader has not taken yet. The hub
/// passes responses to it under the hub's lock; the reader takes batches from any thread.
/// </summary>
/// <remarks>
/// Invariant: the queued batches cover every revision from the start up to but not including <see cref="NextRevision"/>, once
/// and in order. So the watch can be restarted at that revision at any time, however its stream ended.
/// </remarks>
internal sealed class Substream
{
    private readonly WatchHub _hub;
    private readonly EtcdRange _range;
    private readonly int _prefixLength;
    private readonly EtcdWatchOptions _options;
    private readonly BatchQueue _queue;
    private readonly TaskCompletionSource<long> _created = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private List<EtcdWatchEvent>? _fragments;

    public Substream(
        EtcdConnection connection, EtcdKey prefix, EtcdRange range, EtcdWatchOptions options, WatchStart start)
    {
        _hub = connection.WatchHubs.For(options.RequireLeader);
        _range = range.Below(prefix);
        _prefixLength = prefix.Length;
        _options = options;
        _queue = new BatchQueue(
            options.BufferEvents ?? connection.Options.WatchBufferEvents,
            options.BufferBytes ?? connection.Options.WatchBufferBytes,
            _hub.ReaderScheduler);
        NextRevision = start.Revision;
        ClusterId = start.ClusterId;
        Known = start.Known;
    }

    /// <summary>The number of its create request on the current stream; 0 for none. Owned by the hub.</summary>
    public long Request { get; set; }

    /// <summary>Its id on the current stream, once a member has accepted the request. Owned by the hub.</summary>
    public long Id { get; set; }

    /// <summary>The revision at which it resumes; 0 for the revision at which a member accepts it. Owned by the hub.</summary>
    public long NextRevision { get; private set; }

    /// <summary>
    /// The revision at which it starts on the current stream; 0 until the member has chosen it. Events before <see cref="NextRevision"/> are
    /// dropped, so it may be earlier. Owned by the hub.
    /// </summary>
    public long StreamStart { get; set; }

    /// <summary>
    /// Whether it is being created again on the same stream. Its reader is not told: many take that for a reconnect, and watch anew. Owned by the
    /// hub.
    /// </summary>
    public bool IsRecreated { get; set; }

    /// <summary>A revision that the cluster has certainly reached; 0 if unknown. Owned by the hub.</summary>
    public long Known { get; private set; }

    /// <summary>The id of the cluster that its revisions belong to; 0 until a member accepts it. Owned by the hub.</summary>
    public ulong ClusterId { get; private set; }

    /// <summary>The first key of its range, including the namespace.</summary>
    public ByteString FirstKey => _range.Start.ToByteString();

    /// <summary>Whether it was cancelled on the server until its reader catches up.</summary>
    public bool IsPaused => _queue.IsPaused;

    /// <summary>Completes with the first revision that it can report, once a member accepts it.</summary>
    public Task<long> Created => _created.Task;

    public void Start() => _hub.Add(this);

    /// <summary>Ends the watch permanently; the reader still gets the queued batches.</summary>
    public void Stop()
    {
        _hub.Remove(this);
        End(null);
    }

    /// <summary>Returns the next batch; null if the watch was stopped. One read at a time.</summary>
    public ValueTask<EtcdWatchBatch?> ReadAsync()
    {
        ValueTask<EtcdWatchBatch?> read = _queue.ReadAsync(out bool caughtUp);
        if (caughtUp)
            _hub.Resume(this);
        return read;
    }

    /// <summary>Cancels the reader.</summary>
    public void CancelRead(CancellationToken cancellation) => _queue.CancelRead(cancellation);

    // The hub calls the methods below under its lock.

    public WatchCreateRequest ToRequest()
    {
        // Always request progress: it advances an idle watch's revision, so that compaction does not overtake it.
        var request = new WatchCreateRequest
        {
            WatchId = Request,
            Key = FirstKey,
            StartRevision = StreamStart,
            PrevKv = _options.ReturnPrevious,
            ProgressNotify = true,
            Fragment = true,
        };
        if (!_range.IsSingle)
            request.RangeEnd = _range.End.ToByteString();
        if (_options.NoPuts)
            request.Filters.Add(WatchCreateRequest.Types.FilterType.Noput);
        if (_options.NoDeletes)
            request.Filters.Add(WatchCreateRequest.Types.FilterType.Nodelete);
        return request;
    }

    /// <summary>Whether a member of this cluster can resume the watch. A proxy may omit the cluster id.</summary>
    public bool BelongsTo(ulong cluster) => cluster == ClusterId || cluster == 0 || ClusterId == 0;

    /// <summary>Handles a member's acceptance of the watch.</summary>
    /// <param name="cluster">The id of the member's cluster.</param>
    /// <param name="revision">The store's revision at that time; a watch for changes from now on starts after it.</param>
    public void OnCreated(ulong cluster, long revision)
    {
        if (ClusterId == 0)
            ClusterId = cluster;
        if (NextRevision == 0)
            StreamStart = NextRevision = revision + 1;
        // A proxy that already has the same watch responds without a cluster id, and with the revision that was asked for.
        if (cluster != 0)
            Known = Math.Max(Known, revision);
        _created.TrySetResult(NextRevision);
        if (_options.ReportCreated && !IsRecreated)
            _queue.Add(new EtcdWatchBatch(EtcdWatchBatchKind.Created, revision, []));
        IsRecreated = false;
    }

    /// <summary>Handles the end of the stream. Fragments of an incomplete response are discarded.</summary>
    public void Detach()
    {
        Request = 0;
        IsRecreated = false;
        _fragments = null;
    }

    /// <summary>Takes a response with events.</summary>
    /// <returns>False if there is no room. The response then counts as not received, and the watch must be cancelled on the server.</returns>
    public bool TryTake(WatchResponseFields news)
    {
        if (!_queue.HasRoom())
        {
            _fragments = null;
            return false;
        }

        WatchEvents events = news.Events;
        if (news.Fragment || _fragments is not null)
        {
            (_fragments ??= []).AddRange(events.All);
            if (news.Fragment)
                return true;
            events = new WatchEvents(CollectionsMarshal.AsSpan(_fragments));
            _fragments = null;
        }

        if (!events.IsEmpty)
        {
            Queue(events);
        }
        else
        {
            OnProgress(news.Revision);
            Pass(news.Revision);
        }

        return true;
    }

    /// <summary>Resumes after this revision from now on. A watch that starts at a future revision stays there.</summary>
    public void Pass(long revision) => NextRevision = Math.Max(NextRevision, revision + 1);

    /// <summary>Handles a member's report that everything up to this revision was sent.</summary>
    /// <remarks>
    /// A report for the whole stream does not advance the watch: members before 3.4.25 and 3.5.8 send it even if events are still pending (etcd issue
    /// 15220). A report for a single watch arrives in order.
    /// </remarks>
    public void OnProgress(long revision)
    {
        // A member that lags behind reports less than is already known.
        if (_fragments is not null || revision + 1 < NextRevision || revision < Known)
            return;
        Known = revision;
        if (_options.ReportProgress)
            _queue.Add(new EtcdWatchBatch(EtcdWatchBatchKind.Progress, revision, []));
    }

    /// <summary>Ends the watch; the reader gets the queued batches, then the failure.</summary>
    public void End(Exception? failure)
    {
        _queue.End(failure);
        if (_created.TrySetException(failure ?? new ObjectDisposedException(nameof(EtcdWatcher))))
            _ = _created.Task.Exception;
    }

    // One response may cover many revisions; each becomes a batch.
    private void Queue(WatchEvents events)
    {
        ReadOnlySpan<EtcdWatchBatch> batches = events.BatchesFor(_prefixLength);
        int count = events.Count;
        while (!batches.IsEmpty && batches[0].Revision < NextRevision)
        {
            count -= batches[0].Events.Count;
            batches = batches[1..];
        }

        if (batches.IsEmpty)
            return;
        Telemetry.EventsReceived(count);
        _queue.Add(batches);
        NextRevision = batches[^1].Revision + 1;
        Known = Math.Max(Known, batches[^1].Revision);
    }
}
