using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;

namespace Etcd.Client.Tests.Calls;

/// <summary>
/// Goal: a call that a member refused without running it moves to another endpoint at once. Method: the client's clock stands still, so
/// any backoff would last forever.
/// </summary>
public sealed class RefusalTests : ClientSuite
{
    private static readonly ResponseHeader Header = new() { Revision = 7 };

    private readonly FakeTimeProvider _time = new();
    private RefusingMembers _members = null!;

    public static TheoryData<EtcdErrorId> Refusals => [EtcdErrorId.MemberStalled, EtcdErrorId.NoLeader];

    protected override string Url => _members.Urls;

    [Theory]
    [MemberData(nameof(Refusals))]
    public async Task A_write_moves_on_and_the_endpoint_is_avoided_for_a_while(EtcdErrorId refusal)
    {
        EtcdClient client = await ConnectAsync(refusal, new PutResponse { Header = Header });

        await PutAsync(client, times: 6);
        Assert.Equal(2, _members.Refusals);

        _time.Advance(TimeSpan.FromSeconds(5));
        await PutAsync(client, times: 6);
        Assert.Equal(4, _members.Refusals);
    }

    [Fact]
    public async Task Of_many_concurrent_calls_only_one_tests_an_endpoint_that_failed()
    {
        EtcdClient client = await ConnectAsync(EtcdErrorId.MemberStalled, new PutResponse { Header = Header });
        await PutAsync(client, times: 1);
        _time.Advance(TimeSpan.FromSeconds(5));

        await Task.WhenAll(Enumerable.Range(0, 60).Select(_ => PutAsync(client, times: 1)));

        Assert.Equal(4, _members.Refusals);
    }

    [Theory]
    [MemberData(nameof(Refusals))]
    public async Task A_sign_in_moves_on(EtcdErrorId refusal)
    {
        EtcdClient client = await ConnectAsync(refusal, new AuthenticateResponse { Header = Header }, user: "app");

        await PutAsync(client, times: 3);

        Assert.Equal(2, _members.Refusals);
    }

    [Theory]
    [MemberData(nameof(Refusals))]
    public async Task A_watch_moves_on(EtcdErrorId refusal)
    {
        EtcdClient client = await ConnectAsync(refusal, new WatchResponse { Header = Header, Created = true, WatchId = 1 });

        Keep(await client.Watch.StartAsync(EtcdRange.Single("k"), null, Token).AsTask().WaitAsync(Patience, Token));

        Assert.Equal(2, _members.Refusals);
    }

    [Theory]
    [MemberData(nameof(Refusals))]
    public async Task A_keep_alive_stream_moves_on(EtcdErrorId refusal)
    {
        // The response to a grant has the same fields.
        EtcdClient client = await ConnectAsync(refusal, new LeaseKeepAliveResponse { Header = Header, ID = 1, TTL = 30 });
        EtcdSession session = await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(30), Token);
        await UntilAsync(() => _members.Refusals == 2);

        _time.Advance(TimeSpan.FromSeconds(11));

        await UntilAsync(() => session.Remaining == TimeSpan.FromSeconds(29));
    }

    private static async Task PutAsync(EtcdClient client, int times)
    {
        for (int i = 0; i < times; i++)
            Assert.Equal(Header.Revision, (await client.Kv.PutAsync("k", "v", null, Token).AsTask().WaitAsync(Patience, Token)).Header.Revision);
    }

    private async Task<EtcdClient> ConnectAsync(EtcdErrorId refusal, IMessage response, string? user = null)
    {
        _members = Keep(await RefusingMembers.StartAsync(refusal, response));
        return NewClient(configure: options => (options.TimeProvider, options.Username, options.Password) = (_time, user, user));
    }
}
