using System.Net;
using System.Text.Json;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Historypb;
using Etcd.TestKit.Members;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Server.Tests.Api;

/// <summary>Goal: the API says which revision was the newest at a time, over gRPC and as JSON. Method: a member with a clock of its own.</summary>
public sealed class HistoryServiceTests : IAsyncLifetime
{
    private readonly FakeTimeProvider _clock = new(new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private InProcessMember _member = null!;
    private GrpcChannel _channel = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private long Now => _clock.GetUtcNow().ToUnixTimeSeconds();

    private History.HistoryClient History => new(_channel);

    public async ValueTask InitializeAsync()
    {
        _member = await InProcessMember.StartAsync(clock: _clock);
        _channel = GrpcChannel.ForAddress(_member.Url);
    }

    public async ValueTask DisposeAsync()
    {
        _channel.Dispose();
        await _member.DisposeAsync();
    }

    [Fact]
    public async Task A_time_has_a_revision_until_that_is_compacted()
    {
        long start = Now;
        for (int i = 0; i < 10; i++)
        {
            _clock.Advance(TimeSpan.FromMinutes(1));
            await PutAsync();
        }

        // Revision 2 was written one minute after the start.
        Assert.Equal((6L, 6L, start + 301), await AskAsync(new RevisionAtRequest { Time = start + 301 }));
        Assert.Equal((5L, 5L, start + 300), await AskAsync(new RevisionAtRequest { Time = start + 300 }));
        Assert.Equal((10L, 10L, start + 599), await AskAsync(new RevisionAtRequest { Ago = 1 }));
        Assert.Equal((8L, 8L, start + 450), await AskAsync(new RevisionAtRequest { Time = start + 500, Ago = 50 }));
        Assert.Equal((0L, 0L, 0L), await AskAsync(new RevisionAtRequest { Ago = long.MaxValue }));

        await new KV.KVClient(_channel).CompactAsync(new CompactionRequest { Revision = 6 }, cancellationToken: Cancel);
        RevisionAtResponse gone = await History.RevisionAtAsync(new RevisionAtRequest { Time = start + 299 }, cancellationToken: Cancel);
        Assert.Equal((0L, start + 301), (gone.Revision, gone.OldestTime));
        Assert.Equal((6L, 6L, start + 301), await AskAsync(new RevisionAtRequest { Time = start + 301 }));
    }

    [Fact]
    public async Task Gateway_returns_the_same_revision()
    {
        await PutAsync();
        _clock.Advance(TimeSpan.FromMinutes(10));
        await PutAsync();
        using var http = new HttpClient();
        using HttpResponseMessage answer = await http.PostAsync(
            new Uri(_member.Url + "/v3/history/revision"), new StringContent("""{"ago":"60"}"""), Cancel);
        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        using var json = JsonDocument.Parse(await answer.Content.ReadAsStringAsync(Cancel));
        Assert.Equal(("2", $"{Now - 60}"), (json.RootElement.GetProperty("revision").GetString(), json.RootElement.GetProperty("time").GetString()));
        Assert.Equal("3", json.RootElement.GetProperty("header").GetProperty("revision").GetString());
    }

    [Theory]
    [InlineData(-1, 0)]
    [InlineData(0, -1)]
    [InlineData(long.MaxValue, 0)]
    [InlineData(long.MaxValue, long.MaxValue)]
    public async Task A_time_that_is_not_in_the_past_is_refused(long time, long ago)
    {
        RpcException refused = await Assert.ThrowsAsync<RpcException>(
            async () => await History.RevisionAtAsync(new RevisionAtRequest { Time = time, Ago = ago }, cancellationToken: Cancel));
        Assert.Equal((StatusCode.InvalidArgument, "the time must be in the past"), (refused.StatusCode, refused.Status.Detail));
    }

    private async Task<(long Revision, long Latest, long Time)> AskAsync(RevisionAtRequest request)
    {
        RevisionAtResponse found = await History.RevisionAtAsync(request, cancellationToken: Cancel);
        return (found.Revision, found.LatestRevision, found.Time);
    }

    private async Task PutAsync() =>
        await new KV.KVClient(_channel).PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("k") }, cancellationToken: Cancel);
}
