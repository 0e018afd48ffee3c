using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Network;

namespace Etcd.VirtualTime.Tests.Connections;

/// <summary>Goal: a write after a silence crosses a slow link once, and is still applied exactly once. Method: a port with a round trip of 200 ms.</summary>
public sealed class RareWriteTests : ClientSuite
{
    private const string Position = "/oncepb.KV/Position";

    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(200);

    private VirtualPort _port = null!;

    protected override string Url => _port.Url;

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        _port = NewPort();
        _port.Latency = static () => RoundTrip / 2;
    }

    [Theory]
    [InlineData(2.5, 1)]
    [InlineData(90, 1)]
    [InlineData(590, 1)]
    [InlineData(610, 2)]
    public async Task A_write_within_ten_minutes_of_the_last_takes_one_round_trip(double seconds, int roundTrips)
    {
        EtcdClient client = NewClient();
        await PutAsync(client);

        for (int i = 0; i < 2; i++)
        {
            await World.PassAsync(TimeSpan.FromSeconds(seconds));
            long started = Time.GetTimestamp();
            await PutAsync(client);
            Assert.Equal(roundTrips, (int)(Time.GetElapsedTime(started) / RoundTrip));
        }
    }

    [Fact]
    public async Task A_write_whose_request_is_lost_is_retried_although_the_member_has_forgotten_the_last_one()
    {
        EtcdClient client = NewClient();
        await PutAsync(client);
        await PutAsync(NewClient(Member.Url));
        await World.PassAsync(TimeSpan.FromMinutes(5));

        _port.Hold(ProxyDirection.ToServer);
        Task put = PutAsync(client);
        await World.PassAsync(RoundTrip);
        _port.Reset();
        _port.Release();

        await put;
        Assert.Equal(3, (await client.Kv.GetAsync(Prefix, null, Token))!.Version);
    }

    [Fact]
    public async Task A_failed_refresh_is_not_repeated_and_keeps_writes_retryable()
    {
        EtcdClient client = NewClient();
        await PutAsync(client);
        _port.Close();
        await World.PassAsync(TimeSpan.FromSeconds(5));
        _port.Open();
        _port.Methods.Clear();
        await World.PassAsync(TimeSpan.FromSeconds(5));

        await PutAsync(client);

        Assert.Equal([Position, "/oncepb.KV/Put"], _port.Methods);
    }

    [Fact]
    public async Task A_client_that_is_near_writes_often_or_is_disposed_of_does_not_ask_in_the_background()
    {
        VirtualPort near = NewPort();
        (EtcdClient nearClient, EtcdClient busy) = (NewClient(near.Url), NewClient());
        await PutAsync(nearClient);
        for (int i = 0; i < 100; i++)
            await PutAsync(busy);
        await busy.DisposeAsync();
        near.Methods.Clear();

        await World.PassAsync(TimeSpan.FromMinutes(1));

        Assert.Empty(near.Methods);
        Assert.Single(_port.Methods, Position);
    }

    private async Task PutAsync(EtcdClient client) => await client.Kv.PutAsync(Prefix, "v", null, Token);
}
