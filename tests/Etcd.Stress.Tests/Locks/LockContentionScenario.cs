using System.Collections.Concurrent;
using Etcd.Client;
using Etcd.TestKit.Network;

namespace Etcd.Stress.Tests.Locks;

/// <summary>
/// Some contenders for one lock, or one leadership, term after term. The way of each to etcd fails while it holds: cut off by resets, cut off in
/// silence, reset once, not at all. Its writes go another way, to a key of etcd that is guarded by its lock and to a store that looks at its
/// fencing token, so that a holder that has lost its lease still reaches both.
/// </summary>
internal sealed class LockContentionScenario(string name, bool lockNotElection, int terms, EtcdClient direct)
{
    private const int LeastHolders = 2;

    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(2);

    private readonly ConcurrentBag<(long Revision, long Fence)> _accepted = [];
    private readonly FencedStore _store = new();
    private Contender[] _contenders = [];
    private int _terms;
    private int _lost;
    private int _refused;
    private int _unanswered;

    /// <summary>Terms that have begun.</summary>
    public int Terms => Volatile.Read(ref _terms);

    /// <summary>What happened, in a line.</summary>
    public override string ToString() =>
        $"{name}: {_terms} terms, {_lost} lost, {_accepted.Count} writes accepted, {_refused} refused, {_unanswered} unanswered; " +
        $"{_store.Held().Count} holders at the fenced store, which refused {_store.Refused}";

    /// <summary>Goes through the terms.</summary>
    /// <param name="ways">Each contender's client, and the proxies that it is behind.</param>
    /// <param name="cancellation">Ends it.</param>
    public Task RunAsync(IReadOnlyList<(EtcdClient Client, IReadOnlyList<FaultProxy> Way)> ways, CancellationToken cancellation)
    {
        _contenders = [.. ways.Select(way => new Contender(way.Client, way.Way))];
        return Task.WhenAll(_contenders.Select(contender => ContendAsync(contender, cancellation)));
    }

    /// <summary>Requires that no two held at a time, as either store saw it, and that there was something to see.</summary>
    public void RequireSound()
    {
        long[] fences = [.. _accepted.OrderBy(write => write.Revision).Select(write => write.Fence)];
        Assert.Equal(fences.Order(), fences);
        // On a busy machine one may have lost what it held before it wrote.
        Assert.True(fences.Distinct().Count() >= LeastHolders, $"{fences.Distinct().Count()} holders");
        Assert.True(_lost > 0 && _refused > 0, $"{_lost} holders lost what they held, {_refused} writes came too late");

        IReadOnlyList<(long Fence, long First, long Last)> held = _store.Held();
        Assert.True(held.Count >= LeastHolders, $"{held.Count} holders at the fenced store");
        Assert.All(held.Zip(held.Skip(1)), pair => Assert.True(pair.First.Last < pair.Second.First, $"{pair.First} and {pair.Second} held at a time"));
        Assert.Equal(0, _store.RefusedHolders);
    }

    private async Task ContendAsync(Contender contender, CancellationToken cancellation)
    {
        int term;
        while ((term = Interlocked.Increment(ref _terms)) <= terms)
        {
            Holding? holding = null;
            while (holding is null)
            {
                cancellation.ThrowIfCancellationRequested();
                holding = await TryHoldAsync(contender.Client, cancellation);
            }

            await HoldAsync(contender, holding, term % 4, cancellation);
        }

        Interlocked.Decrement(ref _terms);
    }

    private async Task HoldAsync(Contender contender, Holding holding, int fault, CancellationToken cancellation)
    {
        // Whoever else has held: it knows by its own clock that this is over. Others first: this one may have lost it before it got here.
        bool othersHold = _contenders.Any(other => other != contender && other.Holding is { IsOver: false });
        Assert.False(othersHold && !holding.IsOver, "two held at a time");
        contender.Holding = holding;
        bool isolated = fault < 2;
        if (isolated)
        {
            await contender.CutOffAsync(silently: fault == 1);
        }
        else if (fault == 2)
        {
            contender.Reset();
        }

        // One that is cut off writes on until etcd refuses it, as one would that was suspended.
        using var pause = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        for (int writes = 0; (isolated || writes < 5) && await WriteAsync(holding, cancellation); writes++)
            await pause.WaitForNextTickAsync(cancellation);

        if (isolated)
        {
            Assert.True(holding.IsOver, "etcd refused a holder that did not know that it had lost");
            Interlocked.Increment(ref _lost);
            contender.Reconnect();
        }

        await holding.EndAsync();
        contender.Holding = null;
    }

    /// <returns>False where etcd has refused the holder's write.</returns>
    private async Task<bool> WriteAsync(Holding holding, CancellationToken cancellation)
    {
        _store.Write(holding.Fence, () => !holding.IsOver);
        EtcdTxnResult write;
        try
        {
            write = await direct.Kv.CommitAsync(
                new EtcdTxn().If(holding.StillHeld).Then(EtcdOp.Put("guarded/" + name, "v")), cancellationToken: cancellation);
        }
        catch (EtcdException e) when (e.IsTransient)
        {
            // A leader has died. Whether the write was made nobody knows.
            Interlocked.Increment(ref _unanswered);
            return true;
        }

        if (write.Succeeded)
        {
            _accepted.Add((write.Revision, holding.Fence));
        }
        else
        {
            Interlocked.Increment(ref _refused);
        }

        return write.Succeeded;
    }

    private async Task<Holding?> TryHoldAsync(EtcdClient client, CancellationToken cancellation)
    {
        EtcdSession? session = null;
        try
        {
            session = await client.Leases.CreateSessionAsync(TimeToLive, cancellation);
            if (lockNotElection)
            {
                EtcdLock held = await new EtcdMutex(session, name).LockAsync(cancellation);
                return new Holding(session, held, held.StillHeld, held.FencingRevision);
            }

            EtcdLeadership leadership = await new EtcdElection(session, name).CampaignAsync("me", cancellation);
            return new Holding(session, leadership, leadership.StillHeld, leadership.FencingRevision);
        }
        catch (EtcdException)
        {
            if (session is not null)
                await session.DisposeAsync();

            return null;
        }
    }

    private sealed class Contender(EtcdClient client, IReadOnlyList<FaultProxy> way)
    {
        private Holding? _holding;

        public EtcdClient Client => client;

        public Holding? Holding
        {
            get => Volatile.Read(ref _holding);
            set => Volatile.Write(ref _holding, value);
        }

        public async Task CutOffAsync(bool silently)
        {
            foreach (FaultProxy proxy in way)
            {
                await proxy.RefuseAsync();
                if (silently)
                {
                    proxy.BlackHole();
                }
                else
                {
                    proxy.Reset();
                }
            }
        }

        public void Reconnect()
        {
            foreach (FaultProxy proxy in way)
                proxy.Accept();
        }

        public void Reset()
        {
            foreach (FaultProxy proxy in way)
                proxy.Reset();
        }
    }

    /// <summary>What a contender holds, as it sees it.</summary>
    private sealed class Holding(EtcdSession session, IAsyncDisposable held, EtcdCompare stillHeld, long fence)
    {
        private volatile bool _ended;

        public EtcdCompare StillHeld => stillHeld;

        public long Fence => fence;

        public bool IsOver => _ended || session.IsLost;

        public async Task EndAsync()
        {
            _ended = true;
            await held.DisposeAsync();
            await session.DisposeAsync();
        }
    }
}
