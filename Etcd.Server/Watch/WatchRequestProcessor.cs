using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Primitives;

namespace Etcd.Server.Watch;

/// <summary>
/// Executes the requests of all streams in the order in which they were posted. Any thread may post; the other members are guarded by the
/// hub's lock.
/// </summary>
/// <remarks>
/// A request is executed only once the hub has reached the revision that readers could see when it was posted. So a client that saw
/// revision N gets a response of N or later, and a watch that it then creates starts after N.
/// </remarks>
internal sealed class WatchRequestProcessor(
    EventFeed feed,
    LiveDispatcher dispatcher,
    WatcherRegistry watchers,
    StreamRegistry streams,
    WatchAuthorizer authorizer,
    ProgressNotifier progress,
    CatchUpPacer pacer,
    AdmissionControl admission,
    HubSignal wake)
{
    // The texts are etcd's; clients see them as cancel_reason.
    private const string CompactedText = "etcdserver: mvcc: required revision has been compacted";
    private const string EmptyRangeText = "mvcc: watcher range is empty";
    private const string DuplicateIdText = "mvcc: duplicate watch ID provided on the WatchStream";

    private const int RequestsPerRunMax = 1024;

    private static readonly byte[] SmallestKey = [0];

    private readonly PeekableQueue<Request> _requests = new();

    private enum RequestKind : byte
    {
        Create,
        Refuse,
        Cancel,
        Progress,
        Resume,
        Close,
    }

    /// <summary>Whether the next request waits for a revision that the hub has not reached yet.</summary>
    public bool IsWaitingForCommit { get; private set; }

    private long StoreRevision => feed.History.CurrentRevision;

    public void PostCreate(WatchStream stream, in WatchCreate create) => _requests.Enqueue(new Request(RequestKind.Create, stream, StoreRevision)
    {
        Create = create with { Key = create.Key.ToArray(), RangeEnd = create.RangeEnd.ToArray() },
    });

    public void PostRefuse(WatchStream stream, string reason) =>
        _requests.Enqueue(new Request(RequestKind.Refuse, stream, StoreRevision) { Reason = reason });

    public void PostCancel(WatchStream stream, long watchId) =>
        _requests.Enqueue(new Request(RequestKind.Cancel, stream, StoreRevision) { WatchId = watchId });

    public void PostProgress(WatchStream stream) => _requests.Enqueue(new Request(RequestKind.Progress, stream, StoreRevision));

    public void PostResume(WatchStream stream) => PostAndWake(new Request(RequestKind.Resume, stream, 0));

    public void PostClose(WatchStream stream) => PostAndWake(new Request(RequestKind.Close, stream, 0));

    /// <summary>Executes queued requests, up to a limit per run so that new events do not have to wait.</summary>
    /// <returns>Whether more requests could be executed now.</returns>
    public bool RunQueued()
    {
        IsWaitingForCommit = false;
        for (int i = 0; i < RequestsPerRunMax; i++)
        {
            if (!_requests.TryPeek(out Request? request))
                return false;

            if (request.NotBefore > feed.Revision)
            {
                dispatcher.DispatchCommitted();
                if (request.NotBefore > feed.Revision)
                {
                    // Readers can see that revision already, so its OnCommitted is on the way and will wake the hub.
                    IsWaitingForCommit = true;
                    return false;
                }
            }

            _requests.TryDequeue(out _);
            Run(request);
        }

        return true;
    }

    private static long ChooseId(WatchStream stream, long wanted)
    {
        if (wanted != 0)
            return wanted;

        while (stream.Watchers.ContainsKey(stream.NextId))
            stream.NextId++;

        return stream.NextId++;
    }

    // No client calls Submit after an internal request, so the request must wake the hub itself.
    private void PostAndWake(Request request)
    {
        _requests.Enqueue(request);
        wake.Set();
    }

    private void Run(Request request)
    {
        // The request was authorized before it was posted. The hub must know at least that auth state, and access may have been lost since.
        authorizer.ApplyChanges();
        if (request.Stream.HasEnded)
            return;

        switch (request.Kind)
        {
            case RequestKind.Create when request.Create.StartRevision >= 0 && !authorizer.IsSignedIn(request.Stream):
                authorizer.SignOut(request.Stream);
                break;
            case RequestKind.Create:
                Create(request.Stream, request.Create);
                break;
            case RequestKind.Refuse:
                Refuse(request.Stream, request.Reason);
                break;
            case RequestKind.Cancel:
                Cancel(request.Stream, request.WatchId);
                break;
            case RequestKind.Progress:
                progress.RespondToRequest(request.Stream);
                break;
            case RequestKind.Resume:
                watchers.Unblock(request.Stream);
                pacer.OnWindowDrained(request.Stream);
                break;
            default:
                streams.Close(request.Stream);
                break;
        }
    }

    private void Create(WatchStream stream, in WatchCreate create)
    {
        byte[] key = create.Key.Length == 0 ? SmallestKey : create.Key.ToArray();
        var end = KeyRangeEnd.FromRequest(create.RangeEnd.Span);
        string? refusal = create switch
        {
            { StartRevision: < 0 } => CompactedText,
            _ when !authorizer.MayRead(stream, key, end) => EtcdErrors.PermissionDenied.StatusText,
            _ when end.IsEmptyFrom(key) => EmptyRangeText,
            _ when create.WatchId != 0 && stream.Watchers.ContainsKey(create.WatchId) => DuplicateIdText,
            _ => stream.WatcherReservation is { } call ? admission.AddWatcher(call) : null,
        };
        if (refusal is not null)
        {
            stream.Release(create.KeyBytes);
            Refuse(stream, refusal);
            return;
        }

        var watcher = new Watcher(stream, ChooseId(stream, create.WatchId), key, end, create);
        streams.AddWatcher(watcher);
        stream.Respond(new WatchBatch(watcher.Id, feed.Revision) { Created = true, RespondsToRequest = true });
        Start(watcher);
    }

    private void Start(Watcher watcher)
    {
        if (watcher.StartRevision == 0 || watcher.StartRevision > feed.Revision)
        {
            watcher.MinRevision = Math.Max(watcher.StartRevision, feed.Revision + 1);
            watchers.AddSynced(watcher);
        }
        else
        {
            watcher.MinRevision = watcher.StartRevision;
            watchers.AddLagging(watcher);
        }

        if (watcher.ProgressNotify)
            progress.StartTimer(watcher.Stream);
    }

    private void Refuse(WatchStream stream, string reason) => stream.Respond(new WatchBatch(WatchHub.NoWatchId, feed.Revision)
    {
        Created = true,
        Canceled = true,
        CancelReason = reason,
        RespondsToRequest = true,
    });

    private void Cancel(WatchStream stream, long watchId)
    {
        if (!stream.Watchers.TryGetValue(watchId, out Watcher? watcher))
        {
            stream.SkipResponse();
            return;
        }

        streams.RemoveWatcher(watcher);
        stream.Respond(new WatchBatch(watchId, feed.Revision) { Canceled = true, RespondsToRequest = true });
    }

    private sealed class Request(RequestKind kind, WatchStream stream, long notBefore)
    {
        public RequestKind Kind { get; } = kind;

        public WatchStream Stream { get; } = stream;

        /// <summary>The revision that the hub must have reached before it executes the request.</summary>
        public long NotBefore { get; } = notBefore;

        public WatchCreate Create { get; init; }

        public long WatchId { get; init; }

        public string Reason { get; init; } = "";
    }
}
