using Etcd.Client;

namespace Etcd.Bench.Features;

/// <summary>Adding and taking the items of queues. Each of several producers or consumers has a client of its own.</summary>
internal static class QueueFeatures
{
    private const int TakesMax = 500;
    private const int ItemsForConsumers = 2000;

    public static Feature[] All { get; } =
    [
        new("queue-take", 1000, "items", TakeAsync),
        new("queue-consumers", 5, "consumers", ConsumeAsync),
        new("queue-producers", 5, "producers", static scene => ProduceAsync(scene, client => Add(scene, QueueOf(scene, client)))),
        new("priority-take", 1000, "items", TakeByPriorityAsync),
        new("priority-producers", 5, "producers", static scene => ProduceAsync(scene, client => Add(scene, PriorityQueueOf(scene, client), 1))),
    ];

    private static EtcdQueue QueueOf(FeatureScene scene, IEtcdClient client) => new(client, scene.Prefix + "jobs");

    private static EtcdPriorityQueue PriorityQueueOf(FeatureScene scene, IEtcdClient client) => new(client, scene.Prefix + "jobs");

    private static Func<Task> Add(FeatureScene scene, EtcdQueue queue) => async () => await queue.EnqueueAsync(FeatureScene.Value, scene.Stop);

    private static Func<Task> Add(FeatureScene scene, EtcdPriorityQueue queue, int priority) =>
        async () => await queue.EnqueueAsync(FeatureScene.Value, (ushort)priority, scene.Stop);

    private static Task<FeatureLoad> ProduceAsync(FeatureScene scene, Func<IEtcdClient, Func<Task>> add) =>
        scene.CallersAsync(async _ => add(await scene.ConnectAsync()));

    private static async Task<FeatureLoad> TakeAsync(FeatureScene scene)
    {
        EtcdQueue queue = QueueOf(scene, scene.Client);
        await scene.RepeatAsync(scene.Size, _ => Add(scene, queue)());
        return new([async () => await queue.DequeueAsync(scene.Stop)], TakesMax);
    }

    private static async Task<FeatureLoad> TakeByPriorityAsync(FeatureScene scene)
    {
        EtcdPriorityQueue queue = PriorityQueueOf(scene, scene.Client);
        await scene.RepeatAsync(scene.Size, i => Add(scene, queue, i % 1000)());
        return new([async () => await queue.DequeueAsync(scene.Stop)], TakesMax);
    }

    private static async Task<FeatureLoad> ConsumeAsync(FeatureScene scene)
    {
        await scene.RepeatAsync(ItemsForConsumers, _ => Add(scene, QueueOf(scene, scene.Client))());
        FeatureLoad load = await scene.CallersAsync(async _ =>
        {
            EtcdQueue queue = QueueOf(scene, await scene.ConnectAsync());
            return async () => await queue.DequeueAsync(scene.Stop);
        });
        return load with { CountMax = ItemsForConsumers };
    }
}
