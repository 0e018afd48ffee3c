using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Primitives;

namespace Etcd.Server.Watch;

/// <content>Requests of streams, executed in the order in which they were posted.</content>
internal sealed partial class WatchHub
{
    // The texts are etcd's; clients see them as cancel_reason.
    private const string CompactedText = "etcdserver: mvcc: required revision has been compacted";
    private const string EmptyRangeText = "mvcc: watcher range is empty";
    private const string DuplicateIdText = "mvcc: duplicate watch ID provided on the WatchStream";

    private const int RequestsPerRunMax = 1024;

    private static readonly byte[] SmallestKey = [0];

    private readonly PeekableQueue<Request> _requests = new();
    private readonly HashSet<WatchStream> _streams = [];

    private enum RequestKind : byte
    {
        Create,
        Refuse,
        Cancel,
        Progress,
        Resume,
        Close,
    }

    internal void PostCreate(WatchStream stream, in WatchCreate create) => _requests.Enqueue(new Request(RequestKind.Create, stream, _history.CurrentRevision)
    {
        Create = create with { Key = create.Key.ToArray(), RangeEnd = create.RangeEnd.ToArray() },
    });

    internal void PostRefuse(WatchStream stream, string reason) =>
        _requests.Enqueue(new Request(RequestKind.Refuse, stream, _history.CurrentRevision) { Reason = reason });

    internal void PostCancel(WatchStream stream, long watchId) =>
        _requests.Enqueue(new Request(RequestKind.Cancel, stream, _history.CurrentRevision) { WatchId = watchId });

    internal void PostProgress(WatchStream stream) => _requests.Enqueue(new Request(RequestKind.Progress, stream, _history.CurrentRevision));

    // The rest are internal requests: no client calls Submit for them, so they wake the hub themselves.

    internal void PostResume(WatchStream stream) => Post(new Request(RequestKind.Resume, stream, 0));

    internal void PostClose(WatchStream stream) => Post(new Request(RequestKind.Close, stream, 0));

    private void Post(Request request)
    {
        _requests.Enqueue(request);
        Signal();
    }

    /// <summary>Executes queued requests, up to a limit per run so that new events do not have to wait.</summary>
    /// <returns>Whether more requests could be executed now.</returns>
    private bool RunRequests()
    {
        _requestWaits = false;
        for (int i = 0; i < RequestsPerRunMax; i++)
        {
            if (!_requests.TryPeek(out Request? request))
                return false;

            if (request.NotBefore > _revision)
            {
                TakeCommitted();
                if (request.NotBefore > _revision)
                {
                    // Readers can see that revision already, so its OnCommitted is on the way and will wake the hub.
                    _requestWaits = true;
                    return false;
                }
            }

            _requests.TryDequeue(out _);
            Run(request);
        }

        return true;
    }

    private void Run(Request request)
    {
        // A request was checked before it was posted. The hub must know that state, and access may have been lost since.
        TakeAuthChanges();
        if (request.Stream.HasEnded)
            return;

        switch (request.Kind)
        {
            case RequestKind.Create when request.Create.StartRevision >= 0 && !IsSignedIn(request.Stream):
                SignOut(request.Stream);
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
                ReportProgress(request.Stream);
                break;
            case RequestKind.Resume:
                Resume(request.Stream);
                break;
            default:
                Close(request.Stream);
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
            _ when !MayRead(stream, key, end) => EtcdErrors.PermissionDenied.StatusText,
            _ when end.IsEmptyFrom(key) => EmptyRangeText,
            _ when create.WatchId != 0 && stream.Watchers.ContainsKey(create.WatchId) => DuplicateIdText,
            _ => stream.WatcherReservation is { } call ? _admission.AddWatcher(call) : null,
        };
        if (refusal is not null)
        {
            stream.Release(create.KeyBytes);
            Refuse(stream, refusal);
            return;
        }

        var watcher = new Watcher(stream, ChooseId(stream, create.WatchId), key, end, create);
        _streams.Add(stream);
        stream.Watchers.Add(watcher.Id, watcher);
        stream.Respond(new WatchBatch(watcher.Id, _revision) { Created = true, RespondsToRequest = true });
        Start(watcher);
    }

    private static long ChooseId(WatchStream stream, long wanted)
    {
        if (wanted != 0)
            return wanted;

        while (stream.Watchers.ContainsKey(stream.NextId))
            stream.NextId++;

        return stream.NextId++;
    }

    private void Start(Watcher watcher)
    {
        if (watcher.StartRevision == 0 || watcher.StartRevision > _revision)
        {
            watcher.MinRevision = Math.Max(watcher.StartRevision, _revision + 1);
            EnterSynced(watcher);
        }
        else
        {
            watcher.MinRevision = watcher.StartRevision;
            Wait(watcher);
        }

        if (watcher.ProgressNotify)
            StartProgressTimer(watcher.Stream);
    }

    private EtcdError Refuse(Refusal reason, WatchStream stream) => _admission.Refusals.Refuse(reason, "/etcdserverpb.Watch/Watch", stream.Client);

    private void Refuse(WatchStream stream, string reason) => stream.Respond(new WatchBatch(NoWatchId, _revision)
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

        Remove(watcher);
        stream.Respond(new WatchBatch(watchId, _revision) { Canceled = true, RespondsToRequest = true });
    }

    private void Remove(Watcher watcher)
    {
        End(watcher);
        watcher.Stream.Watchers.Remove(watcher.Id);
        if (watcher.Stream.Watchers.Count == 0)
            _streams.Remove(watcher.Stream);
    }

    private void Resume(WatchStream stream)
    {
        foreach (Watcher watcher in stream.Blocked)
        {
            if (watcher.State == WatcherState.Blocked)
            {
                _blockedCount--;
                Wait(watcher);
            }
        }

        stream.Blocked.Clear();
        EndShare(stream);
    }

    private void Close(WatchStream stream)
    {
        foreach (Watcher watcher in stream.Watchers.Values)
            End(watcher);

        stream.HasEnded = true;
        stream.Watchers.Clear();
        stream.Blocked.Clear();
        _streams.Remove(stream);
        StopProgressTimer(stream);
        Metrics.Closed(stream);
        _inbox.Listen(-1);
        if (!_inbox.HasListeners)
            _ring.Reset(_revision + 1);
    }

    private void End(Watcher watcher)
    {
        switch (watcher.State)
        {
            case WatcherState.Synced:
                _synced.Remove(watcher);
                break;
            case WatcherState.Lagging:
                StopWaiting(watcher);
                break;
            case WatcherState.Blocked:
                _blockedCount--;
                break;
        }

        if (watcher.Stream.WatcherReservation is { } call)
            _admission.RemoveWatcher(call);

        watcher.Stream.Release(watcher.KeyBytes);
        watcher.State = WatcherState.Ended;
        if (watcher.ProgressNotify)
            watcher.Stream.ProgressWatchers--;
    }

    private sealed class Request(RequestKind kind, WatchStream stream, long notBefore)
    {
        public RequestKind Kind { get; } = kind;

        public WatchStream Stream { get; } = stream;

        /// <summary>Execute once the hub has reached this revision.</summary>
        public long NotBefore { get; } = notBefore;

        public WatchCreate Create { get; init; }

        public long WatchId { get; init; }

        public string Reason { get; init; } = "";
    }
}
