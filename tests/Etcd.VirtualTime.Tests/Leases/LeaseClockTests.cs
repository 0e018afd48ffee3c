using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Network;

namespace Etcd.VirtualTime.Tests.Leases;

/// <summary>Goal: renewals and losses come when the client's own clock says so. Each session has a TTL of 30 s, less one for clock drift.</summary>
public sealed class LeaseClockTests : ClientSuite
{
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(30);

    protected override string Url => Member.Url;

    [Fact]
    public async Task A_session_is_renewed_at_a_third_of_its_time_for_as_long_as_it_lasts()
    {
        EtcdSession session = await NewSessionAsync(Url);

        for (int i = 0; i < 10; i++)
        {
            await AtAsync(session, remaining: 19.1);
            await PassAsync(0.2);
            Assert.Equal(28.9, session.Remaining.TotalSeconds, tolerance: 0.01);
        }

        Assert.False(session.LostToken.IsCancellationRequested);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_session_that_is_not_renewed_is_lost_before_its_lease_expires(bool isOrphan)
    {
        VirtualPort port = NewPort();
        EtcdSession session = await NewSessionAsync(port.Url);
        if (isOrphan)
            session.Orphan();
        else
            port.Close();

        await AtAsync(session, remaining: 0.1);
        Assert.False(session.IsLost || session.LostToken.IsCancellationRequested);
        await PassAsync(0.2);

        Assert.True(session.LostToken.IsCancellationRequested && session.IsLost);
        Assert.Contains(session.LeaseId, await NewClient().Leases.ListAsync(null, Token));
        await PassAsync(2);
        Assert.Empty(await NewClient().Leases.ListAsync(null, Token));
    }

    /// <summary>The response arrives 4 s late, before any hedged renewal is sent.</summary>
    [Fact]
    public async Task A_renewal_counts_from_the_moment_in_which_it_was_sent()
    {
        VirtualPort port = NewPort();
        EtcdSession session = await NewSessionAsync(port.Url);
        port.Hold(ProxyDirection.ToClient);
        await AtAsync(session, remaining: 15);

        port.Release();
        await PassAsync(0.1);

        Assert.Equal(24.9, session.Remaining.TotalSeconds, tolerance: 0.01);
    }

    /// <summary>No reset tells that the connection is dead, and hang detection is off.</summary>
    [Fact]
    public async Task A_renewal_without_a_response_goes_to_another_endpoint_in_time()
    {
        (VirtualPort dead, VirtualPort other) = (NewPort(), NewPort());
        other.Close();
        EtcdSession session = await NewSessionAsync($"{dead.Url},{other.Url}");
        await PassAsync(11);
        other.Open();
        dead.Hold();

        await PassAsync(60);

        Assert.False(session.IsLost);
        Assert.Equal(1, other.OpenCalls);
    }

    /// <summary>As when the leader hangs: the others are silent too until they have elected one. There is no time to try them in turn.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_late_renewal_reaches_whichever_endpoint_responds_in_the_end(int responding)
    {
        VirtualPort[] ports = [NewPort(), NewPort(), NewPort()];
        EtcdSession session = await NewSessionAsync(string.Join(',', ports.Select(port => port.Url)));
        Array.ForEach(ports, port => port.Hold(ProxyDirection.ToClient));
        await AtAsync(session, remaining: 0.5);

        ports[responding].Release();
        await PassAsync(1);

        Assert.False(session.IsLost);
    }

    /// <summary>After many failures the pauses are long, but never so long that a lease is lost to them alone.</summary>
    [Fact]
    public async Task A_cluster_that_comes_back_in_time_finds_the_lease_renewed()
    {
        VirtualPort port = NewPort();
        EtcdClient client = NewClient(port.Url, static options => options.Retry.MaxDelay = TimeSpan.FromHours(5));
        EtcdSession session = Keep(await client.Leases.CreateSessionAsync(TimeSpan.FromMinutes(10), Token));
        port.Close();
        await AtAsync(session, remaining: 31);

        port.Open();
        await PassAsync(32);

        Assert.InRange(session.Remaining, TimeSpan.FromMinutes(9), TimeSpan.FromMinutes(10));
    }

    /// <summary>During sleep only the wall clock advances.</summary>
    [Fact]
    public async Task A_machine_that_slept_through_the_end_of_a_lease_knows_that_the_session_is_lost()
    {
        var machine = new VirtualProcess(World);
        EtcdSession session = Keep(await Keep(machine.NewClient(Url)).Leases.CreateSessionAsync(TimeToLive, Token));
        machine.Skew += TimeSpan.FromSeconds(5);
        Assert.Equal(24, session.Remaining.TotalSeconds, tolerance: 0.05);
        await PassAsync(11);
        Assert.Equal(28, session.Remaining.TotalSeconds, tolerance: 0.05);

        machine.Skew += TimeToLive;

        Assert.True(session.IsLost);
        await FiresAsync(session.LostToken);
    }

    [Fact]
    public async Task Two_sessions_on_one_lease_end_independently()
    {
        EtcdClient client = NewClient();
        EtcdLeaseGrant grant = await client.Leases.GrantAsync(TimeToLive, cancellationToken: Token);
        EtcdLeaseKeeper one = await client.Leases.KeepAliveAsync(grant.Id, Token);
        await using EtcdLeaseKeeper two = await client.Leases.KeepAliveAsync(grant.Id, Token);

        await one.DisposeAsync();
        await PassAsync(60);
        Assert.False(two.LostToken.IsCancellationRequested);
        await client.Leases.RevokeAsync(grant.Id, cancellationToken: Token);
        await PassAsync(11);

        Assert.Equal((false, true), (one.LostToken.IsCancellationRequested, two.LostToken.IsCancellationRequested));
    }

    private Task PassAsync(double seconds) => World.PassAsync(TimeSpan.FromSeconds(seconds));

    /// <summary>Waits until that many seconds remain, and requires that no renewal came meanwhile.</summary>
    private async Task AtAsync(EtcdSession session, double remaining)
    {
        await PassAsync(session.Remaining.TotalSeconds - remaining);
        Assert.Equal(remaining, session.Remaining.TotalSeconds, tolerance: 0.002);
    }

    private async Task<EtcdSession> NewSessionAsync(string url)
    {
        EtcdClient client = NewClient(url, static options => options.HangTimeout = Timeout.InfiniteTimeSpan);
        EtcdSession session = Keep(await client.Leases.CreateSessionAsync(TimeToLive, Token));
        Assert.Equal(TimeToLive, session.TimeToLive);
        Assert.InRange(session.Remaining.TotalSeconds, 28.95, 29);
        return session;
    }
}
