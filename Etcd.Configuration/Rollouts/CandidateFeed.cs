using System.Diagnostics;
using System.Threading.Channels;
using Etcd.Client;
using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Rollouts;

/// <summary>
/// Reads the rollout candidate for a provider's layers. Watches only trigger the reads: a linearizable read sees all scopes of
/// a rollout at one revision, and proves that the candidate still exists.
/// </summary>
internal sealed class CandidateFeed(IEtcdClient client, IReadOnlyList<string> layers, TimeProvider clock)
{
    private readonly Channel<bool> _wakeUps =
        Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
    private (EtcdKey, long)[] _versions = [];
    private Candidate? _known;

    /// <summary>False if the latest read proves that the previous candidate was not committed.</summary>
    public bool MayBeCommitted { get; private set; }

    /// <summary>Ends the current or next <see cref="WaitAsync"/>. Thread-safe.</summary>
    public void Wake() => _wakeUps.Writer.TryWrite(true);

    /// <summary>Watches for candidates, and passes checks on. If a watch fails, the next read finds the same cause, and reports it.</summary>
    public Task WatchAsync(CheckResponder checks, CancellationToken cancellation) =>
        Task.WhenAll(RolloutKeys.Outermost(layers).Select(layer =>
            RetriedWatch.RunAsync(client, RolloutKeys.CandidatesOf(layer), batch => OnBatch(batch, checks), _ => Wake(), clock, cancellation)));

    public async Task WaitAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        using var timer = new CancellationTokenSource(timeout, clock);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellation);
        Task rung = _wakeUps.Reader.ReadAsync(limit.Token).AsTask();
        await rung.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // Do not throw after consuming a wake-up, or it would be lost.
        if (!rung.IsCompletedSuccessfully)
            cancellation.ThrowIfCancellationRequested();
    }

    /// <summary>Returns the oldest rollout's candidate, with the changes of all its scopes; null if there is none.</summary>
    /// <exception cref="EtcdException">The read failed.</exception>
    public async Task<Candidate?> ReadAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        // The activity keeps this request out of traces, because the application did not make it.
        using Activity unrecorded = new Activity("etcd.configuration.candidate").Start();
        CandidateChange? witness = _known?.Changes.FirstOrDefault(change => layers.Any(layer => RolloutKeys.Covers(layer, change.Key)));
        EtcdKeyValue[] items = await ReadAsync(keysOnly: true, witness, timeout, cancellation).ConfigureAwait(false);
        if (VersionsOf(items).SequenceEqual(_versions))
            return _known;

        items = items.Length == 0 ? [] : await ReadAsync(keysOnly: false, witness, timeout, cancellation).ConfigureAwait(false);
        _versions = VersionsOf(items);
        return _known = Candidate.OldestIn(items);
    }

    /// <summary>Returns the candidate at a revision, or at the latest for 0.</summary>
    /// <exception cref="EtcdException">The read failed.</exception>
    public async Task<Candidate?> ReadAtAsync(long revision, TimeSpan timeout, CancellationToken cancellation)
    {
        using Activity unrecorded = new Activity("etcd.configuration.candidate").Start();
        EtcdOp<EtcdRangeResult>[] reads = ReadsOf(new EtcdRangeOptions { Revision = revision });
        EtcdTxnResult result = await client.Kv.CommitAsync(new EtcdTxn().Then([.. reads]), new EtcdCallOptions { Timeout = timeout }, cancellation)
            .ConfigureAwait(false);
        return Candidate.OldestIn(reads.SelectMany(read => result.ResultOf(read).Items));
    }

    private EtcdOp<EtcdRangeResult>[] ReadsOf(EtcdRangeOptions options) =>
        [.. RolloutKeys.Outermost(layers).Select(layer => EtcdOp.Get(RolloutKeys.CandidatesOf(layer), options))];

    private static (EtcdKey, long)[] VersionsOf(EtcdKeyValue[] items) => [.. items.Select(static item => (item.Key, item.ModRevision))];

    private async Task<EtcdKeyValue[]> ReadAsync(bool keysOnly, CandidateChange? witness, TimeSpan timeout, CancellationToken cancellation)
    {
        EtcdOp<EtcdRangeResult>[] reads = ReadsOf(new EtcdRangeOptions { KeysOnly = keysOnly });
        // A commit changes all of a candidate's keys, so reading one of them distinguishes a commit from an abort.
        EtcdOp<EtcdRangeResult>[] stored = witness is null ? [] : [EtcdOp.Get(witness.Key, new EtcdRangeOptions { KeysOnly = true })];
        EtcdTxnResult result =
            await client.Kv.CommitAsync(new EtcdTxn().Then([.. reads, .. stored]), new EtcdCallOptions { Timeout = timeout }, cancellation)
            .ConfigureAwait(false);
        MayBeCommitted = witness is null || (result.ResultOf(stored[0]).Items is [var item] ? item.ModRevision : 0) != witness.BaseRevision;
        return [.. reads.SelectMany(read => result.ResultOf(read).Items).Where(static found => !RolloutKeys.IsCheck(found.Key))];
    }

    private void OnBatch(EtcdWatchBatch batch, CheckResponder checks)
    {
        checks.OnBatch(batch);
        // A check must not make a canary sample early.
        if (batch.Events.Count == 0 || !batch.Events.All(static e => RolloutKeys.IsCheck(e.Key)))
            Wake();
    }
}
