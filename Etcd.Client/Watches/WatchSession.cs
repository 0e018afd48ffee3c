using System.Threading.Channels;
using Etcd.Protocol.Etcdserverpb;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// One Watch call: the watches on it, and the requests to send. Guarded by the hub's lock, except for <see cref="WriteAsync"/>.
/// </summary>
internal sealed class WatchSession(CancellationTokenSource ending)
{
    private readonly Dictionary<long, Substream> _running = [];
    private readonly Queue<(long Request, Substream Substream)> _waiting = [];
    private readonly LinkedList<(long Request, Substream Substream)> _unanswered = [];
    private readonly Queue<EtcdException> _refusals = [];
    private readonly Channel<WatchRequest> _requests =
        Channel.CreateUnbounded<WatchRequest>(new UnboundedChannelOptions { SingleReader = true });
    private bool _idsAreKept;
    private bool _isLeaving;

    /// <summary>
    /// The watches that know a higher revision than the member has, each with the revision that it knew at the time. The hub
    /// compares these with the cluster's revision.
    /// </summary>
    public List<(Substream Substream, long Known)> AheadOfMember { get; } = [];

    /// <summary>Whether the call is about to end, unless a watch needs it by then.</summary>
    public bool ClosesSoon { get; set; }

    /// <summary>The highest revision that the store is known to have reached.</summary>
    public long Reached { get; set; }

    /// <summary>The watches whose start the store may not have reached.</summary>
    public IEnumerable<Substream> StartingLater => _running.Values.Where(substream => substream.StreamStart > Reached);

    /// <summary>Whether the hub is reading the store's revision for <see cref="StartingLater"/>.</summary>
    public bool IsRewinding { get; set; }

    /// <summary>Creates a watch on the server.</summary>
    /// <param name="substream">The watch.</param>
    /// <param name="request">The number of the request, which the server is asked to use as the watch's id. Each is higher than the one
    /// before.</param>
    /// <param name="start">A revision before the one at which the watch resumes; null for that one.</param>
    public void Create(Substream substream, long request, long? start = null)
    {
        substream.Request = request;
        substream.StreamStart = start ?? substream.NextRevision;
        _waiting.Enqueue((request, substream));
        SendWaiting();
    }

    /// <summary>Cancels a watch on the server if it exists there or was requested.</summary>
    public void Cancel(Substream substream)
    {
        if (Find(substream.Id) == substream)
        {
            _running.Remove(substream.Id);
            Cancel(substream.Id);
        }

        // If the request has no response yet, that response will bring the ID to cancel.
        substream.Request = 0;
    }

    public void RequestProgress() =>
        _requests.Writer.TryWrite(new WatchRequest { ProgressRequest = new WatchProgressRequest() });

    /// <summary>Ends the call after a progress report. Without one, an idle watch might resume at a compacted revision.</summary>
    public void CloseAfterProgress()
    {
        _isLeaving = true;
        RequestProgress();
    }

    /// <summary>Handles a report for the whole stream.</summary>
    public void TakeProgress(long revision)
    {
        foreach (Substream substream in _running.Values)
        {
            substream.OnProgress(revision);
            // Members that accept external tokens send this report only after all events.
            if (_isLeaving)
                substream.Pass(revision);
        }

        if (_isLeaving)
            Close();
    }

    /// <summary>Finds the substream whose request was accepted; null if the substream is gone.</summary>
    /// <param name="id">
    /// The watch's id. etcd's grpc-proxy and members before v3.4 choose it themselves, and the proxy responds in any order.
    /// </param>
    public Substream? TakeCreated(long id)
    {
        LinkedListNode<(long Request, Substream Substream)>? asked = _unanswered.First;
        while (asked is not null && asked.Value.Request != id)
            asked = asked.Next;
        _idsAreKept |= asked is not null;
        asked ??= _idsAreKept ? null : _unanswered.First;
        if (asked is null)
            throw NotAsked();
        _unanswered.Remove(asked);
        (long request, Substream substream) = asked.Value;
        if (substream.Request != request)
        {
            Cancel(id);
            return null;
        }

        substream.Id = id;
        _running.Add(id, substream);
        return substream;
    }

    /// <summary>Records that a request was refused. The response does not say which request; see <see cref="TryTakeRefused"/>.</summary>
    public void Refused(EtcdException reason)
    {
        if (_refusals.Count == _unanswered.Count)
            throw NotAsked();
        _refusals.Enqueue(reason);
    }

    /// <summary>
    /// Finds a substream whose request was refused. Refusals arrive in the order of their requests, but the grpc-proxy may respond
    /// to other requests later. So the refused requests are known once all others have had a response.
    /// </summary>
    public bool TryTakeRefused(out Substream? substream, out EtcdException? reason)
    {
        (substream, reason) = (null, null);
        if (_refusals.Count != _unanswered.Count || !_refusals.TryDequeue(out reason))
            return false;
        (long request, Substream refused) = _unanswered.First!.Value;
        _unanswered.RemoveFirst();
        substream = refused.Request == request ? refused : null;
        return true;
    }

    /// <summary>
    /// Sends the create requests that need not wait. Until a member has shown that it uses the requested watch IDs, responses can
    /// be matched to requests only one at a time.
    /// </summary>
    public void SendWaiting()
    {
        while ((_idsAreKept ? _refusals.Count == 0 : _unanswered.Count == 0) && _waiting.TryDequeue(out (long Request, Substream Substream) next))
        {
            if (next.Substream.Request != next.Request)
                continue;
            _unanswered.AddLast(next);
            _requests.Writer.TryWrite(new WatchRequest { CreateRequest = next.Substream.ToRequest() });
        }
    }

    public Substream? Find(long id) => _running.GetValueOrDefault(id);

    public void Forget(Substream substream)
    {
        // If its request was refused, its id is that of an earlier watch or none, and may now belong to another substream.
        if (Find(substream.Id) == substream)
            _running.Remove(substream.Id);
        substream.Request = 0;
    }

    /// <summary>Ends the call.</summary>
    public void Close() => _ = ending.CancelAsync();

    /// <summary>Sends queued requests until the call ends.</summary>
    public Task WriteAsync(IClientStreamWriter<WatchRequest> stream, CancellationToken cancellation) =>
        stream.WriteAllAsync(_requests.Reader, cancellation);

    private static EtcdException NotAsked() => new("The member responded to a watch request that was not sent.");

    private void Cancel(long id) =>
        _requests.Writer.TryWrite(new WatchRequest { CancelRequest = new WatchCancelRequest { WatchId = id } });
}
