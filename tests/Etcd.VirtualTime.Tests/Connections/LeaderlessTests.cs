using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Errors;

namespace Etcd.VirtualTime.Tests.Connections;

/// <summary>
/// Goal: who asks for a member with a leader is not served by one without. Method: a member of a cluster of two whose other member is not there.
/// </summary>
public sealed class LeaderlessTests : ClientSuite
{
    private VirtualMember? _lonely;

    protected override string Url => _lonely!.Url;

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        _lonely = (await World.StartClusterAsync(1, static options => options with { InitialCluster = $"{options.InitialCluster},other=http://other.invalid:1" }))[0];
    }

    [Fact]
    public async Task A_call_that_requires_a_leader_is_refused_by_a_member_without_one()
    {
        EtcdClient client = NewClient(configure: options => options.Retry.MaxRetries = 0);
        var local = new EtcdRangeOptions { Serializable = true };

        await client.Kv.GetRangeAsync(EtcdRange.All, local, Token);
        EtcdUnavailableException refused = await Assert.ThrowsAsync<EtcdUnavailableException>(
            async () => await client.Kv.GetRangeAsync(EtcdRange.All, local with { RequireLeader = true }, Token));

        Assert.Equal((EtcdErrorId.NoLeader, true, false), (refused.ErrorId, refused.IsTransient, refused.OutcomeUnknown));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_watch_goes_to_a_member_that_has_a_leader_unless_told_otherwise()
    {
        var anywhere = new EtcdWatchOptions { RequireLeader = false };
        await using EtcdWatcher silent = await NewClient().Watch.StartAsync(EtcdRange.All, anywhere, Token);

        // Each client begins with any of the two.
        for (int i = 0; i < 4; i++)
        {
            await using EtcdWatcher watcher = await NewClient($"{Url},{Member.Url}").Watch.StartAsync(EtcdRange.All, null, Token);
            await using IAsyncEnumerator<EtcdWatchBatch> batches = watcher.GetAsyncEnumerator(Token);
            EtcdPutResult put = await NewClient(Member.Url).Kv.PutAsync("k", $"{i}", cancellationToken: Token);
            Assert.Equal(put.Revision, (await NextAsync(batches)).Revision);
        }
    }
}
