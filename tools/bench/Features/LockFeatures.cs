using Etcd.Client;

namespace Etcd.Bench.Features;

/// <summary>Acquiring and releasing locks, leaderships and barriers. Callers that compete have a session each, and share a client.</summary>
internal static class LockFeatures
{
    private const int Places = 3;

    public static Feature[] All { get; } =
    [
        new("lock-each", 10, "callers", static scene => TakeTurnsAsync(
            scene, (session, i) => async () => await new EtcdMutex(session, $"{scene.Prefix}{i}").LockAsync(scene.Stop))),
        new("lock-shared", 10, "callers", static scene => TakeTurnsAsync(
            scene, (session, _) => async () => await new EtcdMutex(session, scene.Prefix + "one").LockAsync(scene.Stop))),
        new("semaphore", 10, "callers", static scene => TakeTurnsAsync(
            scene, (session, _) => async () => await new EtcdSemaphore(session, scene.Prefix + "one", Places).AcquireAsync(scene.Stop))),
        new("election", 10, "candidates", static scene => TakeTurnsAsync(
            scene, (session, i) => async () => await new EtcdElection(session, scene.Prefix + "one").CampaignAsync($"{i}", scene.Stop))),
        new("read-write-lock", 10, "callers", ReadAndWriteAsync),
        new("barrier", 10, "waiters", PassBarrierAsync),
        new("double-barrier", 10, "participants", EnterAndLeaveAsync),
        new("session", 100, "open sessions", OpenSessionAsync),
    ];

    private static Task<FeatureLoad> TakeTurnsAsync(FeatureScene scene, Func<EtcdSession, int, Func<Task<IAsyncDisposable>>> prepare) =>
        scene.CallersAsync(async i =>
        {
            Func<Task<IAsyncDisposable>> acquire = prepare(await scene.OpenSessionAsync(), i);
            return async () => await (await acquire()).DisposeAsync();
        });

    // One caller in ten writes.
    private static Task<FeatureLoad> ReadAndWriteAsync(FeatureScene scene) => scene.CallersAsync(async i =>
    {
        EtcdLocks locks = scene.Keep(new EtcdLocks(scene.Client));
        string name = scene.Prefix + "one";
        await AcquireAsync();
        return AcquireAsync;

        async Task AcquireAsync()
        {
            await using EtcdLock held = await (i % 10 == 0 ? locks.AcquireWriteAsync(name, scene.Stop) : locks.AcquireReadAsync(name, scene.Stop));
        }
    });

    private static Task<FeatureLoad> PassBarrierAsync(FeatureScene scene)
    {
        var barrier = new EtcdBarrier(scene.Client, scene.Prefix + "one");
        return Task.FromResult(new FeatureLoad([PassAsync]) { OperationsPerCall = scene.Size });

        async Task PassAsync()
        {
            await barrier.HoldAsync(null, scene.Stop);
            var waiters = Task.WhenAll(Enumerable.Range(0, scene.Size).Select(_ => barrier.WaitAsync(scene.Stop).AsTask()));
            // One more read, after those of the waiters, lets them find the barrier up.
            await scene.Client.Kv.GetAsync(scene.Prefix + "one", null, scene.Stop);
            await barrier.ReleaseAsync(scene.Stop);
            await waiters;
        }
    }

    private static async Task<FeatureLoad> EnterAndLeaveAsync(FeatureScene scene)
    {
        FeatureLoad participants = await scene.CallersAsync(async _ =>
        {
            var barrier = new EtcdDoubleBarrier(await scene.OpenSessionAsync(), scene.Prefix + "one", scene.Size);
            return async () =>
            {
                await barrier.EnterAsync(scene.Stop);
                await barrier.LeaveAsync(scene.Stop);
            };
        });
        return new([() => Task.WhenAll(participants.Callers.Select(static pass => pass()))]) { OperationsPerCall = scene.Size };
    }

    private static async Task<FeatureLoad> OpenSessionAsync(FeatureScene scene)
    {
        await scene.RepeatAsync(scene.Size, _ => scene.OpenSessionAsync());
        return new([async () => await (await scene.Client.Leases.CreateSessionAsync(TimeSpan.FromMinutes(1), scene.Stop)).DisposeAsync()]);
    }
}
