using System.Collections.Concurrent;
using System.Globalization;
using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Errors;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Etcd.Client.Tests.Connections;

/// <summary>
/// Goal: a client with one address opens a new connection when its member may lack a quorum, but not for every failed call. Method: a
/// scripted server refuses all calls, and counts their connections.
/// </summary>
public sealed class ReconnectTests : ClientSuite
{
    private readonly ConcurrentDictionary<string, bool> _connections = [];
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UtcNow.AddDays(1));
    private string _url = "";

    protected override string Url => _url;

    [Theory]
    [InlineData("etcdserver: no leader", 2, 3)]
    [InlineData("etcdserver: request timed out", 2, 3)]
    [InlineData("etcdserver: too many requests", 1, 1)]
    public async Task Only_a_member_that_may_lack_a_quorum_is_left_and_with_a_delay(string text, int atFirst, int later)
    {
        Assert.True(EtcdErrors.TryFromText(text, out EtcdError? error));
        _url = Keep(await ScriptedServer.StartAsync(HttpProtocols.Http2, http =>
        {
            _connections[http.Connection.Id] = true;
            http.Response.ContentType = "application/grpc";
            http.Response.Headers.GrpcStatus = ((int)error.Code).ToString(CultureInfo.InvariantCulture);
            http.Response.Headers.GrpcMessage = error.Text;
            return Task.CompletedTask;
        }, Token)).Url;
        EtcdClient client = NewClient(configure: options => (options.Retry.MaxRetries, options.TimeProvider) = (0, _clock));

        Assert.Equal(atFirst, await ConnectionsAfterFailuresAsync(client));
        _clock.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(later, await ConnectionsAfterFailuresAsync(client));
    }

    [Fact]
    public async Task Disposal_ends_a_call_on_a_replaced_connection()
    {
        var arrived = new TaskCompletionSource();
        _url = Keep(await ScriptedServer.StartAsync(HttpProtocols.Http2, http =>
        {
            arrived.TrySetResult();
            return new TaskCompletionSource().Task.WaitAsync(http.RequestAborted);
        }, Token)).Url;
        EtcdClient client = NewClient(configure: static options => options.Retry.MaxRetries = 0);
        Task endless = client.Kv.GetAsync("k", new EtcdGetOptions { Timeout = Timeout.InfiniteTimeSpan }, Token).AsTask();
        await arrived.Task.WaitAsync(Patience, Token);
        await Assert.ThrowsAsync<EtcdTimeoutException>(
            async () => await client.Kv.GetAsync("k", new EtcdGetOptions { Timeout = TimeSpan.FromMilliseconds(50) }, Token));

        await client.DisposeAsync();

        await Assert.ThrowsAnyAsync<EtcdException>(() => endless.WaitAsync(Patience, Token));
    }

    private async Task<int> ConnectionsAfterFailuresAsync(EtcdClient client)
    {
        for (int i = 0; i < 5; i++)
            await Assert.ThrowsAnyAsync<EtcdException>(async () => await client.Kv.GetAsync("k", null, Token));
        return _connections.Count;
    }
}
