using System.Text.Json.Nodes;
using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Upgrades;

/// <summary>
/// Goal: instances of the last release and of this version share a schedule, partitions, a lock and an election. Method: three processes are replaced one by
/// one, and rolled back; then one of each version is killed in a run. The ledger that their own work prints is the oracle.
/// </summary>
[Collection(SerialCollection.Name)]
[Trait("Category", "Slow")]
[Needs("git", "etcd")]
public sealed class RollingDeploymentTests(ReleasedWorker release, ITestOutputHelper output) : ClientSuite, IClassFixture<ReleasedWorker>
{
    private const int Partitions = 12;

    private readonly List<DeployedInstance> _all = [];
    private readonly List<DeployedInstance> _live = [];
    private string _url = "";

    protected override string Url => _url;

    private IEnumerable<LedgerEntry> Ledger => _all.SelectMany(static instance => instance.Ledger).OrderBy(static entry => entry.Start);

    private IEnumerable<LedgerEntry> Runs => Ledger.Where(static entry => entry.Subject == "schedule");

    private string Errors => string.Join('\n', _all.SelectMany(static instance => instance.Errors));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Old_and_new_instances_neither_lose_nor_double_work(bool ours)
    {
        string old = await release.GetExecutableAsync();
        string current = Worker.Executable;
        _url = Keep(await ServerProcess.StartAsync(ours ? ServerProgram.Ours : ServerProgram.Real, [], Token)).ClientUrl;

        foreach (string program in new[] { old, current, old }.SelectMany(static program => Enumerable.Repeat(program, 3)))
        {
            await AddAsync(program);
            if (_live.Count > 3)
                await RemoveOldestAsync();
        }

        Assert.True(Errors.Length == 0, Errors);
        await RemoveOldestAsync();
        await RemoveOldestAsync();
        await KillInRunAsync(successor: current);
        await KillInRunAsync(successor: old);
        await _live[0].StopAsync();

        RequireOneHolderAtATime();
        RequireEachOccurrenceOnce(await ReadSkipsAsync());
        foreach ((string work, int count) in Ledger.CountBy(static e => $"{e.Subject.Split('-')[0]}{(e.IsRepeat ? " repeat" : "")} on {e.Instance.Split('-')[0]}"))
            output.WriteLine($"{work}: {count}");
    }

    private Task AddAsync(string program)
    {
        _all.Add(Keep(new DeployedInstance(program, $"{(program == Worker.Executable ? "new" : "old")}-{_all.Count}", Url)));
        _live.Add(_all[^1]);
        return AllWorkAsync();
    }

    // While a run is in progress, which may be its own.
    private async Task RemoveOldestAsync()
    {
        await UntilAsync(() => Runs.Last().End is null);
        await _live[0].StopAsync();
        _live.RemoveAt(0);
        await AllWorkAsync();
    }

    // It is the only instance, so the run is its own, and the other version has to repeat it.
    private async Task KillInRunAsync(string successor)
    {
        await UntilAsync(() => Runs.Last().End is null);
        await _live.Single().KillAsync();
        _live.Clear();
        await AddAsync(successor);
    }

    /// <summary>Waits until each instance has its share and has held the lock, one leads, and the job has run three more times.</summary>
    private Task AllWorkAsync()
    {
        long since = DateTime.UtcNow.Ticks;
        return UntilAsync(
            () => _live.All(TakesPart) && Ledger.Any(static e => e is { Subject: "leader", End: null })
                && Runs.Count(run => run.IsDone && run.Start > since) >= 3,
            $"{string.Join(", ", _live.Select(static instance => instance.Name))} to share the work",
            () => string.Join('\n', [Errors, .. Ledger.Where(static e => e.End is null), Runs.LastOrDefault()]));

        bool TakesPart(DeployedInstance instance) => instance.Ledger.Any(e => e.Subject == "lock" && e.Start > since)
            && instance.Ledger.Count(static e => e.End is null && e.Subject.StartsWith("partition", StringComparison.Ordinal)) == Partitions / _live.Count;
    }

    private void RequireOneHolderAtATime()
    {
        foreach (IGrouping<string, LedgerEntry> subject in Ledger.GroupBy(static entry => entry.Subject))
        {
            foreach ((LedgerEntry before, LedgerEntry after) in subject.Zip(subject.Skip(1)))
                Assert.True(before.End <= after.Start && before.Fence < after.Fence, $"{before}\n{after}");
        }
    }

    private void RequireEachOccurrenceOnce(HashSet<long> skips)
    {
        IGrouping<long, LedgerEntry>[] occurrences = [.. Runs.GroupBy(static run => run.Occurrence).OrderBy(static runs => runs.Key)];
        foreach ((IGrouping<long, LedgerEntry> runs, IGrouping<long, LedgerEntry> next) in occurrences.Zip(occurrences.Skip(1)))
        {
            string all = string.Join('\n', runs);
            Assert.True(runs.Last().IsDone, $"Never completed:\n{all}");
            Assert.True(runs.Skip(1).All(static run => run.IsRepeat), $"A repeat did not say so:\n{all}");
            // Only an instance that ends can fail to record its result.
            Assert.True(runs.SkipLast(1).All(run => run == Runs.Last(other => other.Instance == run.Instance)), $"Repeated without cause:\n{all}");
            Assert.True(next.Key == runs.Key + 1 || skips.Contains(next.Key - 1), $"Neither run nor recorded: {runs.Key + 1} to {next.Key - 1}");
        }
    }

    /// <summary>The ends of all spans that were recorded as skipped, as happens while a dead instance's lease lasts.</summary>
    private async Task<HashSet<long>> ReadSkipsAsync()
    {
        EtcdClient client = NewClient();
        HashSet<long> skips = [];
        long revision = 0;
        while (await client.Kv.GetAsync("schedules/billing/state", new() { Revision = revision }, Token) is { } state)
        {
            if ((DateTimeOffset?)JsonNode.Parse(state.Value.Span)!["lastSkipped"] is { } skipped)
                skips.Add(skipped.ToUnixTimeSeconds());
            revision = state.ModRevision - 1;
        }

        return skips;
    }
}
