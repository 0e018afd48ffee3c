using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.TestKit;
using Grpc.Core;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Admission;

/// <summary>Goal: the rules of admission and eviction. Method: the budget of 512 MiB, and a fake clock.</summary>
public sealed class AdmissionControlTests
{
    private const long MiB = 1 << 20;

    private readonly FakeTimeProvider _clock = new();
    private readonly FakeLogCollector _log = new();
    private readonly AdmissionControl _control;
    private readonly SlotPool _calls = new("short", 1000);
    private readonly SlotPool _streams = new("lasting", 1000, SlotKind.Lasting);

    public AdmissionControlTests() => _control = new AdmissionControl(new MemoryBudget(384 * MiB), _clock, new FakeLogger(_log));

    [Theory]
    [InlineData(128, 14, 256, 1024, 16_384)]
    [InlineData(512, 187, 3328, 5632, 90_112)]
    [InlineData(2048, 878, 15_616, 24_064, 385_024)]
    public void The_documented_numbers_fit(long limit, long state, int connections, int calls, int watchers)
    {
        var budget = new MemoryBudget(MemoryBudget.HeapOf(limit * MiB));
        Assert.Equal((state, connections, calls, watchers), (budget.StateBytes / MiB, budget.Connections, budget.CallsPerMethod, budget.Watchers));
        Assert.All([connections * 40L, calls * 8L, watchers], kibibytes => Assert.True(kibibytes * 1024 <= budget.ClientBytes(0) / 4 * 3));
    }

    [Fact]
    public void Large_calls_leave_capacity_for_smaller_ones()
    {
        foreach (long bytes in new[] { 10 * MiB, MiB, MiB / 10 })
            Assert.NotEmpty(Fill(_calls, MemoryUse.Request, bytes));

        Assert.InRange(_control.UsedBytes, _control.LimitBytes - MiB, _control.LimitBytes);
    }

    [Fact]
    public void Watchers_leave_capacity_for_calls_and_keep_alives()
    {
        Fill(_streams, MemoryUse.Kept, MiB);
        Assert.NotEmpty(Fill(_calls, MemoryUse.Request, 3 * MiB));
        Fill(_calls, MemoryUse.Request, 20_000);

        var renewals = new SlotPool("essential", 1000, SlotKind.Essential);
        Assert.All(Enumerable.Range(0, 1000), _ => Assert.NotNull(_control.Open(renewals)));
    }

    [Fact]
    public void The_oldest_stalled_holder_is_evicted_before_a_call_is_refused()
    {
        List<(Reservation Memory, Client Client)> holders = Fill(_calls, MemoryUse.Request, 10 * MiB);
        foreach (int stalls in new[] { 3, 1, 2, 4, 5, 6 })
        {
            holders[stalls].Memory.AwaitRead();
            _clock.Advance(TimeSpan.FromMilliseconds(100));
        }

        using Reservation call = _control.Open(_calls)!;
        Assert.Equal(EtcdErrors.TooManyRequests, call.Add(MemoryUse.Request, 10 * MiB));
        _clock.Advance(AdmissionControl.StallTimeout);
        Assert.Null(call.Add(MemoryUse.Request, 10 * MiB));
        Assert.Equal([holders[3]], holders.Where(static holder => holder.Client.IsEvicted));
        Assert.Equal(EtcdErrors.TooManyRequests, holders[3].Memory.Add(MemoryUse.Work, MiB));
    }

    [Fact]
    public void Small_calls_get_through_while_unsent_responses_of_their_method_overdraw_the_limit()
    {
        List<(Reservation Memory, Client Client)> holders = Fill(_calls, MemoryUse.Response, 10 * MiB);
        holders[0].Memory.Set(MemoryUse.Unsent, (10 * MiB) + _control.FreeBytes + MiB);

        Assert.Equal(_control.LimitBytes / 32 / SlotPool.CallBytes, Fill(_calls, MemoryUse.Request, 0).Count);
    }

    [Fact]
    public void A_late_small_call_is_spared_beside_large_stalled_ones()
    {
        var late = new Client();
        _control.Open(_calls, late)!.AwaitRequest(0);
        _clock.Advance(TimeSpan.FromMilliseconds(100));
        List<(Reservation Memory, Client Client)> holders = Fill(_calls, MemoryUse.Request, 10 * MiB);
        holders.ForEach(static holder => holder.Memory.AwaitRead());
        _clock.Advance(AdmissionControl.StallTimeout);

        Assert.Null(_control.Open(_calls)!.Add(MemoryUse.Request, 10 * MiB));
        Assert.Single(holders, static holder => holder.Client.IsEvicted);
        Assert.False(late.IsEvicted);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "CI")]
    public void A_late_keep_alive_is_evicted_only_if_stalled_keep_alives_hold_the_memory(bool floodsKeepAlives)
    {
        var late = new Client();
        var renewals = new SlotPool("essential", 100_000, SlotKind.Essential);
        _control.Open(renewals, late)!.AwaitRequest(0);
        _clock.Advance(TimeSpan.FromMilliseconds(100));
        List<(Reservation Memory, Client Client)> holders = Fill(floodsKeepAlives ? renewals : new SlotPool("flood", 100_000), MemoryUse.Request, 20_000);
        Fill(_calls, MemoryUse.Request, MiB);
        holders.ForEach(static holder => holder.Memory.AwaitRequest(0));
        _clock.Advance(AdmissionControl.StallTimeout);

        Assert.Null(_control.Open(_calls)!.Add(MemoryUse.Request, 2 * MiB));
        Assert.Contains(holders, static holder => holder.Client.IsEvicted);
        Assert.Equal(floodsKeepAlives, late.IsEvicted);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(20_000, false)]
    public void A_trickle_of_bytes_does_not_count_as_progress(int bytesPerStep, bool isEvicted)
    {
        (Reservation sender, Client client) = Fill(_calls, MemoryUse.Request, 10 * MiB)[0];
        for (int step = 0; step < 10; step++)
        {
            sender.AwaitRequest(step * bytesPerStep);
            _clock.Advance(AdmissionControl.LongStallTimeout / 2);
        }

        _control.Open(_calls)!.Add(MemoryUse.Request, 10 * MiB);
        Assert.Equal(isEvicted, client.IsEvicted);
    }

    [Theory]
    [InlineData(1.0, false)]
    [InlineData(0.8, true)]
    public void A_reader_at_the_minimum_rate_is_spared_although_buffers_hide_its_progress(double ofMinimum, bool isEvicted)
    {
        List<(Reservation Memory, Client Client)> readers = Fill(_calls, MemoryUse.Response, 10 * MiB);
        for (int step = 0; step < 5; step++)
        {
            readers.ForEach(static reader => Send(reader.Memory, MiB));
            _clock.Advance(TimeSpan.FromSeconds(MiB / ofMinimum / Reservation.ReadBytesPerSecondMin));
            _control.Open(_calls)!.Add(MemoryUse.Response, 10 * MiB);
        }

        Assert.Equal(isEvicted, readers.Exists(static reader => reader.Client.IsEvicted));
    }

    [Fact]
    public void A_fast_reader_that_stops_has_only_limited_credit()
    {
        Fill(_calls, MemoryUse.Response, 10 * MiB).ForEach(static reader => Send(reader.Memory, 100 * MiB));
        _clock.Advance(AdmissionControl.ReadCreditMax + (2 * AdmissionControl.StallTimeout));
        Assert.Null(_control.Open(_calls)!.Add(MemoryUse.Response, 10 * MiB));
    }

    [Fact]
    public void A_slow_client_is_spared_while_busy_ones_hold_the_memory()
    {
        (Reservation slow, Client client) = Fill(_calls, MemoryUse.Request, 10 * MiB)[0];
        slow.AwaitRead();
        foreach (bool isEvicted in new[] { false, true })
        {
            _clock.Advance(AdmissionControl.LongStallTimeout * 0.6);
            _control.Open(_calls)!.Add(MemoryUse.Request, 10 * MiB);
            Assert.Equal(isEvicted, client.IsEvicted);
        }
    }

    [Fact]
    public void Eight_small_calls_of_a_method_are_served_whatever_others_hold()
    {
        _control.Open(_streams)!.Set(MemoryUse.Unsent, _control.LimitBytes);
        Fill(new SlotPool("other", 10_000), MemoryUse.Request, 0);
        Assert.Equal(8, Fill(_calls, MemoryUse.Request, 20_000).Count);
    }

    [Theory]
    [InlineData(1, 6400)]
    [InlineData(200, 4)]
    [InlineData(5000, 1)]
    public void Many_modest_transactions_run_at_once_and_few_large_ones(long steps, int admitted)
    {
        var slotPool = new SlotPool("txn", 10_000);
        void Reserve() => _control.ReserveSteps(_control.Open(slotPool)!, steps, 6400);
        for (int i = 0; i < admitted; i++)
            Reserve();

        Assert.Equal(EtcdErrors.TooManyRequests, Assert.Throws<EtcdErrorException>(Reserve).Error);
    }

    [Fact]
    public void A_stalled_call_gives_up_its_slot()
    {
        var slotPool = new SlotPool("few", 10);
        Reservation[] open = [.. Enumerable.Range(0, 10).Select(_ => _control.Open(slotPool)!)];
        open[4].AwaitRequest(0);
        Assert.Null(_control.Open(slotPool));
        _clock.Advance(AdmissionControl.StallTimeout);
        Assert.NotNull(_control.Open(slotPool));
        Assert.Equal([open[4]], open.Where(static call => call.HasEnded));
    }

    [Fact]
    public void With_plenty_of_memory_only_those_that_pin_files_are_evicted()
    {
        (Reservation patient, Reservation pinning) = (_control.Open(_calls)!, _control.Open(_calls)!);
        pinning.PinsFiles = true;
        patient.AwaitRead();
        pinning.AwaitRead();
        foreach ((int minutes, bool isEvicted) in new[] { (9, false), (2, true) })
        {
            _clock.Advance(TimeSpan.FromMinutes(minutes));
            _control.Tick(stateBytes: 0);
            Assert.Equal((false, isEvicted), (patient.HasEnded, pinning.HasEnded));
        }
    }

    [Fact]
    public void A_growing_state_displaces_the_largest_watchers()
    {
        Reservation small = _control.Open(_streams)!;
        small.Hold(MemoryUse.Kept, 10_000);
        Fill(_streams, MemoryUse.Kept, 10 * MiB);

        _control.Tick(_control.Budget.StateBytes);
        Assert.InRange(_control.UsedBytes, _control.LimitBytes - (10 * MiB), _control.LimitBytes);
        Assert.False(small.HasEnded);
        Assert.NotEqual(0, _control.RefusalRecorder[Refusal.Displaced]);
    }

    [Fact]
    public void Each_refusal_is_counted_and_a_few_are_logged()
    {
        using Reservation call = _control.Open(_calls)!;
        for (int second = 0; second < 15; second++)
        {
            Assert.Equal(EtcdErrors.RequestTooLarge, call.Add(MemoryUse.Work, _control.LimitBytes));
            _clock.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal([("call_size", 15L)], _control.RefusalRecorder.All.Where(static counted => counted.Count > 0));
        Assert.Equal(["1", "11"], _log.GetSnapshot().Select(static line => line.GetStructuredStateValue("total")));
    }

    [Fact]
    public void Every_reason_is_documented() => Assert.All(
        _control.RefusalRecorder.All, counted => Assert.Contains($"| `{counted.Reason}` |", File.ReadAllText(Path.Combine(Repository.Root, "docs/reference/limits.md")), StringComparison.Ordinal));

    [Fact]
    public void A_new_method_is_assumed_to_be_expensive()
    {
        Marshaller<byte[]> bytes = Marshallers.Create(static b => b, static b => b);
        var policy = MethodPolicy.Of(new Method<byte[], byte[]>(MethodType.Unary, "etcdserverpb.KV", "New", bytes, bytes), _control, null!);

        Assert.InRange(Fill(policy.SlotPool, MemoryUse.Work, policy.WorkBytes!()).Count, 1, 2);
    }

    [Fact]
    [Trait("Category", "Random")]
    public void Memory_limit_always_holds_and_every_reservation_is_released() => Seeded.EachRandom(1, random =>
    {
        List<Reservation> open = [];
        for (int step = 0; step < 20_000; step++)
        {
            if (random.Next(4) == 0 && _control.Open(random.Next(2) == 0 ? _calls : _streams) is { } opened)
                open.Add(opened);
            if (open.Count == 0)
                continue;

            Reservation any = open[random.Next(Math.Max(0, open.Count - 100), open.Count)];
            var memoryUse = (MemoryUse)random.Next(5);
            Action[] actions =
            [
                () => any.Add(memoryUse, 1L << random.Next(26)), () => any.TryHold(memoryUse, 1L << random.Next(26)), () => any.Release(memoryUse),
                any.ReleaseStep, () => any.AwaitRead(), any.ClientRead, any.Dispose, () => _clock.Advance(TimeSpan.FromMilliseconds(50)),
            ];
            actions[random.Next(actions.Length)]();
            Assert.InRange(_control.UsedBytes, 0, _control.LimitBytes + (_control.LimitBytes / 32) + MiB);
        }

        open.ForEach(static reservation => reservation.Dispose());
        Assert.Equal(0, _control.UsedBytes);
    });

    private static void Send(Reservation reader, long bytes)
    {
        for (; bytes > 0; bytes -= ResponseBody.ChunkBytes)
            reader.Sent(ResponseBody.ChunkBytes);

        reader.AwaitRead();
    }

    private List<(Reservation Memory, Client Client)> Fill(SlotPool slotPool, MemoryUse memoryUse, long bytes)
    {
        List<(Reservation, Client)> holders = [];
        for (var client = new Client(); _control.Open(slotPool, client) is { } memory; client = new Client())
        {
            if (memory.Add(memoryUse, bytes) is not null)
            {
                memory.Dispose();
                break;
            }

            holders.Add((memory, client));
        }

        return holders;
    }

    private sealed class Client : IReservationHolder
    {
        public bool IsEvicted { get; private set; }

        public string Address => "";

        public void Evict() => IsEvicted = true;
    }
}
