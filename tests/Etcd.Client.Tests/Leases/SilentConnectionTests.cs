using Etcd.Client.Tests.Suites;

namespace Etcd.Client.Tests.Leases;

/// <summary>Goal: renewals are sent without the help of other traffic. Method: one endpoint, so no probes or hedges, and no pings.</summary>
public sealed class SilentConnectionTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;

    [Fact]
    public async Task A_renewal_is_sent_on_a_connection_without_other_traffic()
    {
        var clock = new FakeTimeProvider();
        var timeToLive = TimeSpan.FromHours(3);
        EtcdClient client = NewClient(configure: options => (options.TimeProvider, options.KeepAliveInterval) = (clock, Timeout.InfiniteTimeSpan));
        EtcdSession session = await client.Leases.CreateSessionAsync(timeToLive, Token);
        TimeSpan renewed = session.Remaining;

        for (int round = 0; round < 3; round++)
        {
            clock.Advance((timeToLive / 3) + TimeSpan.FromSeconds(1));

            await UntilAsync(() => session.Remaining > renewed - TimeSpan.FromMinutes(1));
        }
    }
}
