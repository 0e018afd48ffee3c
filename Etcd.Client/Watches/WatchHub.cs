using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// Keeps one Watch call open for all substreams while there are any, to one endpoint at a time. A slow substream cannot hold up the others: if its
/// buffer is full, it is cancelled on the server and recreated once its reader has caught up. Safe for concurrent use.
/// </summary>
internal sealed class WatchHub(EtcdConnection connection, bool requireLeader) : IAsyncDisposable
{
    private const string Operation = "watch";
    private const int RefusedTokensMax = 3;
    private const int ResponsesAtOnceMax = 64;
    private const int EventsAtOnceMax = 256;
    private const int ProgressRequestsMax = 4;

    private static readonly TimeSpan ProgressWait = TimeSpan.FromSeconds(1);

    // Some programs open one watch after the other, for example to wait for locks. They should not pay for a stream each time.
    private static readonly TimeSpan UnusedMax = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly HashSet<Substream> _substreams = [];

    // One object for all successive streams, because channels cache data per method.
    private readonly Method<WatchRequest, WatchResponseFields> _method = RpcMethods.Watch(new WatchResponseReader());
    private WatchSession? _session;
    private Task _loop = Task.CompletedTask;
    private bool _loops;
    private long _lastId;
    // Endpoints that would refuse again.
    private readonly List<Endpoint> _refusing = [];

    // The endpoints at which the stream has failed since it last worked. Without this, the nearest endpoint would get every
    // attempt.
    private readonly List<Endpoint> _tried = [];
    private int _refusedTokens;
    private int _responsesTaken;
    private int _eventsTaken;

    /// <summary>Resumes the readers of all watches.</summary>
    public WatchReaderScheduler ReaderScheduler { get; } = new(connection.Time.ForDeadlines);

    public void Add(Substream substream)
    {
        lock (_gate)
        {
            if (connection.IsDisposed)
            {
                substream.End(new ObjectDisposedException(nameof(EtcdClient)));
                return;
            }

            _substreams.Add(substream);
            Telemetry.WatchesChanged(1);
            if (_session is { } session)
            {
                session.Create(substream, ++_lastId);
            }
            else if (!_loops)
            {
                _loops = true;
                _loop = Background.Run(RunAsync);
            }
        }
    }

    public void Remove(Substream substream)
    {
        lock (_gate)
        {
            if (!Drop(substream))
                return;
            _session?.Cancel(substream);
            CloseIfUnused();
        }
    }

    /// <summary>Resumes a paused substream that has room again.</summary>
    public void Resume(Substream substream)
    {
        lock (_gate)
        {
            if (_substreams.Contains(substream) && substream.Request == 0)
                _session?.Create(substream, ++_lastId);
        }
    }

    public void RequestProgress()
    {
        lock (_gate)
        {
            if (_session is not { } session)
                return;
            session.RequestProgress();
            if (session.IsRewinding || session.StartingLater.FirstOrDefault() is not { } later)
                return;
            session.IsRewinding = true;
            _ = Background.Run(() => RewindAsync(session, later));
        }
    }

    /// <summary>Waits for the loop to end. The client's disposal has already cancelled it.</summary>
    public async ValueTask DisposeAsync()
    {
        Task loop;
        lock (_gate)
            loop = _loop;
        await loop.ConfigureAwait(false);
        EndAll(new ObjectDisposedException(nameof(EtcdClient)));
    }

    private bool Drop(Substream substream)
    {
        if (!_substreams.Remove(substream))
            return false;
        Telemetry.WatchesChanged(-1);
        return true;
    }

    private void EndAll(Exception failure)
    {
        lock (_gate)
        {
            foreach (Substream substream in _substreams)
            {
                substream.End(failure);
                Telemetry.WatchesChanged(-1);
            }

            _substreams.Clear();
        }
    }

    // Ends the watches that no member has accepted yet, because no member will. Established watches keep waiting, as after any lost
    // connection, because the certificate may be replaced.
    private void EndUnaccepted(EtcdException failure)
    {
        lock (_gate)
        {
            foreach (Substream substream in _substreams.Where(substream => !substream.Created.IsCompleted).ToArray())
            {
                Drop(substream);
                substream.End(failure);
            }
        }
    }

    private async Task RunAsync()
    {
        var retry = new RetryTimer(connection.Options.Retry, connection.Time);
        while (!TryEndLoop())
        {
            if (await RunSessionAsync(retry).ConfigureAwait(false) is not { } failure)
                continue;
            if (!MayRetry(failure))
            {
                _refusedTokens = 0;
                EndAll(failure);
                continue;
            }

            if (failure.Advice == RetryAdvice.Elsewhere && !connection.Pool.HasOtherThan(_refusing))
            {
                _refusing.Clear();
                EndUnaccepted(failure);
            }

            Telemetry.Reconnected(Operation);
            if (!retry.TrySkip(failure, connection.Pool.Count))
                await retry.WaitAsync(connection.Ending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private bool TryEndLoop()
    {
        lock (_gate)
        {
            if (_substreams.Count != 0 && !connection.IsDisposed)
                return false;
            _loops = false;
            return true;
        }
    }

    // Follows clientv3, which resumes after Unavailable and Internal.
    private bool MayRetry(EtcdException failure)
    {
        if (failure.Advice == RetryAdvice.WithNewToken)
            return connection.Tokens.IsTemporary(failure) || ++_refusedTokens <= RefusedTokensMax;
        return failure.IsTransient || failure.Advice == RetryAdvice.Elsewhere || failure.Code is StatusCode.Internal or StatusCode.Cancelled;
    }

    /// <summary>Runs one call until it ends; returns null if no substream needs it any more, or there is a newer token.</summary>
    private async Task<EtcdException?> RunSessionAsync(RetryTimer retry)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(connection.Ending);
        Endpoint? endpoint = null;
        CallHeaders? headers = null;
        Task writing = Task.CompletedTask;
        try
        {
            (headers, CallOptions options) = await connection.CallExecutor.StreamOptionsAsync(requireLeader, ending.Token).ConfigureAwait(false);
            endpoint = connection.Pool.Enter(_tried);
            using CancellationTokenSource attempt = endpoint.CancelOnHang(ending.Token);
            using AsyncDuplexStreamingCall<WatchRequest, WatchResponseFields> call =
                endpoint.Streams.AsyncDuplexStreamingCall(_method, null, options.WithCancellationToken(attempt.Token));
            WatchSession session = Open(ending);
            headers.WhenReplaced(() => _ = LeaveAsync(session), ending.Token);
            writing = session.WriteAsync(call.RequestStream, ending.Token);
            while (await NextAsync(call.ResponseStream, attempt.Token).ConfigureAwait(false))
            {
                connection.CallExecutor.NoteSuccess(endpoint, hasLeader: requireLeader);
                _refusing.Clear();
                _tried.Clear();
                retry.Reset();
                Take(session, call.ResponseStream.Current, endpoint.Address.Text);
            }

            return OnStreamFailed(ErrorMapper.FromTable(EtcdErrors.WatchCanceled, null, endpoint.Address.Text, changes: false), endpoint, headers);
        }
        catch (Exception) when (ending.IsCancellationRequested || connection.IsDisposed)
        {
            return null;
        }
        catch (Exception e) when (CallExecutor.Translate(e, endpoint, changes: false, CancellationToken.None) is EtcdException failure)
        {
            return OnStreamFailed(failure, endpoint, headers);
        }
        catch (Exception e)
        {
            // Report any exception to the readers; otherwise they would wait forever.
            return new EtcdException("The watch stream failed.", e);
        }
        finally
        {
            Close();
            ReaderScheduler.Start();
            await ending.CancelAsync().ConfigureAwait(false);
            await writing.ConfigureAwait(false);
            endpoint?.Leave();
        }
    }

    // Resume readers only after draining all responses that have arrived: a put that concerns many watches arrives as many responses, and waking a
    // thread for each would cost more than everything else. But the first readers should not wait for thousands of responses, and a watch that reads
    // the past gets a thousand events per response: its buffer would be full before its reader resumes.
    private Task<bool> NextAsync(IAsyncStreamReader<WatchResponseFields> responses, CancellationToken cancellation)
    {
        Task<bool> next = responses.MoveNext(cancellation);
        if (!next.IsCompleted || ++_responsesTaken >= ResponsesAtOnceMax || _eventsTaken >= EventsAtOnceMax)
        {
            (_responsesTaken, _eventsTaken) = (0, 0);
            ReaderScheduler.Start();
        }

        return next;
    }

    private EtcdException? OnStreamFailed(EtcdException failure, Endpoint? endpoint, CallHeaders? headers)
    {
        connection.CallExecutor.NoteFailure(failure, endpoint, headers);
        if (endpoint is not null && !_tried.Contains(endpoint))
            _tried.Add(endpoint);
        if (failure.Advice == RetryAdvice.Elsewhere && endpoint is not null)
            _refusing.Add(endpoint);
        if (_substreams.Count == 0)
            return null;
        ClientLog.WatchStreamBroke(connection.Log, endpoint?.Address.Text ?? "none", _substreams.Count, failure.Message);
        return failure;
    }

    private WatchSession Open(CancellationTokenSource ending)
    {
        var session = new WatchSession(ending);
        lock (_gate)
        {
            _session = session;
            foreach (Substream substream in _substreams)
            {
                if (!substream.IsPaused)
                    session.Create(substream, ++_lastId);
            }

            if (_substreams.Count == 0)
                session.Close();
        }

        return session;
    }

    // A member ignores progress requests while any watch of the stream starts after the store's revision. A watch for changes from now on
    // does so until the next write. So such watches are recreated at the store's revision. That is done only on demand, because a watch
    // that starts in the past takes etcd up to 100 ms to catch up.
    private async Task RewindAsync(WatchSession session, Substream later)
    {
        long? revision = null;
        try
        {
            revision = (await ReadHeaderAsync(later, connection.Ending).ConfigureAwait(false)).Revision;
        }
        catch (EtcdAuthException)
        {
            // On etcd, a watch outlives its permission. The revision that the stream has reported will do.
            revision = 0;
        }
        catch (Exception e) when (e is EtcdException or OperationCanceledException or ObjectDisposedException)
        {
            // The next progress request tries again.
        }

        lock (_gate)
        {
            session.IsRewinding = false;
            if (_session != session || revision is null)
                return;
            session.Reached = Math.Max(session.Reached, revision.Value);
            // A start revision of 0 would mean "from now on".
            foreach (Substream substream in session.Reached == 0 ? [] : session.StartingLater.ToArray())
                Recreate(session, substream, session.Reached);
        }
    }

    private void Recreate(WatchSession session, Substream substream, long? start)
    {
        session.Cancel(substream);
        substream.Detach();
        substream.IsRecreated = true;
        session.Create(substream, ++_lastId, start);
    }

    // It asks for a key that the user may read.
    private async Task<EtcdHeader> ReadHeaderAsync(Substream substream, CancellationToken ending)
    {
        var question = new RangeRequest { Key = substream.FirstKey, CountOnly = true };
        return (await connection.CallExecutor.CallAsync(RpcMethods.Range, question, null, ending).ConfigureAwait(false)).Header;
    }

    // A member ignores a progress request while any watch lags, or starts in the future.
    private async Task LeaveAsync(WatchSession session)
    {
        for (int requests = 0; ; requests++)
        {
            lock (_gate)
            {
                if (_session != session)
                    return;
                if (requests < ProgressRequestsMax)
                    session.CloseAfterProgress();
                else
                    session.Close();
            }

            await Task.Delay(ProgressWait, connection.Time.ForRetries).ConfigureAwait(false);
        }
    }

    private void Close()
    {
        lock (_gate)
        {
            _session = null;
            foreach (Substream substream in _substreams)
                substream.Detach();
        }
    }

    private void CloseIfUnused()
    {
        if (_substreams.Count != 0 || _session is not { ClosesSoon: false } session)
            return;
        session.ClosesSoon = true;
        _ = CloseLaterAsync(session, connection.Ending);
    }

    private async Task CloseLaterAsync(WatchSession session, CancellationToken ending)
    {
        await Task.Delay(UnusedMax, connection.Time, ending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            session.ClosesSoon = false;
            if (_session == session && _substreams.Count == 0)
                session.Close();
        }
    }

    private void Take(WatchSession session, WatchResponseFields news, string endpoint)
    {
        _eventsTaken += news.Events.Count;
        lock (_gate)
        {
            session.Reached = Math.Max(session.Reached, news.Revision);
            if (news.Created)
                TakeCreated(session, news, endpoint);
            else if (news.Canceled || news.CompactRevision != 0)
                TakeCanceled(session, news, endpoint);
            else if (news.WatchId < 0)
                session.TakeProgress(news.Revision);
            else if (session.Find(news.WatchId) is { } substream && !substream.TryTake(news))
                Pause(session, substream);
        }
    }

    private void TakeCreated(WatchSession session, WatchResponseFields news, string endpoint)
    {
        if (news.Canceled)
        {
            session.Refused(ReasonOf(news, endpoint));
        }
        else
        {
            _refusedTokens = 0;
            if (session.TakeCreated(news.WatchId) is { } created)
                Accept(session, created, news, endpoint);
        }

        while (session.TryTakeRefused(out Substream? refused, out EtcdException? reason))
        {
            if (refused is not null)
                End(session, refused, reason!);
        }

        session.SendWaiting();
    }

    private void Accept(WatchSession session, Substream substream, WatchResponseFields news, string endpoint)
    {
        if (!substream.BelongsTo(news.ClusterId))
        {
            EndAsClusterChanged(session, substream, new EtcdClusterChangedException(substream.ClusterId, news.ClusterId, endpoint));
            return;
        }

        if (news.Revision < substream.Known)
            VerifyRevision(session, substream);
        substream.OnCreated(news.ClusterId, news.Revision);
    }

    // The watch knows a higher revision than the member has. Either the member lags and will report events once it has caught up,
    // or its data was replaced and it would stay silent until the new data reaches the old revision. A linearizable read decides
    // which.
    private void VerifyRevision(WatchSession session, Substream substream)
    {
        session.AheadOfMember.Add((substream, substream.Known));
        if (session.AheadOfMember.Count != 1)
            return;
        CancellationToken ending = connection.Ending;
        _ = Background.Run(() => ReadClusterRevisionAsync(session, ending));
    }

    private async Task ReadClusterRevisionAsync(WatchSession session, CancellationToken ending)
    {
        var retry = new RetryTimer(connection.Options.Retry, connection.Time);
        // Take the known revisions before asking: events that arrive meanwhile may be newer than the response.
        (Substream Substream, long Known)[] doubted = Settle(session, [], default);
        while (doubted.Length != 0 && !ending.IsCancellationRequested)
        {
            try
            {
                doubted = Settle(session, doubted, await ReadHeaderAsync(doubted[0].Substream, ending).ConfigureAwait(false));
            }
            catch (EtcdException)
            {
                await retry.WaitAsync(ending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                doubted = Settle(session, [], default);
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
            {
                return;
            }
        }
    }

    /// <summary>Ends the checked substreams that know a higher revision than the cluster has.</summary>
    /// <returns>The substreams that have been added for checking since; empty if the stream has ended.</returns>
    private (Substream Substream, long Known)[] Settle(WatchSession session, (Substream Substream, long Known)[] asked, EtcdHeader found)
    {
        lock (_gate)
        {
            if (_session != session)
                return [];
            session.AheadOfMember.RemoveRange(0, asked.Length);
            // A proxy may omit the revision.
            foreach ((Substream substream, long known) in asked)
            {
                if (found.Revision != 0 && known > found.Revision && substream.BelongsTo(found.ClusterId) && _substreams.Contains(substream))
                    EndAsClusterChanged(session, substream, new EtcdClusterChangedException(substream.ClusterId, known, found.Revision));
            }

            return [.. session.AheadOfMember];
        }
    }

    // Ends a substream whose revisions belong to data that no longer exists.
    private void EndAsClusterChanged(WatchSession session, Substream substream, EtcdClusterChangedException reason)
    {
        session.Cancel(substream);
        Drop(substream);
        substream.End(reason);
        CloseIfUnused();
    }

    private void TakeCanceled(WatchSession session, WatchResponseFields news, string endpoint)
    {
        // No substream is found if this is the response to a cancel request.
        if (session.Find(news.WatchId) is not { } substream)
            return;
        // The compaction took only revisions that a rewound watch does not need.
        if (news.CompactRevision > substream.StreamStart && news.CompactRevision <= substream.NextRevision)
        {
            Recreate(session, substream, null);
            return;
        }

        EtcdException reason = ReasonOf(news, endpoint);
        // A member keeps a compacted watch until it is cancelled, and reports no progress for its stream meanwhile.
        if (reason is EtcdCompactedException)
            session.Cancel(substream);
        End(session, substream, reason);
    }

    // If a new token or another member can help, the whole stream fails and all its watches resume elsewhere.
    private static EtcdException ReasonOf(WatchResponseFields news, string endpoint)
    {
        EtcdException reason = news.CompactRevision != 0
            ? Compacted(news.CompactRevision, endpoint)
            : ErrorMapper.FromReason(news.CancelReason, endpoint);
        if (reason.Advice != RetryAdvice.No)
            throw reason;
        return news is { CompactRevision: 0, CancelReason.Length: 0 }
            ? throw ErrorMapper.FromTable(EtcdErrors.WatchCanceled, null, endpoint, changes: false)
            : reason;
    }

    private void End(WatchSession session, Substream substream, EtcdException reason)
    {
        session.Forget(substream);
        Drop(substream);
        substream.End(connection.CallExecutor.Explain(reason, Operation, substream.ToRequest()));
        CloseIfUnused();
    }

    private static EtcdCompactedException Compacted(long revision, string endpoint) => new(
        new Failure
        {
            Message = EtcdErrors.Compacted.Text,
            Code = EtcdErrors.Compacted.Code,
            ErrorId = EtcdErrorId.Compacted,
            Endpoint = endpoint,
        },
        revision);

    private void Pause(WatchSession session, Substream substream)
    {
        Telemetry.WatchPaused();
        ClientLog.WatchPaused(connection.Log, substream.NextRevision);
        session.Cancel(substream);
    }
}
