using System.Globalization;
using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Stress.Tests.Locks;

/// <summary>
/// Goal: workers under a lock of <see cref="IEtcdLocks"/> exclude each other whatever happens to them, and all go on afterwards. Method: processes
/// write to two keys of etcd. One refuses fencing tokens older than the newest that it has seen, the other is written only while the lock exists. The
/// holder is killed, suspended or cut off until another one works, or all are cut off until every lease has ended. The seed sets the
/// order of the troubles.
/// </summary>
[Needs("etcd")]
[Trait("Category", "Random")]
public sealed class WorkerProofTests : ClientSuite
{
    private const int Workers = 3;

    private readonly Dictionary<string, Worker> _workers = [];
    private string _url = "";
    private EtcdClient? _client;
    private int _started;

    private enum Trouble
    {
        Killed,
        Suspended,
        CutOff,
        Outage,
    }

    protected override string Url => _url;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task Workers_exclude_each_other_and_recover_from_every_fault(bool ours) => ProveAsync(ours, rounds: 1);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Slow")]
    public Task Workers_exclude_each_other_and_recover_in_a_long_run(bool ours) => ProveAsync(ours, rounds: 25);

    private async Task ProveAsync(bool ours, int rounds)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "processes are suspended by signals");
        // With short elections, leases may be short too.
        ServerProcess server = Keep(await ServerProcess.StartAsync(
            ours ? ServerProgram.Ours : ServerProgram.Real, ["--heartbeat-interval=20", "--election-timeout=200"], Token));
        _url = server.ClientUrl;
        _client = NewClient();
        Random random = Seeded.NewRandom();
        TestContext.Current.SendDiagnosticMessage($"seed {Seeded.First}");
        for (int i = 0; i < Workers; i++)
            Start();
        await AllWorkAsync();

        for (int round = 0; round < rounds; round++)
        {
            Trouble[] troubles = Enum.GetValues<Trouble>();
            random.Shuffle(troubles);
            foreach (Trouble trouble in troubles)
                await MakeAsync(trouble);
        }

        Assert.All(_workers.Values, worker => worker.RequireSound());
        await RequireOneHolderAtATimeAsync();
    }

    private void Start()
    {
        string name = $"worker-{++_started}";
        _workers.Add(name, Keep(new Worker(name, _url)));
    }

    /// <summary>Makes the trouble, ends it, and waits until all workers go on.</summary>
    private async Task MakeAsync(Trouble trouble)
    {
        if (trouble == Trouble.Outage)
        {
            foreach (Worker worker in _workers.Values)
                await worker.CutOffAsync();
            await UntilAsync(async () => (await _client!.Leases.ListAsync(cancellationToken: Token)).Count == 0);
            foreach (Worker worker in _workers.Values)
                worker.Reconnect();
            await AllWorkAsync();
            return;
        }

        Worker victim;
        int lost;
        do
        {
            victim = await StrikeHolderAsync(trouble);
            lost = victim.Lost;
            await UntilAsync(async () => (await LastAsync()).Worker != victim.Name);
            Recover(victim, trouble);
            await AllWorkAsync();
        }
        // One that was suspended in its release had nothing left to write.
        while (trouble == Trouble.Suspended && victim.Lost == lost);
    }

    /// <summary>Strikes the one that wrote last; again until it held the lock at that moment.</summary>
    private async Task<Worker> StrikeHolderAsync(Trouble trouble)
    {
        while (true)
        {
            (long fence, string name) = await LastAsync();
            Worker victim = _workers[name];
            if (trouble == Trouble.CutOff)
                await victim.CutOffAsync();
            else
                victim.Send(Signal.Stop);

            EtcdRangeResult line = await _client!.Kv.GetRangeAsync(EtcdRange.Prefix("locks/job/"), cancellationToken: Token);
            if (line.Items.Any(key => key.CreateRevision == fence))
            {
                if (trouble == Trouble.Killed)
                    victim.Send(Signal.Kill);
                return victim;
            }

            if (trouble == Trouble.CutOff)
                victim.Reconnect();
            else
                victim.Send(Signal.Continue);
        }
    }

    private void Recover(Worker victim, Trouble trouble)
    {
        switch (trouble)
        {
            case Trouble.Killed:
                victim.RequireUnbroken();
                _workers.Remove(victim.Name);
                Start();
                break;
            case Trouble.Suspended:
                victim.Send(Signal.Continue);
                break;
            default:
                victim.Reconnect();
                break;
        }
    }

    /// <summary>Waits until each worker has written once more.</summary>
    private async Task AllWorkAsync()
    {
        HashSet<string> missing = [.. _workers.Keys];
        EtcdRangeResult now = await _client!.Kv.GetRangeAsync(EtcdRange.Single("guarded"), cancellationToken: Token);
        var next = new EtcdWatchOptions { StartRevision = now.Header.Revision + 1 };
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(Token);
        patience.CancelAfter(Patience);
        try
        {
            await foreach (EtcdWatchBatch batch in _client.Watch.WatchAsync(EtcdRange.Single("guarded"), next, patience.Token))
            {
                missing.ExceptWith(batch.Events.Select(write => Parse(write.Value).Worker));
                if (missing.Count == 0)
                    return;
            }
        }
        catch (OperationCanceledException) when (!Token.IsCancellationRequested)
        {
            Assert.All(_workers.Values, worker => worker.RequireSound());
            Assert.Fail($"{string.Join(", ", missing)} did not go on");
        }
    }

    private async Task<(long Fence, string Worker)> LastAsync() => Parse((await _client!.Kv.GetAsync("guarded", cancellationToken: Token))!.Value);

    private async Task RequireOneHolderAtATimeAsync()
    {
        foreach (string key in new[] { "guarded", "fenced" })
        {
            EtcdKeyValue last = (await _client!.Kv.GetAsync(key, cancellationToken: Token))!;
            var writes = new List<(long Fence, string Worker)>();
            await foreach (EtcdWatchBatch batch in _client.Watch.WatchAsync(
                EtcdRange.Single(key), new EtcdWatchOptions { StartRevision = last.CreateRevision }, Token))
            {
                writes.AddRange(batch.Events.Select(write => Parse(write.Value)));
                if (batch.Revision >= last.ModRevision)
                    break;
            }

            Assert.Equal(writes.Select(write => write.Fence).Order(), writes.Select(write => write.Fence));
            Assert.All(writes.Distinct().GroupBy(write => write.Fence), holders => Assert.Single(holders));
        }
    }

    private static (long Fence, string Worker) Parse(EtcdValue value)
    {
        string[] parts = value.ToString()!.Split(' ');
        return (long.Parse(parts[0], CultureInfo.InvariantCulture), parts[1]);
    }
}
