using Etcd.Client;

namespace Etcd.Bench.Features;

/// <summary>The clients and keys of one measurement. Disposal removes them.</summary>
internal sealed class FeatureScene(string[] urls, int size, CancellationToken stop) : IAsyncDisposable
{
    public static readonly string Value = new('v', 256);

    private readonly Stack<IAsyncDisposable> _kept = new();

    public int Size => size;

    public CancellationToken Stop => stop;

    /// <summary>The beginning of all its keys.</summary>
    public string Prefix { get; } = $"{Guid.NewGuid():N}/";

    public string[] Urls => urls;

    /// <summary>The client of the callers that share a process.</summary>
    public EtcdClient Client { get; } = new(new EtcdClientOptions { Endpoints = [.. urls] });

    public T Keep<T>(T item)
        where T : IAsyncDisposable
    {
        lock (_kept)
            _kept.Push(item);
        return item;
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
    public Task FillAsync() => RepeatAsync(size, async i => await Client.Kv.PutAsync($"{Prefix}{i}", Value, null, stop));

    /// <summary>Prepares <see cref="Size"/> callers.</summary>
    public async Task<FeatureLoad> CallersAsync(Func<int, Task<Func<Task>>> prepare) => new(await Task.WhenAll(Enumerable.Range(0, size).Select(prepare)));

    public async ValueTask DisposeAsync()
    {
        await using EtcdClient client = Client;
        while (_kept.TryPop(out IAsyncDisposable? item))
            await item.DisposeAsync();
        await client.Kv.DeleteAsync(EtcdRange.Prefix(Prefix), null, stop);
        // A priority queue's guard keys.
        await client.Kv.DeleteAsync(EtcdRange.Prefix("__" + Prefix), null, stop);
    }
}
