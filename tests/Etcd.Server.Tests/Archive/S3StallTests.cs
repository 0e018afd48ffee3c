using Amazon.Runtime;
using Etcd.Server.Archive;
using Etcd.TestKit;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Tests.Archive;

/// <summary>Calls to S3 time out when they make no progress, and only then. The clock is fake; the sockets are real.</summary>
public sealed class S3StallTests
{
    private readonly FakeTimeProvider _clock = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("list", 200)]
    [InlineData("read", 200)]
    [InlineData("read", 403)]
    [InlineData("write", null)]
    [InlineData("delete", null)]
    public async Task A_stalled_call_fails_and_closes_its_connection_and_the_next_one_works(string verb, int? status)
    {
        await using FakeS3 store = await FakeS3.StartAsync();
        using S3ArchiveTarget target = Open(store, Cancel);
        Task<Task> stalled = StallNextRequest(store, status);
        Action call = verb switch
        {
            "list" => () => target.List("a/"),
            "read" => () => target.Read("a/"),
            "write" => () => target.Write("a/", new byte[1000]),
            _ => () => target.Delete("a/"),
        };
        var running = Task.Run(call, Cancel);
        Task closed = await stalled.WaitAsync(Patience, Cancel);
        Assert.Equal($"{verb} s3://bucket/backups/a/: no progress for 30 seconds", await TimeOutAsync(running));
        await closed.WaitAsync(Patience, Cancel);
        call();
    }

    [Fact]
    public async Task Credentials_that_never_arrive_time_out()
    {
        await using FakeS3 store = await FakeS3.StartAsync();
        using var target = new S3ArchiveTarget(store.Location.Name, store.Url, Cancel, new StalledCredentials()) { Clock = _clock };
        Assert.Contains("no progress", await TimeOutAsync(Task.Run(() => target.List(""), Cancel)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Stopping_ends_a_stalled_call()
    {
        await using FakeS3 store = await FakeS3.StartAsync();
        using var stop = new CancellationTokenSource();
        using S3ArchiveTarget target = Open(store, stop.Token);
        Task<Task> stalled = StallNextRequest(store, 200);
        Task running = Task.Run(() => target.List(""), Cancel);
        _ = await stalled.WaitAsync(Patience, Cancel);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running.WaitAsync(Patience, Cancel));
    }

    [Theory]
    [InlineData(200_000, 8 << 20, true)]
    [InlineData(70_000, 24 << 20, false)]
    public async Task A_slow_upload_finishes(int bytesPerSecond, int length, bool isAllBuffered)
    {
        await using FakeS3 store = await FakeS3.StartAsync();
        using S3ArchiveTarget target = Open(store, Cancel);
        long received = 0;
        store.Fault = async http =>
        {
            byte[] buffer = new byte[isAllBuffered ? length : bytesPerSecond];
            while (await http.Request.Body.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false) is > 0 and var count)
            {
                received += count;
                _clock.Advance(TimeSpan.FromSeconds((double)count / bytesPerSecond));
            }

            return true;
        };
        target.Write("slow", new byte[length]);
        Assert.Equal(length, received);
    }

    [Fact]
    public async Task A_slow_download_finishes()
    {
        // 30 seconds' worth is more than socket buffers hold, so the clock cannot outrun a client that is reading.
        const int seconds = 36;
        byte[] perSecond = new byte[2 << 20];
        await using FakeS3 store = await FakeS3.StartAsync();
        using S3ArchiveTarget target = Open(store, Cancel);
        store.Fault = async http =>
        {
            http.Response.ContentLength = seconds * perSecond.Length;
            for (int i = 0; i < seconds; i++)
            {
                _clock.Advance(TimeSpan.FromSeconds(1));
                await http.Response.Body.WriteAsync(perSecond);
            }

            return true;
        };
        Assert.Equal(seconds * perSecond.Length, target.Read("slow")!.Length);
    }

    /// <summary>Stalls halfway through a response with this status, or before any response.</summary>
    /// <returns>Completes at the stall, with a task that completes when the client has closed the connection.</returns>
    private static Task<Task> StallNextRequest(FakeS3 store, int? status)
    {
        var stalled = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        store.Fault = async http =>
        {
            if (stalled.Task.IsCompleted)
                return false;

            if (status is not null)
            {
                (http.Response.StatusCode, http.Response.ContentLength) = (status.Value, 1000);
                await http.Response.WriteAsync("<Half>");
            }

            var closed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            http.RequestAborted.Register(closed.SetResult);
            stalled.SetResult(closed.Task);
            await closed.Task;
            return true;
        };
        return stalled.Task;
    }

    private async Task<string> TimeOutAsync(Task call)
    {
        await UntilAsync(() =>
        {
            _clock.Advance(TimeSpan.FromSeconds(10));
            return call.IsCompleted;
        }, "the timeout");
        return (await Assert.ThrowsAsync<IOException>(() => call)).Message;
    }

    private S3ArchiveTarget Open(FakeS3 store, CancellationToken stopping) =>
        new(store.Location.Name, store.Url, stopping, store.Location.Credentials) { Clock = _clock };

    private sealed class StalledCredentials : AWSCredentials
    {
        public override ImmutableCredentials GetCredentials() => throw new NotSupportedException();

        public override Task<ImmutableCredentials> GetCredentialsAsync() => new TaskCompletionSource<ImmutableCredentials>().Task;
    }
}
