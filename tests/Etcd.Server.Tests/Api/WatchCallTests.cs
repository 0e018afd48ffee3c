using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;

namespace Etcd.Server.Tests.Api;

/// <summary>Goal: how a Watch call begins and ends on the wire. Method: a whole member, calls by hand.</summary>
public sealed class WatchCallTests
{
    [Fact]
    public async Task A_client_without_further_requests_keeps_its_watches()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        var create = new WatchRequest { CreateRequest = new WatchCreateRequest { Key = ByteString.CopyFromUtf8("k") } };

        using HttpResponseMessage answer = await host.CallAsync("/etcdserverpb.Watch/Watch", create.ToByteArray());
        await using Stream responses = await answer.Content.ReadAsStreamAsync(TestContext.Current.CancellationToken);
        Assert.True(WatchResponse.Parser.ParseFrom(await ApiHost.ReadAsync(responses)).Created);
        using HttpResponseMessage put = await host.CallAsync(
            "/etcdserverpb.KV/Put", new PutRequest { Key = ByteString.CopyFromUtf8("k") }.ToByteArray());

        WatchResponse next = WatchResponse.Parser.ParseFrom(await ApiHost.ReadAsync(responses));
        Assert.Equal("k", Assert.Single(next.Events).Kv.Key.ToStringUtf8());
    }

    /// <summary>A long response, which is sent in pieces, and many short ones, between two of which the time is over.</summary>
    [Fact]
    [Trait("Category", "CI")]
    public async Task A_deadline_ends_a_call_between_whole_responses()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        var kv = new KV.KVClient(host.Channel);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(new byte[1_000_000]) };
        await kv.PutAsync(put, cancellationToken: TestContext.Current.CancellationToken);
        var create = new WatchRequest { CreateRequest = new WatchCreateRequest { Key = put.Key, StartRevision = 1 } };
        using HttpResponseMessage answer = await host.CallAsync("/etcdserverpb.Watch/Watch", "3S", create.ToByteArray());
        await using Stream responses = await answer.Content.ReadAsStreamAsync(TestContext.Current.CancellationToken);
        Assert.True(WatchResponse.Parser.ParseFrom(await ApiHost.ReadAsync(responses)).Created);
        Assert.Equal(put.Value, WatchResponse.Parser.ParseFrom(await ApiHost.ReadAsync(responses)).Events[0].Kv.Value);

        using var ended = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        var puts = Task.WhenAll(Enumerable.Range(0, 4).Select(_ => PutUntilAsync(kv, put.Key, ended.Token)));
        using var rest = new MemoryStream();
        await responses.CopyToAsync(rest, TestContext.Current.CancellationToken);
        await ended.CancelAsync();
        await puts;

        // Whole messages only.
        Assert.NotEmpty(Watch.Frames.Parse(rest.ToArray()));
        Assert.Equal(["4"], answer.TrailingHeaders.GetValues("grpc-status"));
    }

    private static async Task PutUntilAsync(KV.KVClient kv, ByteString key, CancellationToken ended)
    {
        while (!ended.IsCancellationRequested)
            await kv.PutAsync(new PutRequest { Key = key }, cancellationToken: TestContext.Current.CancellationToken);
    }
}
