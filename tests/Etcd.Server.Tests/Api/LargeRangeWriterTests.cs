using System.Globalization;
using System.Text;
using System.Text.Json;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Grpc.Net.Client;

namespace Etcd.Server.Tests.Api;

/// <summary>
/// Goal: an answer to Range that is sent piece by piece is one message like any other, for gRPC and for the gateway, with and without a
/// deadline, and who goes away in the middle leaves nothing behind. Method: a whole member with more data than fit into a piece, on its own port.
/// </summary>
public sealed class LargeRangeWriterTests
{
    private const int Keys = 400;
    private const int ValueBytes = 60_000;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Chunked_range_response_is_complete()
    {
        await using ApiHost host = await StartAsync();
        using var channel = GrpcChannel.ForAddress(host.Http.BaseAddress!, new GrpcChannelOptions { MaxReceiveMessageSize = null });
        var kv = new KV.KVClient(channel);
        foreach (DateTime? deadline in new DateTime?[] { null, DateTime.UtcNow.AddMinutes(5) })
        {
            RangeResponse answer = await kv.RangeAsync(All(), deadline: deadline, cancellationToken: Cancel);
            Assert.Equal((Keys, false, Keys + 1L), (answer.Count, answer.More, answer.Header.Revision));
            Assert.Equal(Enumerable.Range(0, Keys).Select(Name), answer.Kvs.Select(k => k.Key.ToStringUtf8()));
            Assert.All(answer.Kvs, k => Assert.Equal(Value(k.Key.ToStringUtf8()), k.Value));
        }

        RangeRequest limited = All();
        limited.Limit = Keys - 1;
        limited.Serializable = true;
        RangeResponse cut = await kv.RangeAsync(limited, cancellationToken: Cancel);
        Assert.Equal((Keys, true, Keys - 1), (cut.Count, cut.More, cut.Kvs.Count));

        // The connection goes on.
        Assert.Equal(Keys, (await kv.RangeAsync(new RangeRequest { Key = All().Key, RangeEnd = All().RangeEnd, CountOnly = true }, cancellationToken: Cancel)).Count);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Gateway_returns_the_chunked_range_response()
    {
        await using ApiHost host = await StartAsync();
        using var question = new StringContent("""{"key":"AA==","range_end":"AA=="}""", Encoding.UTF8, "application/json");
        using HttpResponseMessage answer = await host.Http.PostAsync("/v3/kv/range", question, Cancel);
        answer.EnsureSuccessStatusCode();
        using JsonDocument json = await JsonDocument.ParseAsync(await answer.Content.ReadAsStreamAsync(Cancel), cancellationToken: Cancel);
        Assert.Equal(Keys, json.RootElement.GetProperty("kvs").GetArrayLength());
        Assert.Equal(Keys.ToString(CultureInfo.InvariantCulture), json.RootElement.GetProperty("count").GetString());
        await UntilAsync(() => host.Api.Admission.UsedBytes < 100_000, "the memory of the answer to be free");
    }

    [Fact]
    public async Task Client_that_disconnects_mid_response_leaks_nothing()
    {
        await using ApiHost host = await StartAsync();
        using (HttpResponseMessage answer = await host.CallAsync("/etcdserverpb.KV/Range", All().ToByteArray()))
        {
            Stream body = await answer.Content.ReadAsStreamAsync(Cancel);
            await body.ReadExactlyAsync(new byte[100_000], Cancel);
            Assert.True(HoldsFiles(host));
        }

        await UntilAsync(() => !HoldsFiles(host), "the records to be let go");
    }

    [Fact]
    public async Task Expired_deadline_ends_the_response()
    {
        await using ApiHost host = await StartAsync();
        using HttpResponseMessage answer = await host.CallAsync("/etcdserverpb.KV/Range", "200m", All().ToByteArray());
        // Nobody reads until the time is over: the windows of HTTP/2 are full.
        await UntilAsync(() => !HoldsFiles(host), "the records to be let go");
        Stream body = await answer.Content.ReadAsStreamAsync(Cancel);
        // The stream is reset, unless the deadline came so early that the response could still end with its status.
        Exception? end = await Record.ExceptionAsync(() => ApiHost.ReadAsync(body));
        Assert.True(end is HttpProtocolException or EndOfStreamException, $"The response ended with: {end}");
    }

    private static async Task<ApiHost> StartAsync()
    {
        ApiHost host = await ApiHost.StartAsync();

        // Concurrent first calls may open several connections, which count as memory until the channel is disposed of.
        using var channel = GrpcChannel.ForAddress(host.Http.BaseAddress!);
        var kv = new KV.KVClient(channel);
        foreach (int[] keys in Enumerable.Range(0, Keys).Chunk(50))
        {
            await Task.WhenAll(keys.Select(Name).Select(name =>
                kv.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8(name), Value = Value(name) }, cancellationToken: Cancel).ResponseAsync));
        }

        // A checkpoint: the records are in files then.
        await new Maintenance.MaintenanceClient(channel).DefragmentAsync(new DefragmentRequest(), cancellationToken: Cancel);
        return host;
    }

    private static bool HoldsFiles(ApiHost host) => host.Member.Store.Log.Segments.Any(s => s.Extent is { File.IsPinned: true });

    private static string Name(int key) => "k" + key.ToString("d4", CultureInfo.InvariantCulture);

    private static ByteString Value(string name) => ByteString.CopyFromUtf8(name + new string(name[^1], ValueBytes));

    private static RangeRequest All() => new() { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) };
}
