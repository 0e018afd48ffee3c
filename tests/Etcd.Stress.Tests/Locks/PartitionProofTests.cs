using System.Diagnostics;
using System.Globalization;
using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Processes;

namespace Etcd.Stress.Tests.Locks;

/// <summary>
/// Goal: with 1,024 partitions on ten processes, an eleventh takes its share and nothing else moves, and the idle load does not depend on the number
/// of partitions. Method: workers with the default options print when each service starts and stops. Times are reported, not asserted.
/// </summary>
[Trait("Category", "Slow")]
[Needs("etcd")]
public sealed class PartitionProofTests(ITestOutputHelper output) : ClientSuite
{
    private const int Instances = 10;

    // Ten young processes would keep the machine busy for a minute with optimizing their code in the background.
    private static readonly Dictionary<string, string> WithoutRecompilation = new() { ["DOTNET_TC_CallCounting"] = "0" };

    private readonly List<CapturedProcess> _workers = [];
    private string _url = "";
    private EtcdClient _client = null!;

    protected override string Url => _url;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_eleventh_instance_takes_its_share_and_idle_partitions_cost_nothing(bool ours)
    {
        _url = Keep(await ServerProcess.StartAsync(ours ? ServerProgram.Ours : ServerProgram.Real, [], Token)).ClientUrl;
        _client = NewClient();
        double few = await IdleLoadAsync(16);
        await Task.WhenAll(_workers.Select(StopAsync));
        _workers.Clear();
        double many = await IdleLoadAsync(1024);
        Assert.InRange(many, 1, few * 1.5);

        for (int round = 0; round < 3; round++)
            await JoinAndLeaveAsync();

        foreach (IGrouping<string, (string Kind, string Partition, long Ticks)> events in _workers.SelectMany(EventsOf).GroupBy(static e => e.Partition))
            Assert.All(events.OrderBy(static e => e.Ticks).Index(), static e => Assert.Equal(e.Index % 2 == 0 ? "start" : "stop", e.Item.Kind));
    }

    private async Task JoinAndLeaveAsync()
    {
        EtcdPartitionGroupStatus before = await BalancedAsync(1024, Instances);
        string name = $"w{_workers.Count}";
        CapturedProcess eleventh = await LaunchAsync(1024);
        await using EtcdWatcher members = await _client.Watch.StartAsync(EtcdRange.Prefix("partitions/work/1024/members/"), null, Token);
        long asked = DateTime.UtcNow.Ticks;
        eleventh.Write("join\n");
        await members.FirstAsync(Token);
        var connected = TimeSpan.FromTicks(DateTime.UtcNow.Ticks - asked);
        await UntilAsync(() => eleventh.StdoutLines.Count > 93);
        EtcdPartitionGroupStatus after = await BalancedAsync(1024, Instances + 1);

        EtcdPartitionStatus[] moved = [.. after.Partitions.Where((partition, i) => partition.FencingRevision != before.Partitions[i].FencingRevision)];
        Assert.Equal(Enumerable.Repeat(name, 93), moved.Select(static partition => partition.Owner));
        var joined = TimeSpan.FromTicks(EventsOf(eleventh).Max(static e => e.Ticks) - asked);

        long stopped = Stopwatch.GetTimestamp();
        await StopAsync(eleventh);
        await BalancedAsync(1024, Instances);
        output.WriteLine($"{moved.Length} partitions ran on the eleventh {joined.TotalSeconds:F2} s after its host began to start "
            + $"(it became a member at {connected.TotalSeconds:F2} s); all were owned again {Stopwatch.GetElapsedTime(stopped).TotalSeconds:F2} s after it was told to stop");
    }

    /// <returns>The gRPC messages that the server receives per second.</returns>
    private async Task<double> IdleLoadAsync(int count)
    {
        for (int i = 0; i < Instances; i++)
            (await LaunchAsync(count)).Write("join\n");
        await BalancedAsync(count, Instances);
        long revision = await RevisionAsync();
        (double before, long started) = (await MessagesAsync(), Stopwatch.GetTimestamp());

        // The period of measurement.
        await Task.Delay(TimeSpan.FromSeconds(12), Token);

        double rate = (await MessagesAsync() - before) / Stopwatch.GetElapsedTime(started).TotalSeconds;
        Assert.Equal(revision, await RevisionAsync());
        output.WriteLine($"{count} idle partitions: {rate:F1} messages per second, no writes");
        return rate;
    }

    private async Task<CapturedProcess> LaunchAsync(int count)
    {
        CapturedProcess worker = Keep(CapturedProcess.Start(
            Worker.Executable, ["--partitions", $"w{_workers.Count}", Url, $"{count}"], environment: WithoutRecompilation, keepsInput: true));
        _workers.Add(worker);
        await worker.WaitForLineAsync("ready", Token);
        return worker;
    }

    private static async Task StopAsync(CapturedProcess worker)
    {
        worker.EndInput();
        Assert.Equal(0, (await worker.WaitForExitAsync(Token)).ExitCode);
    }

    private static IEnumerable<(string Kind, string Partition, long Ticks)> EventsOf(CapturedProcess worker) =>
        worker.StdoutLines.Skip(1).Select(static line => line.Split(' ')).Select(static e => (e[0], e[1], long.Parse(e[2], CultureInfo.InvariantCulture)));

    private async Task<EtcdPartitionGroupStatus> BalancedAsync(int count, int instances)
    {
        EtcdPartitionGroupStatus? status = null;
        await UntilAsync(async () =>
        {
            status = await _client.GetPartitionGroupAsync("work", Token);
            return status?.Instances.Count == instances && status.Partitions.Count == count && status.Partitions.CountBy(static p => p.Owner ?? "")
                .All(share => status.Instances.Contains(share.Key) && share.Value - (count / instances) is 0 or 1)
                && status.Partitions.DistinctBy(static p => p.Owner).Count() == instances;
        });
        return status!;
    }

    private async Task<long> RevisionAsync() => (await _client.Kv.GetRangeAsync(EtcdRange.Single("none"), null, Token)).Header.Revision;

    private async Task<double> MessagesAsync()
    {
        using var http = new HttpClient();
        return (await http.GetStringAsync($"{Url}/metrics", Token)).Split('\n')
            .Where(static line => line.StartsWith("grpc_server_msg_received_total{", StringComparison.Ordinal))
            .Sum(static line => double.Parse(line[(line.LastIndexOf(' ') + 1)..], CultureInfo.InvariantCulture));
    }
}
