namespace Etcd.Cluster.Tests.Membership;

/// <summary>Goal: production's settings and secret alone make nobody a member. Method: other processes that have them.</summary>
[Collection(ClusterQueues.Restarts)]
public sealed class InvitationTests : IAsyncLifetime
{
    private readonly Deployment _production = new();
    private readonly Deployment _others = new();
    private readonly Ledger _written = new("production");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        await _production.StartAsync(Deployment.All);
        await _written.WriteAsync(_production, 0, 3);
    }

    public async ValueTask DisposeAsync()
    {
        await _others.DisposeAsync();
        await _production.DisposeAsync();
    }

    [Fact]
    public async Task Hosts_that_nobody_lists_do_not_join_until_one_is_listed()
    {
        await Task.WhenAll(Deployment.All.Select(
            i => _others.Launch(i, $"--name=other{i}", _production.ListOf(3)).WaitForLineAsync("nobody has listed or added this member", Cancel)));
        await _others.KillAsync(Deployment.All);

        await _written.WriteAsync(_production, 1, 3);
        Assert.Equal(3, (await _production.MembersAsync(0)).Members.Count);

        _others.Launch(0, "--name=other0", $"{_production.ListOf(3)},other0={_others.PeerUrl(0)}");
        await _written.RequireAllAsync(_others, 0);
    }

    [Fact]
    public async Task A_process_with_the_flags_of_a_member_that_is_down_does_not_get_it_removed()
    {
        ulong id = (await _production.StatusAsync(2)).Header.MemberId;
        await _production.StopAsync(2);

        await _others.Launch(2, _production.ListOf(3), $"--initial-advertise-peer-urls={_production.PeerUrl(2)}")
            .WaitForLineAsync("the cluster does not reach this process", Cancel);

        await _production.StartAsync(2);
        Assert.Equal(id, (await _production.StatusAsync(2)).Header.MemberId);
        await _written.RequireAllAsync(_production, Deployment.All);
    }
}
