using System.Collections.Concurrent;
using Etcd.TestKit.Network;

namespace Etcd.Client.Tests.Suites;

/// <summary>
/// What the suites share. Each is run against a member of this project and against the real etcd; tests share the server of their class,
/// so each works below a prefix of its own.
/// </summary>
public abstract partial class ClientSuite : IAsyncDisposable
{
    private readonly ConcurrentStack<IAsyncDisposable> _open = new();

    /// <summary>The server; skips the test where there is none.</summary>
    protected abstract string Url { get; }

    /// <summary>The clock of its clients. It is the system's, except in Etcd.VirtualTime.Tests.</summary>
    protected static TimeProvider Time => WaitingClock;

    protected static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>A prefix that no other test uses.</summary>
    protected string Prefix { get; } = $"t/{Guid.NewGuid():n}/";

    protected EtcdClient NewClient(string? url = null, Action<EtcdClientOptions>? configure = null)
    {
        var options = EtcdClientOptions.Parse(url ?? Url);
        (options.Timeout, options.TimeProvider) = (Patience, Time);
        // One that is there is connected to at the first try, however busy the machine is: tests count connections and attempts.
        options.ConnectTimeout = Patience;
        configure?.Invoke(options);
        return Keep(new EtcdClient(options));
    }

    /// <summary>A client whose writes are sent at once, and fail with an unknown outcome if their response is lost.</summary>
    protected EtcdClient NewPlainClient(string url, Action<EtcdClientOptions>? configure = null) =>
        NewClient($"Endpoints={url};ExactlyOnceWrites=false", configure);

    protected FaultProxy NewProxy() => Keep(FaultProxy.Start(Url));

    /// <summary>Disposes of it after the test. Any thread may call it.</summary>
    protected T Keep<T>(T disposable)
        where T : IAsyncDisposable
    {
        _open.Push(disposable);
        return disposable;
    }

    /// <summary>Waits for a token to fire.</summary>
    protected static async Task FiresAsync(CancellationToken token)
    {
        var fired = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using (token.Register(fired.SetResult))
        {
            await fired.Task.WaitAsync(Patience, Time, Token);
        }
    }

    /// <summary>The next batch of a watch.</summary>
    protected static async Task<EtcdWatchBatch> NextAsync(IAsyncEnumerator<EtcdWatchBatch> watch)
    {
        Assert.True(await watch.MoveNextAsync().AsTask().WaitAsync(Patience, Time, Token));
        return watch.Current;
    }

    /// <summary>Override this to clean up: xunit does not call Dispose on a class that has DisposeAsync.</summary>
    public virtual async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable disposable in _open)
            await disposable.DisposeAsync();

        GC.SuppressFinalize(this);
    }
}
