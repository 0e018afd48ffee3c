using Etcd.Bench.Load;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Testing;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Bench.Tests;

/// <summary>Goal: a load does what it reports, and ends even if calls fail. Method: a real server, whose revision counts the writes.</summary>
public sealed class LoadGeneratorTests
{
    public static bool IsLinux => OperatingSystem.IsLinux();

    [Fact(Skip = "the bench needs Linux", SkipUnless = nameof(IsLinux))]
    public async Task Each_workload_makes_its_number_of_requests_in_both_loops()
    {
        await using EtcdTestServer server = await EtcdTestServer.StartAsync(cancellationToken: TestContext.Current.CancellationToken);
        LoadOptions load = Preload(server.Port) with { Clients = 30, CallsMax = 60 };
        foreach (WorkloadKind kind in Enum.GetValues<WorkloadKind>())
        {
            long writes = kind switch
            {
                WorkloadKind.Range or WorkloadKind.LeaseKeepalive => 0,
                WorkloadKind.TxnMixed => Enumerable.Range(0, 60).Count(i => !new Workload(load).IsRead(i)),
                _ => 60,
            };
            foreach (int rate in new[] { 0, 5000 })
            {
                long before = Revision(server.Port);
                LoadResult result = Run(load with { Workload = kind, Rate = rate });

                Assert.Empty(result.Errors.MostFrequent);
                Assert.Equal((kind, 60L, writes), (kind, result.Calls, Revision(server.Port) - before));
            }
        }
    }

    [Fact(Skip = "the bench needs Linux", SkipUnless = nameof(IsLinux))]
    public async Task A_number_of_calls_of_which_some_fail_ends_with_their_error()
    {
        await using EtcdTestServer server = await EtcdTestServer.StartAsync(cancellationToken: TestContext.Current.CancellationToken);

        LoadResult result = Run(Preload(server.Port) with { Workload = WorkloadKind.Range, KeySpace = 13, CallsMax = 13 });

        Assert.Equal((10L, 3L), (result.Calls, result.Errors.Total));
        Assert.Contains("a key is missing", Assert.Single(result.Errors.MostFrequent).Key, StringComparison.Ordinal);
    }

    private static LoadOptions Preload(int port)
    {
        LoadOptions puts = new LoadOptions { Host = "127.0.0.1", Ports = [port], KeySpace = 10 }.ForPreload();
        Assert.Equal(10, Run(puts).Calls);
        return puts;
    }

    private static LoadResult Run(LoadOptions load)
    {
        using var limit = new CancellationTokenSource(Patience);
        return LoadGenerator.Run(load, [], limit.Token);
    }

    private static long Revision(int port)
    {
        using GrpcChannel channel = LoadConnections.CreateChannel(new LoadOptions { Host = "127.0.0.1", Ports = [port] }, port);
        return new KV.KVClient(channel).Range(new RangeRequest { Key = ByteString.CopyFromUtf8("0") }, new CallOptions()).Header.Revision;
    }
}
