using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Io.Os;
using Etcd.Server.Storage;
using Etcd.Server.Tests.Clusters;
using Etcd.TestKit;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Archive;

/// <summary>An archive in an S3 store that is not always well.</summary>
public sealed class S3Tests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Objects_are_listed_read_and_deleted_as_in_a_directory()
    {
        await using FakeS3 store = await FakeS3.StartAsync();
        using IArchiveTarget target = store.Location.Open(OsFileSystem.Instance, "", Cancel);
        string[] names = ["a/1", "a/2", "a/b/1", "a/b/2", "a/c/1", "a/d", "b"];
        foreach (string name in names)
            target.Write(name, new byte[] { 1, 2, 3 });

        Assert.Equal(["a/", "b"], target.List(""));
        Assert.Equal(["1", "2", "b/", "c/", "d"], target.List("a/"));
        Assert.Equal([1, 2, 3], target.Read("a/b/2")!);
        target.Delete("a/b/2");
        Assert.Null(target.Read("a/b/2"));
        Assert.Equal(["1"], target.List("a/b/"));
        Assert.All(store.Objects.Keys, name => Assert.StartsWith("/bucket/backups/", name, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("NoSuchKey", false)]
    [InlineData("NoSuchBucket", true)]
    public async Task Deleting_a_missing_object_succeeds_where_the_store_reports_it(string code, bool fails)
    {
        await using FakeS3 store = await FakeS3.StartAsync();
        store.Fault = http => FakeS3.RefuseAsync(http, 404, code);
        using IArchiveTarget target = store.Location.Open(OsFileSystem.Instance, "", Cancel);

        Assert.Equal(fails, Record.Exception(() => target.Delete("a")) is not null);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(100_000)]
    public async Task Uploads_have_a_checksum_that_suits_object_lock_and_older_stores(int bytes)
    {
        await using FakeS3 store = await FakeS3.StartAsync();
        (store.HasObjectLock, store.RefusesNewChecksums) = (true, true);
        using IArchiveTarget target = store.Location.Open(OsFileSystem.Instance, "", Cancel);

        target.Write("object", new byte[bytes]);

        Assert.Equal(bytes, target.Read("object")!.Length);
    }

    [Fact]
    public async Task A_bucket_that_denies_deletes_is_still_written()
    {
        await using FakeS3 store = await FakeS3.StartAsync();
        store.DeniesDeletes = true;
        var log = new FakeLogger();
        await using InProcessCluster cluster = await StartAsync(store, log);
        RunningMember member = await cluster.WaitForLeaderAsync();

        // An idle cluster replaces its marks.
        await UntilAsync(() => log.Collector.GetSnapshot().Any(IsArchiveWarning), "a warning");
        await member.PutAsync("later", "1");
        await UntilArchivedAsync(store, member);

        FakeLogRecord warning = Assert.Single(log.Collector.GetSnapshot(), IsArchiveWarning);
        Assert.StartsWith("cannot delete from the archive", warning.Message, StringComparison.Ordinal);
        Assert.Contains("AccessDenied", warning.GetStructuredStateValue("error"), StringComparison.Ordinal);
        CheckNewest(store, member.Member.Store);

        static bool IsArchiveWarning(FakeLogRecord line) => line.Level == LogLevel.Warning && line.Message.Contains("archive", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Truncated_response_is_retried()
    {
        await using FakeS3 store = await FakeS3.StartAsync();
        using IArchiveTarget target = store.Location.Open(OsFileSystem.Instance, "", Cancel);
        target.Write("long", new byte[100_000]);
        int breaks = 2;
        store.Fault = async http =>
        {
            if (breaks-- <= 0)
                return false;

            http.Response.ContentLength = 100_000;
            await http.Response.Body.WriteAsync(new byte[50_000]);
            await http.Response.Body.FlushAsync();
            http.Abort();
            return true;
        };
        Assert.Equal(100_000, target.Read("long")!.Length);
    }

    /// <summary>Each fault lasts until the log has told of it; then nothing may be missing.</summary>
    [Theory]
    [InlineData("expired")]
    [InlineData("busy")]
    [InlineData("broken")]
    [Trait("Category", "CI")]
    public async Task Writes_go_on_while_the_store_refuses_them_and_are_archived_later(string fault)
    {
        await using FakeS3 store = await FakeS3.StartAsync();
        var log = new FakeLogger();
        await using InProcessCluster cluster = await StartAsync(store, log);
        RunningMember member = await cluster.WaitForLeaderAsync();
        await UntilArchivedAsync(store, member);

        store.Fault = http => FailAsync(http, fault);
        for (int i = 0; i < 20; i++)
            await member.PutAsync("during", $"{i}");

        await UntilAsync(() => Told("the archive cannot be written") == 1, "the log to tell of it");
        Assert.True(member.Member.Api.Metrics.ArchiveLag() > TimeSpan.Zero);

        store.Fault = static _ => Task.FromResult(false);
        await UntilArchivedAsync(store, member);
        await UntilAsync(() => Told("the archive is written again") == 1, "the log to tell of the end");
        Assert.Equal(1, Told("the archive cannot be written"));
        CheckNewest(store, member.Member.Store);

        int Told(string text) => log.Collector.GetSnapshot().Count(r => r.Message.StartsWith(text, StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Unresponsive_store_blocks_nothing()
    {
        await using FakeS3 store = await FakeS3.StartAsync();
        await using InProcessCluster cluster = await StartAsync(store, new FakeLogger());
        RunningMember member = await cluster.WaitForLeaderAsync();
        await UntilArchivedAsync(store, member);
        var held = new TaskCompletionSource();
        var asked = new TaskCompletionSource();
        store.Fault = async _ =>
        {
            asked.TrySetResult();
            await held.Task;
            return false;
        };
        await member.PutAsync("first", "1");
        await asked.Task.WaitAsync(Patience, Cancel);
        for (int i = 0; i < 20; i++)
            await member.PutAsync("during", $"{i}");

        held.SetResult();
        await UntilArchivedAsync(store, member);
        CheckNewest(store, member.Member.Store);
    }

    private static async Task<bool> FailAsync(HttpContext http, string fault)
    {
        switch (fault)
        {
            case "expired":
                return await FakeS3.RefuseAsync(http, 400, "ExpiredToken");
            case "busy":
                return await FakeS3.RefuseAsync(http, 503, "SlowDown");
            default:
                // Half of the object has arrived.
                await http.Request.Body.ReadAtLeastAsync(new byte[10], 10, throwOnEndOfStream: false);
                http.Abort();
                return true;
        }
    }

    private static async Task<InProcessCluster> StartAsync(FakeS3 store, FakeLogger log)
    {
        var pace = new ArchiveOptions { Interval = TimeSpan.FromMilliseconds(20), RetryPause = TimeSpan.FromMilliseconds(50) };
        InProcessCluster cluster = await InProcessCluster.StartAsync(0, options => options with { Archive = store.Location, ArchivePace = pace });
        cluster.Log = log;
        cluster.Name("m1");
        await (await cluster.StartAsync("m1")).StartedAsync();
        return cluster;
    }

    private static ArchiveReader Reader(FakeS3 store) =>
        new(store.Location.Open(OsFileSystem.Instance, "", Cancel), OsFileSystem.Instance, TimeProvider.System, static work => Task.Run(work));

    private static Task UntilArchivedAsync(FakeS3 store, RunningMember member) => UntilAsync(
        () => Reader(store).List() is [var newest, ..] && newest.End?.Revision >= member.Member.Store.CurrentRevision, "the archive");

    private static void CheckNewest(FakeS3 store, MvccStore lived)
    {
        string file = Path.GetTempFileName();
        try
        {
            Reader(store).Save(ArchivePoint.End, file, Cancel);
            Assert.Equal(RestoredStore.KeysAt(lived, 0), RestoredStore.KeysAt(RestoredStore.Load(OsFileSystem.Instance, file), 0));
        }
        finally
        {
            File.Delete(file);
        }
    }
}
