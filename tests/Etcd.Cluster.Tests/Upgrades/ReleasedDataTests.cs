using System.IO.Compression;
using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.Configuration;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Upgrades;

/// <summary>
/// Goal: today's SDK reads what the SDK of each release has stored. Method: a member starts on the data directory that the release left.
/// TakeOverTests compares the keys themselves.
/// </summary>
public sealed class ReleasedDataTests : ClientSuite
{
    private const string Layer = "config/Orders@Production/";

    private string _url = "";

    protected override string Url => _url;

    [Fact]
    public async Task The_settings_history_of_the_last_0_1_0_is_read()
    {
        EtcdClient client = await OpenAsync("8fabe3d1", "http");

        Assert.Equal([false, false], await AbortsInHistoryAsync(client, "config/"));
    }

    [Fact]
    public async Task The_rollouts_and_the_schedule_of_0_2_0_are_read()
    {
        EtcdClient client = await OpenAsync("4a210bdd", "https");

        Assert.Equal([false, false, true], (await AbortsInHistoryAsync(client, "config/")).Order());
        Assert.Equal(EtcdRunResult.Succeeded, (await client.GetScheduleAsync("tick", Token))!.LastRun!.Result);
    }

    [Fact]
    public async Task The_sealed_value_and_the_run_history_of_0_3_0_are_read()
    {
        EtcdClient client = await OpenAsync("6b9eacd3", "https");

        Assert.Equal([false, false, false], await AbortsInHistoryAsync(client, Layer));
        await RequireSecretAndPausedScheduleAsync(client, "6b9eacd3");
    }

    [Fact]
    public async Task The_settings_the_schedule_and_the_queue_of_0_4_0_are_read()
    {
        EtcdClient client = await OpenAsync("e9e10dd7", "https");
        var queue = new EtcdQueue(client, "orders/pictures");

        Assert.Equal([false, false, false, false], await AbortsInHistoryAsync(client, Layer));
        await RequireSecretAndPausedScheduleAsync(client, "e9e10dd7");
        Assert.Equal("2", (await queue.TryDequeueAsync(Token))?.Value.ToString());
        Assert.Equal("3", (await queue.TryDequeueAsync(Token))?.Value.ToString());
        Assert.Null(await queue.TryDequeueAsync(Token));
    }

    private static string Recorded(string name) => Path.Combine(Repository.Root, "tests/Etcd.Server.Tests/testdata/folders", name);

    private static async Task<IEnumerable<bool>> AbortsInHistoryAsync(EtcdClient client, string prefix) =>
        (await new EtcdSettingsStore(client, prefix).GetHistoryAsync(Token)).Select(static entry => entry.AbortReason is not null);

    private static async Task RequireSecretAndPausedScheduleAsync(EtcdClient client, string release)
    {
        EtcdKeyValue secret = (await client.Kv.GetAsync(Layer + "Shop/Secret", null, Token))!;
        Assert.Equal("s3cret", EtcdSealingKey.Open("Shop:Secret", secret.Value.ToString(), Recorded($"{release}-orders.key")));

        EtcdScheduleStatus schedule = (await client.GetScheduleAsync("Orders/report", Token))!;
        Assert.True(schedule.IsPaused);
        Assert.Single(schedule.History, static run => run.Result == EtcdRunResult.Succeeded);
    }

    private async Task<EtcdClient> OpenAsync(string release, string peerScheme)
    {
        ServerProcess member = Keep(ServerProcess.Create(ServerProgram.Ours, $"--initial-advertise-peer-urls={peerScheme}://127.0.0.1:41480"));
        await ZipFile.ExtractToDirectoryAsync(Recorded($"{release}.zip"), member.DataFolder, Token);
        await member.StartAsync(Token);
        _url = member.ClientUrl;
        return NewClient($"Endpoints={Url};Username=root;Password=pw");
    }
}
