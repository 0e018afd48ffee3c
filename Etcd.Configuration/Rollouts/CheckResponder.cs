using System.Diagnostics;
using System.Threading.Channels;
using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Reporting;

namespace Etcd.Configuration.Rollouts;

/// <summary>
/// Responds to check requests: it validates each requested candidate and reports the verdict. It never runs a candidate,
/// whatever the request says. It may drop any request, because the driver repeats it.
/// </summary>
internal sealed class CheckResponder(
    IEtcdClient client, IReadOnlyList<string> layers, CandidateRunner runner, StatusReporter reporter, TimeProvider clock)
{
    private const int ChecksMax = 32;
    private const int RefusalCharsMax = 4096;

    // A validator that hangs keeps its thread. Further requests wait in the queue.
    private const int RunningMax = 4;

    // Verdicts are dropped after this idle time, so that they do not enlarge the reports of ordinary changes.
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(10);

    private readonly string[] _layers = [.. RolloutKeys.Outermost(layers)];
    private readonly Channel<EtcdKeyValue> _requests =
        Channel.CreateBounded<EtcdKeyValue>(new BoundedChannelOptions(ChecksMax) { FullMode = BoundedChannelFullMode.DropOldest });

    // The layers whose requests it may not read. Also the lock for reporting.
    private readonly HashSet<string> _denied = [];
    private volatile CheckVerdict[] _verdicts = [];

    /// <summary>
    /// Whether the responder accepts no requests, because the maximum number of checks are running and all of them hang.
    /// </summary>
    public bool IsStuck { get; private set; }

    /// <summary>A folder's requests arrive on the watch of its candidates. Only a single key needs a watch of its own.</summary>
    public Task RunAsync(CancellationToken cancellation) =>
        Task.WhenAll(
            [RespondAsync(cancellation), .. _layers.Where(static layer => !layer.EndsWith('/')).Select(key => WatchAsync(key, cancellation))]);

    /// <summary>Queues the requests in a batch. Any thread.</summary>
    public void OnBatch(EtcdWatchBatch batch)
    {
        foreach (EtcdWatchEvent put in batch.Events.Where(static e => e.Type == EtcdEventType.Put && RolloutKeys.IsCheck(e.Key)))
            _requests.Writer.TryWrite(put.KeyValue);
    }

    private static EtcdRange RequestsOf(string layer) =>
        layer.EndsWith('/') ? RolloutKeys.CandidatesOf(layer) : EtcdRange.Single(RolloutKeys.Check(layer));

    private Task WatchAsync(string layer, CancellationToken cancellation) => RetriedWatch.RunAsync(
        client,
        RequestsOf(layer),
        batch =>
        {
            Report(() => _denied.Remove(layer));
            OnBatch(batch);
        },
        failure => Report(() => _denied.UnionWith(failure is EtcdAuthException ? [layer] : [])),
        clock,
        cancellation);

    private async Task RespondAsync(CancellationToken cancellation)
    {
        List<(string Id, Task Task)> running = [];
        while (true)
        {
            if (running.Count == RunningMax)
                await WaitForAnyAsync(Task.WhenAny(running.Select(static check => check.Task)), cancellation).ConfigureAwait(false);
            EtcdKeyValue? request = await NextAsync(mayHaveVerdicts: running.Count + _verdicts.Length > 0, cancellation).ConfigureAwait(false);
            running.RemoveAll(static check => check.Task.IsCompleted);
            if (request is null)
            {
                Report(() => _verdicts = []);
            }
            else if (Candidate.Parse(request, RolloutKeys.Check) is { Id.Length: <= 64 } part
                && !running.Exists(check => check.Id == part.Id) && !_verdicts.Any(known => known.Id == part.Id))
            {
                running.Add((part.Id, ReportVerdictAsync(part, request.ModRevision, cancellation)));
            }
        }
    }

    private async Task WaitForAnyAsync(Task ended, CancellationToken cancellation)
    {
        await ended.WaitAsync(IdleTime, clock, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        IsStuck = !ended.IsCompleted;
        await ended.ConfigureAwait(false);
        IsStuck = false;
    }

    private async Task ReportVerdictAsync(Candidate part, long revision, CancellationToken cancellation)
    {
        if (await JudgeAsync(part, revision, cancellation).ConfigureAwait(false) is { } verdict)
            Report(() => _verdicts = [.. _verdicts.TakeLast(ChecksMax - 1), verdict]);
    }

    /// <returns>The next request; null if there may be verdicts to drop and no request has arrived for a while.</returns>
    private async Task<EtcdKeyValue?> NextAsync(bool mayHaveVerdicts, CancellationToken cancellation)
    {
        using var idle = new CancellationTokenSource(mayHaveVerdicts ? IdleTime : Timeout.InfiniteTimeSpan, clock);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(idle.Token, cancellation);
        await ((Task)_requests.Reader.WaitToReadAsync(limit.Token).AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
        return _requests.Reader.TryRead(out EtcdKeyValue? request) ? request : null;
    }

    private async Task<CheckVerdict?> JudgeAsync(Candidate part, long revision, CancellationToken cancellation)
    {
        try
        {
            Candidate candidate = await ReadAllScopesAsync(part, revision, cancellation).ConfigureAwait(false);
            (CandidateState? state, string? reason, _) = await runner.CheckAsync(candidate, cancellation).ConfigureAwait(false);
            return state is null ? null : new(part.Id, state == CandidateState.Refused ? string.Concat((reason ?? "").Take(RefusalCharsMax)) : null);
        }
        catch (EtcdException)
        {
            return null;
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            return new(part.Id, $"Trying it failed with {FailureCause.Of(e)}.");
        }
    }

    // Read at the request's revision: one txn wrote all scopes, and another check may have overwritten them since.
    private async Task<Candidate> ReadAllScopesAsync(Candidate part, long revision, CancellationToken cancellation)
    {
        // The activity keeps this request out of traces, because the application did not make it.
        using Activity unrecorded = new Activity("etcd.configuration.candidate").Start();
        var options = new EtcdRangeOptions { Revision = revision, MinModRevision = revision };
        EtcdOp<EtcdRangeResult>[] reads = [.. _layers.Select(layer => EtcdOp.Get(RequestsOf(layer), options))];
        EtcdTxnResult result = await client.Kv.CommitAsync(new EtcdTxn().Then([.. reads]), null, cancellation).ConfigureAwait(false);
        IEnumerable<EtcdKeyValue> items = reads.SelectMany(read => result.ResultOf(read).Items);
        return Candidate.Merge([part, .. items.Select(static item => Candidate.Parse(item, RolloutKeys.Check)).OfType<Candidate>()])!;
    }

    private void Report(Action change)
    {
        lock (_denied)
        {
            change();
            reporter.Report(_denied.Count == 0 ? _verdicts : null);
        }
    }
}
