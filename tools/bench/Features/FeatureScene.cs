using System.Diagnostics;
using Etcd.Client;

namespace Etcd.Bench.Features;

/// <summary>The clients and keys of one measurement. Disposal removes them.</summary>
internal sealed class FeatureScene(FeatureStage stage, int size, CancellationToken stop) : IAsyncDisposable
{
    public static readonly string Value = new('v', 256);

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly Stack<Func<Task>> _deferred = new();

    public FeatureStage Stage => stage;

    public int Size => size;

    public CancellationToken Stop => stop;

    /// <summary>The beginning of all its keys.</summary>
    public string Prefix { get; } = $"{Guid.NewGuid():N}/";

    public string[] Urls => stage.Urls;

    /// <summary>The client of the callers that share a process.</summary>
    public EtcdClient Client { get; } = new(new EtcdClientOptions { Endpoints = [.. stage.Urls] });

    public T Keep<T>(T item)
        where T : IAsyncDisposable
    {
        Defer(async () => await item.DisposeAsync());
        return item;
    }

    /// <summary>Adds a step to the disposal. The last one runs first.</summary>
    public void Defer(Func<Task> step)
    {
        lock (_deferred)
            _deferred.Push(step);
    }

    public void Defer(Action step) => Defer(() => Task.Run(step, CancellationToken.None));

    /// <summary>Deletes keys outside of <see cref="Prefix"/> on disposal.</summary>
    public void DeleteLater(string prefix) => Defer(async () => await Client.Kv.DeleteAsync(EtcdRange.Prefix(prefix), null, stop));

    public async Task UntilAsync(Func<bool> holds)
    {
        for (var waited = Stopwatch.StartNew(); !holds(); await Task.Delay(1, stop))
        {
            if (waited.Elapsed > Timeout)
                throw stage.Server.Explain("a feature made no progress");
        }
    }

    /// <summary>A client that is connected already, as that of another process would be.</summary>
    public async Task<EtcdClient> ConnectAsync()
    {
        EtcdClient client = Keep(new EtcdClient(new EtcdClientOptions { Endpoints = Urls }));
        await client.Kv.DeleteAsync(Prefix, stop);
        return client;
    }

    public async Task<EtcdSession> OpenSessionAsync() => Keep(await Client.Leases.CreateSessionAsync(TimeSpan.FromMinutes(1), stop));

    /// <summary>Runs a step so many times, a hundred at once.</summary>
    public Task RepeatAsync(int count, Func<int, Task> step) =>
        Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 100, CancellationToken = stop }, async (i, _) => await step(i));

    /// <summary>Writes <see cref="Size"/> keys.</summary>
    public Task FillAsync(IEtcdClient? client = null) =>
        RepeatAsync(size, async i => await (client ?? Client).Kv.PutAsync($"{Prefix}{i}", Value, null, stop));

    /// <summary>Prepares <see cref="Size"/> callers.</summary>
    public async Task<FeatureLoad> CallersAsync(Func<int, Task<Func<Task>>> prepare) => new(await Task.WhenAll(Enumerable.Range(0, size).Select(prepare)));

    public async ValueTask DisposeAsync()
    {
        await using EtcdClient client = Client;
        while (_deferred.TryPop(out Func<Task>? step))
            await step();
        await client.Kv.DeleteAsync(EtcdRange.Prefix(Prefix), null, stop);
        // A priority queue's guard keys.
        await client.Kv.DeleteAsync(EtcdRange.Prefix("__" + Prefix), null, stop);
    }
}
