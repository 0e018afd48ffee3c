using System.Collections.Concurrent;
using Etcd.Client.Tests.Calls;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Network;

namespace Etcd.Client.Tests.Errors;

/// <summary>
/// Goal: who uses the client need not observe what it does inside: no failure of its own reaches TaskScheduler.UnobservedTaskException, which
/// applications log or die of. Method: everything fails and is given up; then the garbage is collected.
/// </summary>
[Collection(AllocationTests.Name)]
public sealed class UnobservedFailureTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    private static readonly string[] OfClients = ["Grpc.Core.RpcException", "Grpc.Net.Client", "System.Net.Http", "Etcd.Client.Etcd"];

    protected override string Url => member.Url;

    [Fact]
    public async Task Abandoned_operations_leave_no_unobserved_exception()
    {
        // What other tests have left behind is theirs.
        Collect();
        var unobserved = new ConcurrentQueue<Exception>();
        void Listen(object? sender, UnobservedTaskExceptionEventArgs args)
        {
            // The member is in this process too.
            if (OfClients.Any(sign => args.Exception.ToString().Contains(sign, StringComparison.Ordinal)))
                unobserved.Enqueue(args.Exception);
        }

        TaskScheduler.UnobservedTaskException += Listen;
        try
        {
            for (int i = 0; i < 10; i++)
                await GiveUpAsync();

            Collect();
        }
        finally
        {
            TaskScheduler.UnobservedTaskException -= Listen;
        }

        Assert.Empty(unobserved);
    }

    private static void Collect()
    {
        for (int i = 0; i < 3; i++)
        {
            GC.Collect();
            GC.WaitForPendingFinalizers();
        }
    }

    private async Task GiveUpAsync()
    {
        await using var proxy = FaultProxy.Start(Url);
        await using var client = new EtcdClient(proxy.Url);
        await using EtcdWatcher watcher = await client.Watch.StartAsync(EtcdRange.All, cancellationToken: Token);
        await using EtcdSession session = await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(60), Token);
        using var cancelled = new CancellationTokenSource();
        proxy.Hold(ProxyDirection.ToClient);
        Task put = client.Kv.PutAsync(Prefix + "k", "v", cancellationToken: cancelled.Token).AsTask();
        Task notRetried = client.Kv.CompactAsync(long.MaxValue, cancellationToken: cancelled.Token).AsTask();
        Task get = client.Kv.GetAsync(Prefix + "k", cancellationToken: cancelled.Token).AsTask();
        proxy.Reset();
        await Record.ExceptionAsync(() => notRetried);
        await cancelled.CancelAsync();
        await Record.ExceptionAsync(() => Task.WhenAll(put, get));
        proxy.Release();
    }
}
