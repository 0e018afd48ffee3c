using System.Buffers.Binary;
using System.Text;
using Etcd.Bench.Http2;
using Etcd.Bench.Load;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Mvccpb;
using Google.Protobuf;
using Once = Etcd.Protocol.Oncepb;

namespace Etcd.Bench.Tests;

/// <summary>Goal: the requests are what the .proto says. Method: the encoded bytes beside those written out by hand, and what a server reads in them.</summary>
public sealed class WorkloadTests
{
    private static readonly LoadOptions Options = new() { Host = "localhost", Ports = [1], KeyOrder = KeyOrder.Sequential, KeySpace = 1000 };

    [Fact]
    public void A_put_is_field_1_the_key_and_field_2_the_value()
    {
        byte[] message = Begin(Options with { Workload = WorkloadKind.Put }, 1042).Message;

        Assert.Equal([0, 0, 0, 1, 13, 0x0A, 8], message[..7]);
        Assert.Equal("00000042", Encoding.ASCII.GetString(message, 7, 8));
        Assert.Equal([0x12, 0x80, 0x02], message[15..18]);
        Assert.Equal(18 + 256, message.Length);
    }

    [Fact]
    public void A_range_is_field_1_the_key()
    {
        byte[] message = Begin(Options with { Workload = WorkloadKind.Range, KeyBytes = 300 }, 7).Message;

        Assert.Equal(303, BinaryPrimitives.ReadInt32BigEndian(message.AsSpan(1)));
        Assert.Equal([0x0A, 0xAC, 0x02], message[5..8]);
        Assert.Equal(new string('0', 299) + "7", Encoding.ASCII.GetString(message[8..]));
    }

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
    public void A_transaction_of_puts_has_ten_different_keys()
    {
        TxnRequest txn = Txn(Begin(Options with { Workload = WorkloadKind.TxnPut }, 995));

        Assert.Equal(
            ["00000995", "00000996", "00000997", "00000998", "00000999", "00000000", "00000001", "00000002", "00000003", "00000004"],
            txn.Success.Select(op => op.RequestPut.Key.ToStringUtf8()));
        Assert.All(txn.Success, op => Assert.Equal(256, op.RequestPut.Value.Length));
    }

    [Fact]
    public void Mixed_transactions_read_a_whole_page_or_put_a_key()
    {
        List<TxnRequest> all = [.. Enumerable.Range(0, 2000).Select(i => Txn(Begin(Options with { Workload = WorkloadKind.TxnMixed }, i)))];
        List<RangeRequest> reads = [.. all.Select(txn => txn.Success.Single().RequestRange).OfType<RangeRequest>()];
        List<PutRequest> puts = [.. all.Select(txn => txn.Success.Single().RequestPut).OfType<PutRequest>()];

        Assert.InRange(reads.Count, 900, 1100);
        Assert.Equal(all.Count, reads.Count + puts.Count);
        Assert.All(reads, read => Assert.Equal(100, Number(read.RangeEnd) - Number(read.Key)));
        Assert.Equal(900, reads.Max(read => Number(read.Key)));
        Assert.InRange(puts.Select(put => put.Key).Distinct().Count(), 700, 800);
    }

    [Fact]
    public void A_client_keeps_the_lease_that_it_was_granted()
    {
        LoadOptions options = Options with { Workload = WorkloadKind.LeaseKeepalive };
        var workload = Workload.Create(options);
        ClientCall call = Begin(options, 0);

        Assert.Equal("/etcdserverpb.Lease/LeaseGrant", workload.Paths[call.Method]);
        Assert.True(Answer(workload, call, new LeaseGrantResponse { Header = new() { Revision = 1 }, ID = long.MaxValue - 5, TTL = 60 }));
        Assert.Equal("/etcdserverpb.Lease/LeaseKeepAlive", workload.Paths[call.Method]);
        Assert.Equal(long.MaxValue - 5, LeaseKeepAliveRequest.Parser.ParseFrom(call.Message.AsSpan(5)).ID);
        Assert.False(Answer(workload, call, new LeaseKeepAliveResponse { ID = long.MaxValue - 5, TTL = 60 }));
        workload.Begin(call, 1);
        Assert.Equal("/etcdserverpb.Lease/LeaseKeepAlive", workload.Paths[call.Method]);
    }

    [Fact]
    public void Transactional_memory_reads_again_until_its_write_succeeds()
    {
        LoadOptions options = Options with { Workload = WorkloadKind.Stm };
        var workload = Workload.Create(options);
        ClientCall call = Begin(options, 42);
        foreach ((long revision, bool succeeds) in new[] { (300L, false), (7_000_000_000L, true) })
        {
            Assert.Equal("/etcdserverpb.KV/Range", workload.Paths[call.Method]);
            Assert.Equal("00000042", RangeRequest.Parser.ParseFrom(call.Message.AsSpan(5)).Key.ToStringUtf8());
            Assert.True(Answer(workload, call, new RangeResponse { Header = new() { Revision = 1 }, Kvs = { new KeyValue { CreateRevision = 2, ModRevision = revision } } }));

            Assert.Equal("/etcdserverpb.KV/Txn", workload.Paths[call.Method]);
            TxnRequest txn = Txn(call);
            Protocol.Etcdserverpb.Compare unchanged = Assert.Single(txn.Compare);
            Assert.Equal(("00000042", revision), (unchanged.Key.ToStringUtf8(), unchanged.ModRevision));
            Assert.Equal("00000042", Assert.Single(txn.Success).RequestPut.Key.ToStringUtf8());
            Assert.Equal(!succeeds, Answer(workload, call, new TxnResponse { Header = new() { Revision = 1 }, Succeeded = succeeds }));
        }
    }

    [Fact]
    public void Each_retryable_put_has_a_new_id_and_the_latest_position()
    {
        var workload = new RetryablePutWorkload(Options, new() { Index = 5, Revision = 3 });
        var call = new ClientCall(null!, workload.CreateMessages()) { Answer = new ByteBuffer(64) };
        var later = new Once.LogPosition { Index = 70_000, Revision = 300 };

        Once.WriteRequest first = Next();
        Assert.False(Answer(workload, call, new Once.WriteResponse { Position = later, Put = new() }));
        Once.WriteRequest second = Next();

        Assert.Equal((5UL, 3L), (first.Since.Index, first.Since.Revision));
        Assert.Equal((later, 16, "00000042"), (second.Since, second.Id.Length, second.Put.Key.ToStringUtf8()));
        Assert.NotEqual(first.Id, second.Id);

        Once.WriteRequest Next()
        {
            workload.Begin(call, 42);
            return Once.WriteRequest.Parser.ParseFrom(call.Message.AsSpan(5));
        }
    }

    private static ClientCall Begin(LoadOptions options, long sequence)
    {
        var workload = Workload.Create(options);
        var call = new ClientCall(null!, workload.CreateMessages()) { Answer = new ByteBuffer(64) };
        workload.Begin(call, sequence);
        return call;
    }

    private static bool Answer(Workload workload, ClientCall call, IMessage message)
    {
        call.Answer!.Clear();
        call.Answer.Write([0, 0, 0, 0, 0, .. message.ToByteArray()]);
        return workload.Continue(call);
    }

    private static TxnRequest Txn(ClientCall call) => TxnRequest.Parser.ParseFrom(call.Message.AsSpan(5));

    private static int Number(ByteString key) => int.Parse(key.ToStringUtf8(), provider: null);

    private static List<string> Keys(ulong seed) =>
    [
        .. Enumerable.Range(0, 3000).Select(i => Encoding.ASCII.GetString(
            Begin(Options with { Workload = WorkloadKind.Range, KeyOrder = KeyOrder.Random, Seed = seed }, i).Message, 7, 8)),
    ];
}
