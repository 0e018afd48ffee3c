using Etcd.Client;
using Etcd.Client.Hosting;

namespace Etcd.VirtualTime.Tests.Work;

/// <summary>Records every claim that user code was given, and checks the invariants of <see cref="WorkModel"/>.</summary>
internal sealed class WorkLedger
{
    private static readonly TimeSpan SkewMax = TimeSpan.FromSeconds(20);

    private readonly List<(EtcdPartition Partition, Func<bool> IsFrozen)> _serving = [];
    private readonly List<EtcdClaim> _claims = [];
    private readonly HashSet<EtcdClaim> _refused = [];
    private readonly List<string> _violations = [];
    private readonly Dictionary<string, int> _counts = [];

    public bool AllowsOverlap { get; set; }

    public IReadOnlyDictionary<string, int> Counts => _counts;

    public void Count(string what) => _counts[what] = _counts.GetValueOrDefault(what) + 1;

    /// <summary>A partition's service. Its predecessor must have stopped or know of its loss, unless that one's process is frozen or dead.</summary>
    public async Task ServeAsync(EtcdPartition partition, Func<bool> isFrozen, CancellationToken stopping)
    {
        if (!isFrozen() && !partition.IsLost && _serving.Any(s => s.Partition.Index == partition.Index && !s.IsFrozen() && !s.Partition.IsLost))
            _violations.Add($"two services run for partition {partition.Name}");
        _serving.Add((partition, isFrozen));
        _claims.Add(partition);
        Count("partition claims");
        await Task.Delay(Timeout.Infinite, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.Yield();
        _serving.Remove((partition, isFrozen));
    }

    public void Ran(EtcdOccurrence occurrence, DateTimeOffset now)
    {
        if (occurrence.Time > now + SkewMax)
            _violations.Add($"{occurrence.Time} ran at {now}");
        _claims.Add(occurrence);
        Count("occurrences");
    }

    public bool HasRunSince(DateTimeOffset time) => _claims.Any(claim => claim is EtcdOccurrence { IsTriggered: false } run && run.Time > time);

    /// <summary>Tries every fence ever issued at one revision, as if no holder had ever stopped writing.</summary>
    /// <returns>The claims that pass.</returns>
    public async Task<EtcdClaim[]> CheckFencesAsync(IEtcdClient client, CancellationToken cancellation)
    {
        EtcdClaim[] claims = [.. _claims];
        // Nested, to stay within the limit of operations.
        EtcdOp<EtcdTxnResult>[][] tries = [.. claims.Select(static claim => EtcdOp.Txn(new EtcdTxn().If(claim.StillHeld))).Chunk(32)];
        EtcdOp<EtcdTxnResult>[] chunks = [.. tries.Select(static chunk => EtcdOp.Txn(new EtcdTxn().Then(chunk)))];
        EtcdTxnResult result = await client.Kv.CommitAsync(new EtcdTxn().Then(chunks), null, cancellation);
        EtcdClaim[] passing = [.. claims.Where((_, i) => result.ResultOf(chunks[i / 32]).ResultOf(tries[i / 32][i % 32]).Succeeded)];

        Assert.Empty(_violations);
        Assert.DoesNotContain(passing, _refused.Contains);
        foreach (EtcdClaim _ in claims.Except(passing).Where(_refused.Add))
            Count("refused by the fence");
        foreach (EtcdClaim claim in passing.Where(claim => claim is EtcdPartition || !AllowsOverlap))
        {
            Assert.DoesNotContain(claims, other =>
                other != claim && (other as EtcdPartition)?.Index == (claim as EtcdPartition)?.Index && other.FencingRevision >= claim.FencingRevision);
        }

        return passing;
    }
}
