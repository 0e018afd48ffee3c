using Etcd.Bench.Load;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Mvccpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Once = Etcd.Protocol.Oncepb;

namespace Etcd.Bench.Tests;

/// <summary>Goal: each workload sends what its name says. Method: an interceptor records the requests, and responds itself.</summary>
public sealed class WorkloadTests
{
    private static readonly LoadOptions Options = new() { Host = "localhost", Ports = [1], KeyOrder = KeyOrder.Sequential, KeySpace = 1000 };

    [Fact]
    public void Random_keys_stay_in_the_key_space_and_depend_on_the_seed_only()
    {
        List<string> first = Keys(seed: 1), again = Keys(seed: 1), other = Keys(seed: 2);

        Assert.Equal(first, again);
        Assert.NotEqual(first, other);
        Assert.All(first, key => Assert.InRange(int.Parse(key, provider: null), 0, 999));
        Assert.InRange(first.Distinct().Count(), 800, 1000);
    }

    [Fact]
    public void Arrivals_are_evenly_spaced_and_do_not_drift()
    {
        var schedule = new ArrivalSchedule(3000);
        schedule.Start(1_000);
        for (int i = 0; i < 3000; i++)
            Assert.InRange(schedule.Take() - 1_000, (i * System.Diagnostics.Stopwatch.Frequency / 3000) - 1, (i * System.Diagnostics.Stopwatch.Frequency / 3000) + 1);

        Assert.InRange(schedule.Next - 1_000 - System.Diagnostics.Stopwatch.Frequency, -1, 1);
    }

    [Fact]
    public async Task A_transaction_of_puts_has_ten_different_keys()
    {
        List<object> sent = await SendAsync(new(Options with { Workload = WorkloadKind.TxnPut }), [995], new TxnResponse());

        TxnRequest txn = Assert.IsType<TxnRequest>(Assert.Single(sent));
        Assert.Equal(
            ["00000995", "00000996", "00000997", "00000998", "00000999", "00000000", "00000001", "00000002", "00000003", "00000004"],
            txn.Success.Select(op => op.RequestPut.Key.ToStringUtf8()));
        Assert.All(txn.Success, op => Assert.Equal(256, op.RequestPut.Value.Length));
    }

    [Fact]
    public async Task Mixed_transactions_read_a_whole_page_or_put_a_key()
    {
        var page = new TxnResponse { Responses = { new ResponseOp { ResponseRange = Found(keys: 100, revision: 1) } } };
        List<object> sent = await SendAsync(new(Options with { Workload = WorkloadKind.TxnMixed }), Enumerable.Range(0, 2000), page);
        List<RangeRequest> reads = [.. sent.Cast<TxnRequest>().Select(txn => txn.Success.Single().RequestRange).OfType<RangeRequest>()];
        List<PutRequest> puts = [.. sent.Cast<TxnRequest>().Select(txn => txn.Success.Single().RequestPut).OfType<PutRequest>()];

        Assert.InRange(reads.Count, 900, 1100);
        Assert.Equal(2000, reads.Count + puts.Count);
        Assert.All(reads, read => Assert.Equal(100, Number(read.RangeEnd) - Number(read.Key)));
        Assert.Equal(900, reads.Max(read => Number(read.Key)));
        Assert.InRange(puts.Select(put => put.Key).Distinct().Count(), 700, 800);
    }

    [Fact]
    public async Task A_client_keeps_the_lease_that_it_was_granted()
    {
        var workload = new Workload(Options with { Workload = WorkloadKind.LeaseKeepalive });

        List<object> sent = await SendAsync(workload, [0, 1], new LeaseGrantResponse { ID = 7 }, new LeaseKeepAliveResponse { TTL = 60 });

        Assert.Equal([7L, 7L], sent.Skip(1).Cast<LeaseKeepAliveRequest>().Select(request => request.ID));
    }

    [Fact]
    public async Task Transactional_memory_reads_again_until_its_write_succeeds()
    {
        var workload = new Workload(Options with { Workload = WorkloadKind.Stm });

        List<object> sent = await SendAsync(workload, [42], Found(1, 300), new TxnResponse(), Found(1, 301), new TxnResponse { Succeeded = true });

        Assert.Equal([300L, 301L], sent.OfType<TxnRequest>().Select(txn => txn.Compare.Single().ModRevision));
    }

    [Fact]
    public async Task Each_retryable_put_has_a_new_id_and_the_latest_position()
    {
        var workload = new Workload(Options with { Workload = WorkloadKind.SdkPut }) { Position = new() { Index = 5 } };

        List<object> sent = await SendAsync(workload, [42, 42], new Once.WriteResponse { Position = new() { Index = 70 } });

        Once.WriteRequest[] puts = [.. sent.Cast<Once.WriteRequest>()];
        Assert.Equal((5UL, 70UL), (puts[0].Since.Index, puts[1].Since.Index));
        Assert.NotEqual(puts[0].Id, puts[1].Id);
    }

    private static async Task<List<object>> SendAsync(Workload workload, IEnumerable<int> sequences, params object[] responses)
    {
        var server = new ScriptedServer(responses);
        using var unused = GrpcChannel.ForAddress("http://unused.invalid");
        var client = new LoadClient(workload, unused.Intercept(server), default);
        foreach (int sequence in sequences)
            await client.RequestAsync(sequence);
        return server.Requests;
    }

    private static RangeResponse Found(int keys, long revision) =>
        new() { Kvs = { Enumerable.Repeat(new KeyValue { ModRevision = revision, Value = new Workload(Options).Value }, keys) } };

    private static int Number(ByteString key) => int.Parse(key.ToStringUtf8(), provider: null);

    private static List<string> Keys(ulong seed)
    {
        var workload = new Workload(Options with { KeyOrder = KeyOrder.Random, Seed = seed });
        return [.. Enumerable.Range(0, 3000).Select(i => workload.Key(workload.KeyNumber(i)).ToStringUtf8())];
    }

    /// <summary>Gives the responses in order, and then repeats the last.</summary>
    private sealed class ScriptedServer(object[] responses) : Interceptor
    {
        public List<object> Requests { get; } = [];

        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            TRequest request, ClientInterceptorContext<TRequest, TResponse> context, AsyncUnaryCallContinuation<TRequest, TResponse> continuation)
        {
            var response = (TResponse)responses[Math.Min(Requests.Count, responses.Length - 1)];
            Requests.Add(request);
            return new(Task.FromResult(response), Task.FromResult(Grpc.Core.Metadata.Empty), () => Status.DefaultSuccess, () => [], () => { });
        }
    }
}
