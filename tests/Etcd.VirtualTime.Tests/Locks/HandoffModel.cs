using Etcd.Client;
using Etcd.TestKit.Network;

namespace Etcd.VirtualTime.Tests.Locks;

/// <summary>
/// Several callers in each of three processes take turns with one named lock. Some give up, while connections stall or break and requests arrive
/// late. The sessions outlast every fault, so no lock is lost and a key that is left behind blocks the line.
/// </summary>
internal sealed class HandoffModel(World world, VirtualMember member)
{
    private const string Name = "lock";
    private const int Processes = 3;
    private const int Callers = 4;
    private const int Turns = 8;

    private static readonly EtcdRange Keys = EtcdRange.Prefix($"locks/{Name}/");

    private readonly Random _random = world.Random;
    private readonly Dictionary<string, int> _counts = [];
    private int _holders;
    private long _lastFence;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static async Task<ModelRun> RunAsync(int seed)
    {
        await using World world = await World.StartAsync(seed);
        var model = new HandoffModel(world, (await world.StartClusterAsync())[0]);
        await model.RunAsync();
        return new(world.Trace, model._counts);
    }

    private async Task RunAsync()
    {
        await using EtcdClient observer = world.Clock.NewClient(member.Url);
        VirtualPort[] ports = [.. Enumerable.Range(0, Processes).Select(_ => world.NewPort(member))];
        EtcdClient[] clients = Array.ConvertAll(ports, port => world.Clock.NewClient($"Endpoints={port.Url};ExactlyOnceWrites={_random.Next(2) == 0}"));
        EtcdLocks[] locks = Array.ConvertAll(clients, static client => new EtcdLocks(client, new() { TimeToLive = TimeSpan.FromHours(1) }));

        var working = Task.WhenAll(locks.SelectMany(own => Enumerable.Range(0, Callers).Select(_ => TakeTurnsAsync(own, observer))));
        await Task.WhenAll(ports.Select(port => DisturbAsync(port, working)).Append(working)).WaitAsync(TimeSpan.FromMinutes(10), world.Clock, Token);

        await world.PassAsync(TimeSpan.FromSeconds(10));
        Assert.Equal(0, await observer.Kv.CountAsync(Keys, null, Token));
        foreach (EtcdLocks own in locks)
        {
            await using EtcdLock? free = await own.TryAcquireAsync(Name, default, Token);
            Assert.NotNull(free);
        }

        foreach (IAsyncDisposable open in locks.Concat<IAsyncDisposable>(clients))
            await open.DisposeAsync();
    }

    private async Task TakeTurnsAsync(EtcdLocks locks, EtcdClient observer)
    {
        for (int turn = 0; turn < Turns; turn++)
        {
            await using EtcdLock? held = await TryAsync(locks);
            if (held is null)
            {
                Count("given up");
                continue;
            }

            Assert.Equal(1, ++_holders);
            Assert.True(held.FencingRevision > _lastFence, "The fencing revision went backwards.");
            _lastFence = held.FencingRevision;
            await world.PassAsync(TimeSpan.FromMilliseconds(_random.Next(10) == 0 ? 400 : _random.Next(20)));
            EtcdKeyValue first = (await observer.Kv.GetRangeAsync(Keys, null, Token)).Items.MinBy(static key => key.CreateRevision)!;
            Assert.Equal((held.Key, held.FencingRevision, false), (first.Key, first.CreateRevision, held.IsLost));
            Count(held.Key == $"locks/{Name}/{first.Lease.Value:x}" ? "plain keys" : "successors' keys");
            _holders--;
        }
    }

    private async Task<EtcdLock?> TryAsync(EtcdLocks locks)
    {
        var patience = TimeSpan.FromMilliseconds(_random.Next(1, 600));
        using var giveUp = new CancellationTokenSource(patience, world.Clock);
        try
        {
            return await (_random.Next(8) switch
            {
                0 => locks.TryAcquireAsync(Name, default, Token),
                1 => locks.TryAcquireAsync(Name, patience, Token),
                2 or 3 => locks.TryAcquireAsync(Name, Timeout.InfiniteTimeSpan, giveUp.Token),
                _ => locks.TryAcquireAsync(Name, Timeout.InfiniteTimeSpan, Token),
            });
        }
        catch (Exception e) when (e is EtcdException { IsTransient: true } || (e is OperationCanceledException && giveUp.IsCancellationRequested))
        {
            return null;
        }
    }

    private async Task DisturbAsync(VirtualPort port, Task working)
    {
        while (!working.IsCompleted)
        {
            await world.PassAsync(TimeSpan.FromMilliseconds(_random.Next(1500)));
            port.Hold(_random.Next(2) == 0 ? ProxyDirection.ToClient : ProxyDirection.ToServer);
            await world.PassAsync(TimeSpan.FromMilliseconds(_random.Next(4) == 0 ? 1500 : _random.Next(200)));
            if (_random.Next(2) == 0)
                port.Reset();
            port.Release();
        }
    }

    private void Count(string what) => _counts[what] = _counts.GetValueOrDefault(what) + 1;
}
