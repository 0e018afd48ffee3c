using System.Collections.Immutable;

namespace Etcd.Client.Tests.Suites;

/// <summary>
/// Writes at random, rolls back to random revisions and seconds, and compares the store with a model that knows the keys of every revision. Members may
/// die meanwhile. A lock changes hands among the writes, and no rollback may change which fences hold.
/// </summary>
/// <param name="client">The client. Nobody else writes to the store.</param>
/// <param name="random">Draws everything, from a seed.</param>
/// <param name="clock">The clock of the members.</param>
public sealed class RollbackModel(EtcdClient client, Random random, TimeProvider clock)
{
    private const int Writers = 8;
    private const string Lock = "a/lock/";

    private static readonly string[] Prefixes = ["", "a/", "b/", "b/1"];

    private readonly List<State> _history = [];
    private readonly List<(string Key, long Revision)> _fences = [];
    private EtcdLeaseId _lease;
    private int _writes;
    private long _compacted;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private State Newest => _history[^1];

    private long Now => clock.GetUtcNow().ToUnixTimeSeconds();

    /// <summary>How many rollbacks changed something.</summary>
    public int Rollbacks { get; private set; }

    /// <summary>Begins with a store without keys.</summary>
    public async Task BeginAsync()
    {
        long revision = (await client.Kv.GetRangeAsync(EtcdRange.All, new EtcdRangeOptions { CountOnly = true }, Token)).Header.Revision;
        _history.Add(new State(revision, 0, Now, ImmutableSortedDictionary<string, string>.Empty));
        _compacted = revision;
        _lease = (await client.Leases.GrantAsync(TimeSpan.FromDays(1), cancellationToken: Token)).Id;
    }

    /// <summary>Some writers write at the same time, each several times.</summary>
    public async Task WriteAsync()
    {
        Write[][] plans =
            [DrawHandOver(), .. Enumerable.Range(0, Writers).Select(_ => Enumerable.Range(0, random.Next(1, 4)).Select(_ => Draw()).ToArray())];
        await Task.WhenAll(plans.Select(plan => Task.Run(async () =>
        {
            foreach (Write write in plan)
                await WriteAsync(write);
        })));
        Write[] all = [.. plans.SelectMany(plan => plan)];
        var done = all.Where(write => write.Revision > 0).ToDictionary(write => write.Revision);
        long revision = (await client.Kv.GetRangeAsync(EtcdRange.All, new EtcdRangeOptions { CountOnly = true }, Token)).Header.Revision;
        List<Write> open = [.. all.Where(write => write.Revision < 0)];
        for (long next = Newest.Revision + 1; next <= revision; next++)
        {
            if (!done.TryGetValue(next, out Write? write))
            {
                write = await FindAsync(open, next);
                open.Remove(write);
            }

            if (Has(write.Key, Lock) && write.Value is not null)
                _fences.Add((write.Key, next));
            Add(next, write.Earliest, write.Latest, write.Value is { } value ? Newest.Keys.SetItem(write.Key, value) : Newest.Keys.Remove(write.Key));
        }
    }

    /// <summary>Forgets some of the history.</summary>
    public async Task CompactAsync()
    {
        long revision = random.NextInt64(_compacted, Newest.Revision + 1);
        if (revision <= _compacted)
            return;

        await client.Kv.CompactAsync(revision, cancellationToken: Token);
        _compacted = revision;
    }

    /// <summary>Rolls back, and checks all keys.</summary>
    public async Task RollBackAsync()
    {
        string prefix = Prefixes[random.Next(Prefixes.Length)];
        (EtcdPointInTime to, State? target) = random.Next(2) == 0 ? DrawRevision() : DrawSecond();
        long earliest = Now;
        if (target is null)
        {
            await Assert.ThrowsAsync<EtcdCompactedException>(async () => await client.RollbackAsync(EtcdRange.Prefix(prefix), to, cancellationToken: Token));
            await CheckAsync(to);
            return;
        }

        var options = new EtcdRollbackOptions { KeepLeases = Has(Lock, prefix) };
        EtcdRollbackResult result = await client.RollbackAsync(EtcdRange.Prefix(prefix), to, options, Token);
        Assert.Equal(Locks(Newest).Except(Locks(target)).Where(key => Has(key, prefix)), result.Leased.Select(key => key.ToString()));
        Assert.Equal(Locks(target).Except(Locks(Newest)).Where(key => Has(key, prefix)), result.LeftOut.Select(key => key.ToString()));
        Assert.Equal((target.Revision, Newest.Revision), (result.Revision, result.RevisionBefore));
        Assert.Empty(result.Kept);
        ImmutableSortedDictionary<string, string> keys = Newest.Keys.RemoveRange(Newest.Keys.Keys.Where(key => Has(key, prefix) && !Has(key, Lock)))
            .AddRange(target.Keys.Where(pair => Has(pair.Key, prefix) && !Has(pair.Key, Lock)));
        if (result.RestoredCount + result.DeletedCount > 0)
        {
            // All keys fit one transaction.
            Add(Newest.Revision + 1, earliest, Now, keys);
            Rollbacks++;
        }

        Assert.Equal(keys, Newest.Keys);
        await CheckAsync(to);
    }

    private static bool Has(string key, string prefix) => key.StartsWith(prefix, StringComparison.Ordinal);

    private static IEnumerable<string> Locks(State state) => state.Keys.Keys.Where(key => Has(key, Lock));

    private Write[] DrawHandOver() =>
        random.Next(2) == 0 ? [] : [.. Locks(Newest).Select(key => new Write(key, null)), new Write($"{Lock}{++_writes}", "held")];

    private void Add(long revision, long earliest, long latest, ImmutableSortedDictionary<string, string> keys) =>
        _history.Add(new State(revision, Math.Max(earliest, Newest.Earliest), Math.Max(latest, Newest.Latest), keys));

    private Write Draw() => new(
        $"{(random.Next(2) == 0 ? 'a' : 'b')}/{random.Next(20)}", random.Next(4) == 0 ? null : random.Next(3) == 0 ? "same" : $"v{++_writes}");

    private async Task WriteAsync(Write write)
    {
        write.Earliest = Now;
        try
        {
            if (write.Value is { } value)
            {
                var options = new EtcdPutOptions { Lease = Has(write.Key, Lock) ? _lease : EtcdLeaseId.None };
                write.Revision = (await client.Kv.PutAsync(write.Key, value, options, Token)).Revision;
            }
            else
            {
                EtcdDeleteResult deleted = await client.Kv.DeleteAsync(EtcdRange.Single(write.Key), cancellationToken: Token);
                write.Revision = deleted.Deleted == 0 ? 0 : deleted.Revision;
            }
        }
        catch (EtcdException e) when (e.OutcomeUnknown || e.IsTransient)
        {
            write.Revision = -1;
        }

        write.Latest = Now;
    }

    /// <summary>Finds the unanswered write that made a revision.</summary>
    private async Task<Write> FindAsync(List<Write> open, long revision)
    {
        foreach (Write write in open)
        {
            EtcdKeyValue? found = await client.Kv.GetAsync(write.Key, new EtcdGetOptions { Revision = revision }, Token);
            bool isIt = write.Value is null ? found is null && Newest.Keys.ContainsKey(write.Key)
                : found?.ModRevision == revision && found.Value.ToString() == write.Value;
            if (isIt)
                return write;
        }

        throw new InvalidOperationException($"nobody wrote revision {revision}");
    }

    private (EtcdPointInTime To, State? Target) DrawRevision()
    {
        State target = _history[random.Next(FirstTarget(), _history.Count)];
        return (EtcdPointInTime.AtRevision(target.Revision), target.Revision < _compacted ? null : target);
    }

    private (EtcdPointInTime To, State? Target) DrawSecond()
    {
        long first = _history[FirstTarget()].Latest + 1;
        long second = Now < first ? 0 : random.NextInt64(first, Now + 1);
        // If a second began while a write was under way, nobody can say what the clock of the member showed.
        if (second == 0 || _history.Skip(1).Any(state => state.Earliest < second && second <= state.Latest))
            return DrawRevision();

        State target = _history.FindLast(state => state.Latest < second)!;
        return (EtcdPointInTime.At(DateTimeOffset.FromUnixTimeSeconds(second)), target.Revision < _compacted ? null : target);
    }

    /// <summary>Mostly the oldest state that was not compacted: a rollback that is refused shows little.</summary>
    private int FirstTarget() => random.Next(10) == 0 ? 0 : _history.FindIndex(state => state.Revision >= _compacted);

    private async Task CheckAsync(EtcdPointInTime to)
    {
        string[] found = [.. await client.Kv.ListAsync(EtcdRange.All, cancellationToken: Token).Select(item => $"{item.Key}={item.Value}").ToListAsync(Token)];
        string[] expected = [.. Newest.Keys.OrderBy(pair => pair.Key, StringComparer.Ordinal).Select(pair => $"{pair.Key}={pair.Value}")];
        Assert.True(expected.SequenceEqual(found), $"after a rollback to {to}: expected {string.Join(' ', expected)}, found {string.Join(' ', found)}");
        Assert.Equal(
            _fences.Where(fence => Newest.Keys.ContainsKey(fence.Key)),
            await client.Kv.ListAsync(EtcdRange.Prefix(Lock), cancellationToken: Token)
                .OrderBy(item => item.CreateRevision).Select(item => (item.Key.ToString(), item.CreateRevision)).ToListAsync(Token));
    }

    /// <summary>The keys of a revision, and the seconds between which it was written.</summary>
    private sealed record State(long Revision, long Earliest, long Latest, ImmutableSortedDictionary<string, string> Keys);

    private sealed class Write(string key, string? value)
    {
        public string Key => key;

        public string? Value => value;

        public long Earliest { get; set; }

        public long Latest { get; set; }

        /// <summary>0 if it changed nothing, -1 if its outcome is unknown.</summary>
        public long Revision { get; set; }
    }
}
