using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Network;

namespace Etcd.VirtualTime.Tests.Locks;

/// <summary>Goal: a session's two key names never leave a key that nobody owns.</summary>
public sealed class SuccessorTests : ClientSuite
{
    private const string Name = "lock";

    private static readonly EtcdRange Keys = EtcdRange.Prefix($"locks/{Name}/");

    protected override string Url => Member.Url;

    [Fact]
    public async Task A_create_that_arrives_during_a_successors_long_turn_is_removed()
    {
        VirtualPort port = NewPort();
        EtcdLocks locks = Keep(new EtcdLocks(NewPlainClient(port.Url)));
        await (await locks.AcquireAsync(Name, Token)).DisposeAsync();
        port.Hold(ProxyDirection.ToClient);
        Task<EtcdLock> first = locks.AcquireAsync(Name, Token).AsTask();
        Task<EtcdLock> second = locks.AcquireAsync(Name, Token).AsTask();
        await World.PassAsync(TimeSpan.FromSeconds(0.1));
        port.Reset();
        port.Release();
        EtcdKey plain = (await first).Key;
        await (await first).DisposeAsync();
        EtcdLock held = await second;

        // It stands for the request whose outcome was unknown.
        await RecreateAsync(plain, held);
        await World.PassAsync(TimeSpan.FromMinutes(2));
        await held.DisposeAsync();

        await UntilAsync(async () => await NewClient().Kv.CountAsync(Keys, null, Token) == 0);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_successors_key_that_a_restore_has_revived_does_not_block_its_process(int timeoutSeconds)
    {
        EtcdLocks locks = Keep(new EtcdLocks(NewClient()));
        EtcdLock first = await locks.AcquireAsync(Name, Token);
        Task<EtcdLock> second = locks.AcquireAsync(Name, Token).AsTask();
        await first.DisposeAsync();
        await using EtcdLock other = await locks.AcquireAsync("other", Token);
        await (await second).DisposeAsync();
        Assert.NotEqual(first.Key, (await second).Key);

        await RecreateAsync((await second).Key, other);

        await using EtcdLock? held = await locks.TryAcquireAsync(Name, TimeSpan.FromSeconds(timeoutSeconds), Token);
        Assert.Equal(held?.Key, Assert.Single((await NewClient().Kv.GetRangeAsync(Keys, null, Token)).Items).Key);
    }

    [Fact]
    public async Task A_successor_keeps_its_key_although_the_release_takes_over_a_second()
    {
        VirtualPort port = NewPort();
        EtcdLocks locks = Keep(new EtcdLocks(NewClient(port.Url)));
        EtcdLock first = await locks.AcquireAsync(Name, Token);
        Task<EtcdLock> second = locks.AcquireAsync(Name, Token).AsTask();
        port.Latency = static () => TimeSpan.FromSeconds(0.6);

        await first.DisposeAsync();

        await using EtcdLock held = await second.WaitAsync(TimeSpan.FromSeconds(3), Time, Token);
        Assert.Equal(first.FencingRevision + 1, held.FencingRevision);
    }

    private async Task RecreateAsync(EtcdKey key, EtcdLock ofSameSession)
    {
        IEtcdKv kv = NewClient().Kv;
        await kv.PutAsync(key, "", new() { Lease = (await kv.GetAsync(ofSameSession.Key, null, Token))!.Lease }, Token);
    }
}
