using Etcd.Client;
using Etcd.Configuration;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Etcd.Cluster.Tests.Diagnosis;

/// <summary>Goal: diagnose finds data that differs, is not backed up, or is refused by applications. Method: processes, an S3 mock, and hosts.</summary>
[Collection(ClusterQueues.Restarts)]
public sealed class DataFindingTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_member_with_other_data_is_found_before_and_after_the_alarm_and_is_replaced()
    {
        await using var cluster = new DiagnosedCluster(
            3, "--feature-gates=InitialCorruptCheck=false", "--corrupt-check-time=0s", "--compact-hash-check-time=500ms", "--strict-reconfig-check=false");
        string[] snapshots = await Task.WhenAll(SnapshotAsync("right"), SnapshotAsync("wrong"));
        await RestoreAsync(cluster, snapshots[0], snapshots[0], snapshots[1]);
        await Task.WhenAll(cluster[0].LaunchAsync(), cluster[2].LaunchAsync());
        cluster.Ask(0);
        Assert.Contains("Start the others", (await cluster.UntilAsync("diverged", "member-down", "no-failure-tolerance")).Advice("diverged"), StringComparison.Ordinal);
        await cluster[1].LaunchAsync();
        await cluster.UntilAsync("a majority", static r => r.Codes is ["diverged"] && r.Advice("diverged").Contains("replace etcd-2:", StringComparison.Ordinal));

        await cluster.RunAsync("put", "other", "v");
        await cluster.RunAsync("compact", "--physical", "3");
        Report report = await cluster.UntilAsync("corrupt", "diverged");
        // A check that runs before all members have compacted raises an alarm that names nobody.
        await cluster.UntilAsync("an alarm for etcd-2", static r => r.ToString().Contains("is raised for etcd-2", StringComparison.Ordinal));

        string id = (await cluster.RunAsync("member", "list")).Split('\n').Single(static line => line.Contains("etcd-2", StringComparison.Ordinal)).Split(',')[0];
        await cluster[2].WipeAsync();
        await cluster.RunAsync("member", "remove", id);
        await cluster.AnnounceAsync(cluster[2]);
        await cluster[2].LaunchAsync();
        await cluster.FollowAsync(report.Commands("corrupt"));
        await cluster.UntilHealthyAsync();
        await cluster.RunAsync("put", "k", "v");

        async Task<string> SnapshotAsync(string value)
        {
            await using var source = new DiagnosedCluster(1);
            await source.StartAsync();
            await source.RunAsync("put", "k", value);
            await source.RunAsync("snapshot", "save", cluster.Folder.File(value));
            return cluster.Folder.File(value);
        }
    }

    [Theory]
    [InlineData("put k later", "is at revision 4, but etcd-0 at 3")]
    [InlineData("compact --physical 2", "is compacted to revision 2, but etcd-0 to 0")]
    public async Task Members_from_an_earlier_and_a_later_snapshot_are_found_and_restored_again(string change, string difference)
    {
        await using var cluster = new DiagnosedCluster(3, "--corrupt-check-time=0s");
        (string earlier, string later) = (cluster.Folder.File("earlier"), cluster.Folder.File("later"));
        await using (var source = new DiagnosedCluster(1))
        {
            await source.StartAsync();
            await source.FollowAsync("etcdctl put k 1", "etcdctl put k 2");
            await source.RunAsync("snapshot", "save", earlier);
            await source.RunAsync(change.Split(' '));
            await source.RunAsync("snapshot", "save", later);
        }

        await RestoreAsync(cluster, earlier, later, later);
        await cluster.LaunchAsync();
        Assert.Contains(difference, (await cluster.UntilAsync("diverged")).Summary("diverged"), StringComparison.Ordinal);

        await Task.WhenAll(cluster.Members.Select(static m => m.WipeAsync()));
        await RestoreAsync(cluster, later, later, later);
        await cluster.StartAsync();
    }

    [Fact]
    public async Task Diagnose_reports_an_archive_that_denies_all_access_and_a_member_without_one()
    {
        await using FakeS3 bucket = await FakeS3.StartAsync();
        bucket.Fault = static http => FakeS3.RefuseAsync(http, 403, "AccessDenied");
        await using var cluster = new DiagnosedCluster(3);
        foreach (DiagnosedMember member in cluster.Members)
        {
            // An archive that cannot be read may have data, so the members would wait.
            member.Flags = [.. member.Flags, "--start-empty"];
            await Archiving(member, bucket).LaunchAsync();
        }

        Report report = await cluster.UntilAsync("archive-failing");
        cluster.Ask(0);
        string backup = cluster.Folder.File("backup.db");
        await cluster.FollowAsync(report.Commands("archive-failing").Single().Replace("backup.db", backup, StringComparison.Ordinal));
        Assert.True(File.Exists(backup));

        bucket.Fault = static _ => Task.FromResult(false);
        cluster[2].Flags = cluster[2].Flags[..1];
        await cluster[2].LaunchAsync();
        Assert.EndsWith(": etcd-2.", (await cluster.UntilAsync("archive-not-everywhere")).Summary("archive-not-everywhere"), StringComparison.Ordinal);
        await Archiving(cluster[2], bucket).LaunchAsync();
        await cluster.UntilHealthyAsync();
    }

    [Fact]
    public async Task Diagnose_reports_an_archive_that_denies_deletes()
    {
        await using FakeS3 bucket = await FakeS3.StartAsync();
        bucket.DeniesDeletes = true;
        await using var cluster = new DiagnosedCluster(1);
        await Archiving(cluster[0], bucket).LaunchAsync();
        // An idle member replaces its newest mark every second. Diagnosing adds log entries, which would put off the first delete for minutes.
        await cluster[0].Process.WaitForLineAsync("cannot delete from the archive", Cancel);
        await cluster.UntilAsync("archive-cannot-delete");

        bucket.DeniesDeletes = false;
        await cluster.StartAsync();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Diagnose_reports_a_lagging_archive()
    {
        await using FakeS3 bucket = await FakeS3.StartAsync();
        await using var cluster = new DiagnosedCluster(1);
        Archiving(cluster[0], bucket);
        await cluster.StartAsync();
        await using EtcdClient client = cluster.Connect();
        await using var load = new RepeatedCallLoad(1, TimeSpan.FromMilliseconds(200), async stop => await client.Kv.PutAsync("k", "v", cancellationToken: stop));

        bucket.Fault = static http => FakeS3.RefuseAsync(http, 403, "AccessDenied");
        await cluster.UntilAsync("a lag", static r => r.Codes.Contains("archive-failing") && r.Summary("archive-failing").StartsWith("The archive lags", StringComparison.Ordinal));
        bucket.Fault = static _ => Task.FromResult(false);
        await cluster.UntilHealthyAsync();
    }

    [Fact]
    public async Task One_application_rejects_a_change_and_another_fails_with_it_until_it_is_reverted()
    {
        await using var cluster = new DiagnosedCluster(1);
        await cluster.StartAsync();
        await cluster.RunAsync("config", "import", "config/shop/", cluster.Folder.Write("good.json", """{ "Shop": { "Limit": 5 } }"""));
        using IHost careful = await StartAsync("careful", validates: true), careless = await StartAsync("careless", validates: false);

        await cluster.RunAsync("config", "import", "config/shop/", "--skip-check", cluster.Folder.Write("bad.json", """{ "Shop": { "Limit": 500 } }"""));
        Report report = await cluster.UntilAsync("settings-failing", "settings-rejected");
        Assert.Contains("of careless", report.Summary("settings-failing"), StringComparison.Ordinal);
        Assert.Contains("s3cret", report.Quote("settings-rejected"), StringComparison.Ordinal);
        await cluster.DiagnoseAsync("50s", "--bundle", cluster.Folder.File("report.zip"));
        Assert.Contains("settings-rejected", AccessFindingTests.Unzip(cluster.Folder.File("report.zip")), StringComparison.Ordinal);
        Assert.DoesNotContain("s3cret", AccessFindingTests.Unzip(cluster.Folder.File("report.zip")), StringComparison.Ordinal);

        string revision = report.Summary("settings-rejected").Split("revision ")[1].Split(' ')[0];
        Assert.Matches($@"\b{revision}\b", await cluster.FollowAsync(report.Commands("settings-rejected")));
        await cluster.RunAsync("config", "revert", "config/shop/", revision);
        await cluster.UntilHealthyAsync();
        await Task.WhenAll(careful.StopAsync(Cancel), careless.StopAsync(Cancel));

        async Task<IHost> StartAsync(string service, bool validates)
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
            builder.AddEtcdSource(source =>
            {
                (source.ConnectionString, source.Selections) = (cluster[0].Url, [EtcdKeySelection.Prefix("config/shop/")]);
                (source.ReportAs, source.ReloadOnChange) = (service, true);
            });
            builder.Services.AddOptions<ShopOptions>().BindConfiguration("Shop").Validate(shop => !validates || shop.Limit < 100, "s3cret is too large");
            IHost host = builder.Build();
            await host.StartAsync(Cancel);
            Assert.Equal(5, host.Services.GetRequiredService<IOptionsMonitor<ShopOptions>>().CurrentValue.Limit);
            host.Services.GetRequiredService<IOptionsMonitor<ShopOptions>>().OnChange(static shop => _ = shop.Limit < 100 ? 0 : throw new OptionsValidationException("", typeof(ShopOptions), ["too large"]));
            return host;
        }
    }

    private static Task RestoreAsync(DiagnosedCluster cluster, params string[] snapshots) => Task.WhenAll(cluster.Members.Select(async (member, i) =>
    {
        string[] restore =
        [
            "snapshot", "restore", snapshots[i], "--data-dir", member.Volume, "--name", member.Addresses.Name, member.Flags[0],
            "--initial-advertise-peer-urls", member.Addresses.PeerUrl,
        ];
        Assert.Equal(0, (await CapturedProcess.RunAsync(ServerProgram.Ours.Executable, restore, cancellation: Cancel)).ExitCode);
    }));

    private static DiagnosedMember Archiving(DiagnosedMember member, FakeS3 bucket)
    {
        member.Flags = [.. member.Flags, "--archive=s3://bucket/backups/", $"--archive-s3-endpoint={bucket.Url}"];
        member.Variables["AWS_ACCESS_KEY_ID"] = "key";
        member.Variables["AWS_SECRET_ACCESS_KEY"] = "secret";
        member.Variables["AWS_EC2_METADATA_DISABLED"] = "true";
        return member;
    }

    public sealed class ShopOptions
    {
        public int Limit { get; set; }
    }
}
