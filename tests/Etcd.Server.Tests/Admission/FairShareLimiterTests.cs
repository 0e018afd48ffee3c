using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Admission;
using Etcd.Server.Api.Watch;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Admission;

/// <summary>
/// Goal: only a heavy caller waits, and only for light ones. Method: a fake clock, and a model of a member whose latency grows with the calls
/// that it runs.
/// </summary>
public sealed class FairShareLimiterTests
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(100);

    private readonly FakeTimeProvider _clock = new();
    private readonly SlotPool _slotPool = new("put", 100_000);
    private readonly AdmissionControl _control;
    private readonly List<Reservation> _flood = [];

    public FairShareLimiterTests() => _control = new AdmissionControl(MemoryBudget.Unlimited, _clock, NullLogger.Instance);

    private int Running => _flood.Count(static call => call.FairShareSlot is { Kind: not WorkKind.None, Waiting: null });

    [Fact]
    public void A_lone_caller_never_waits_however_slow_the_member_is()
    {
        for (int i = 0; i < 20; i++)
        {
            Flood(1000);
            Assert.Equal(1000, Running);
            Pass(TimeSpan.FromSeconds(1));
        }

        Assert.False(_control.IsSaturated);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(200)]
    [Trait("Category", "CI")]
    public void A_flood_is_held_back_until_a_light_caller_is_fast_again(int unloadedMilliseconds)
    {
        // Each further 100 calls take as long as the idle member does.
        TimeSpan Latency() => TimeSpan.FromMilliseconds(unloadedMilliseconds * (1 + (Running / 100.0)));
        for (int i = 0; i < 200; i++)
            CallOf("light", Latency());

        // The first seconds belong to the trial and its confirmation.
        List<TimeSpan> latencies = [];
        for (long began = _clock.GetTimestamp(); _clock.GetElapsedTime(began).TotalSeconds < 38;)
        {
            Flood(1000);
            if (_clock.GetElapsedTime(began).TotalSeconds > 20)
                latencies.Add(Latency());

            CallOf("light", Latency());
        }

        Assert.All(latencies, latency => Assert.InRange(latency.TotalMilliseconds, 1.4 * unloadedMilliseconds, 3 * unloadedMilliseconds));
        Assert.Equal(0, Caller("light").Queue.Waits);
    }

    [Fact]
    public void The_share_opens_up_when_the_light_caller_is_fast_again()
    {
        Saturate();
        for (int i = 0; i < 60; i++)
        {
            Flood(1000);
            CallOf("light", TimeSpan.Zero);
        }

        Assert.Equal((1000, false), (Running, _control.IsSaturated));
    }

    [Fact]
    [Trait("Category", "CI")]
    public void A_member_that_is_slow_whatever_the_load_lets_the_heavy_caller_go()
    {
        for (int i = 0; i < 200; i++)
        {
            Flood(1000, WorkKind.Read);
            CallOf("light", TimeSpan.FromMilliseconds(20));
        }

        Assert.Equal((1000, false), (Running, _control.IsSaturated));
    }

    [Theory]
    [InlineData("light", 1, 0, 200, true)]
    [InlineData("light", 1, 0, 1, false)]
    [InlineData("light", 1, 100, 0, false)]
    [InlineData("equal", 1000, 0, 200, false)]
    [InlineData("heavy", 1, 0, 200, false)]
    [Trait("Category", "CI")]
    public void A_flood_is_held_back_for_a_light_user_of_another_member(
        string remote, int writes, int diskMilliseconds, int floodMilliseconds, bool isHeldBack)
    {
        for (int i = 0; i < 150; i++)
        {
            Flood(1000);
            foreach (string user in Enumerable.Repeat("heavy", Running).Concat(Enumerable.Repeat(remote, writes)))
                _control.Writers.Note(user, 0);

            _clock.Advance(TimeSpan.FromMilliseconds(diskMilliseconds + (floodMilliseconds * Running / 1000.0)));

            // Waiting calls end first, or they would run in no time.
            _flood.FindAll(static call => call.FairShareSlot.Waiting is not null).ForEach(static call => call.Dispose());
            Flood(0);
            Pass(Tick);
        }

        Flood(1000);
        Assert.Equal(isHeldBack, _control.IsSaturated);
        Assert.InRange(Running, isHeldBack ? 16 : 1000, isHeldBack ? 32 : 1000);
        Pass(FairShareLimiter.ActiveWindow);
        Assert.Equal(1000, Running);
    }

    [Fact]
    public void A_light_callers_slow_scans_hold_nobody_back()
    {
        for (int i = 0; i < 20; i++)
        {
            Flood(1000);
            using (Reservation count = Started("light", WorkKind.List))
            {
                _clock.Advance(Tick);
                count.RecordReadSize(bytes: 0, keys: 300);
            }

            Pass(Tick);
        }

        Assert.Equal((1000, false), (Running, _control.IsSaturated));
    }

    [Fact]
    public void A_caller_that_is_alone_again_is_not_refused_however_long_it_has_waited()
    {
        Saturate();
        Flood(1000);
        Pass(FairShareLimiter.ActiveWindow);
        Assert.Equal((1000, 0), (Running, _control.RefusalRecorder[Refusal.FairShare]));
    }

    [Fact]
    public void Equally_heavy_callers_are_not_held_back_for_each_other()
    {
        for (int i = 0; i < 20; i++)
        {
            Flood(1000);
            Reservation[] others = [.. Enumerable.Range(0, 1000).Select(_ => Begin("other").Call)];
            Pass(TimeSpan.FromSeconds(1));
            Array.ForEach(others, static call => call.Dispose());
        }

        Assert.Equal((1000, false), (Running, _control.IsSaturated));
    }

    [Fact]
    public async Task Only_a_call_that_waits_too_long_on_a_saturated_member_is_refused()
    {
        Saturate();
        (Reservation call, Task? turn) = Begin("heavy");
        for (TimeSpan waited = default; waited < FairShareLimiter.WaitMax; waited += 2 * Tick)
        {
            Assert.NotNull(call.FairShareSlot.Waiting);
            CallOf("light", Tick);
        }

        Assert.Equal(EtcdErrors.TooManyRequests, (await Assert.ThrowsAsync<EtcdErrorException>(() => turn!)).Error);
        Assert.Equal((Refusal.FairShare, TimeSpan.FromSeconds(1)), ((FakeCall)call.ReservationHolder!).Refused);
    }

    [Fact]
    public async Task A_burst_of_watches_is_queued_and_never_refused()
    {
        Saturate();
        Reservation stream = _control.Open(_slotPool, new FakeCall(Caller("heavy")))!;
        Task<int> paced = _control.PaceAsync(stream, CancellationToken.None);
        for (TimeSpan waited = default; waited < FairShareLimiter.WaitMax; waited += 2 * Tick)
        {
            Assert.NotNull(stream.FairShareSlot.Waiting);
            CallOf("light", Tick);
        }

        Assert.Equal(3 * AdmissionControl.PacedRequestsPerSecond, await paced);
        Assert.Equal((WorkKind.None, null), (stream.FairShareSlot.Kind, ((FakeCall)stream.ReservationHolder!).Refused));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Only_creates_of_watches_wait_and_an_ended_stream_leaves_the_queue()
    {
        Saturate();
        using var ended = new CancellationTokenSource();
        Reservation stream = _control.Open(_slotPool, new FakeCall(Caller("heavy")))!;
        var request = new WatchRequest { CancelRequest = new() };
        var requests = new PacedWatchRequests(_control, new Repeated(request), stream);
        for (int i = 0; i < 2 * AdmissionControl.BurstRequests; i++)
            Assert.True(requests.MoveNext(ended.Token).IsCompletedSuccessfully);

        request.CreateRequest = new();
        for (int i = 1; i < AdmissionControl.BurstRequests; i++)
            Assert.True(requests.MoveNext(ended.Token).IsCompletedSuccessfully);

        Task waiting = requests.MoveNext(ended.Token);
        Assert.NotNull(stream.FairShareSlot.Waiting);
        await ended.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        Assert.Null(stream.FairShareSlot.Waiting);
    }

    [Fact]
    public void A_few_revokes_and_deletes_pass_their_callers_queue()
    {
        Saturate();
        Reservation[] relieved = [.. Enumerable.Range(0, FairShareLimiter.ReliefCallsMax).Select(_ => Started("heavy", WorkKind.Relief))];

        Assert.NotNull(Begin("heavy", WorkKind.Relief).Turn);
        relieved[0].Dispose();
        Started("heavy", WorkKind.Relief);
    }

    [Fact]
    public void Large_lists_run_one_at_a_time_and_do_not_block_their_callers_small_calls()
    {
        Saturate();
        Flood(0);
        using (Reservation first = Started("heavy", WorkKind.List))
            first.RecordReadSize(5_000_000);

        Reservation second = Started("heavy", WorkKind.List);
        Reservation third = Begin("heavy", WorkKind.List).Call;
        Assert.NotNull(third.FairShareSlot.Waiting);
        Started("heavy", WorkKind.Write).Dispose();
        second.Dispose();
        Assert.Null(third.FairShareSlot.Waiting);
    }

    [Fact]
    public void Calls_that_end_while_they_wait_leave_nothing_behind()
    {
        Saturate();
        _flood.Reverse();
        Flood(0);

        Assert.Equivalent(new { RunningCost = 0L, WaitingCost = 0L, RunningSmall = 0, Waiting = new { Count = 0 } }, Caller("heavy").Queue);
        Assert.Equal(0, _control.UsedBytes);
    }

    private Caller Caller(string name) => _control.CallerOf(name, isUser: true);

    private (Reservation Call, Task? Turn) Begin(string user, WorkKind kind = WorkKind.Write)
    {
        Reservation call = _control.Open(_slotPool, new FakeCall(Caller(user)))!;
        return (call, _control.AcquireFairShareSlot(call, kind, 0, CancellationToken.None));
    }

    private Reservation Started(string user, WorkKind kind)
    {
        (Reservation call, Task? turn) = Begin(user, kind);
        Assert.Null(turn);
        return call;
    }

    /// <summary>Replaces the heavy caller's calls.</summary>
    private void Flood(int calls, WorkKind kind = WorkKind.Write)
    {
        _flood.ForEach(static call => call.Dispose());
        _flood.Clear();
        _flood.AddRange(Enumerable.Range(0, calls).Select(_ => Begin("heavy", kind).Call));
    }

    private void CallOf(string user, TimeSpan latency)
    {
        using (Started(user, WorkKind.Write))
            _clock.Advance(latency);

        Pass(Tick);
    }

    private void Pass(TimeSpan time)
    {
        _clock.Advance(time);
        _control.Tick(0);
    }

    /// <summary>The light caller is fast only at the minimum share, and after the trial just slow enough to keep it there.</summary>
    private void Saturate()
    {
        for (int i = 0; i < 60; i++)
        {
            Flood(1000);
            CallOf("light", Running > FairShareLimiter.ShareMin / FairShareLimiter.CallCost ? 10 * Tick : _control.IsSaturated ? Tick : Tick / 2);
        }

        Assert.Equal((FairShareLimiter.ShareMin / FairShareLimiter.CallCost, true), (Running, _control.IsSaturated));
    }

    private sealed class Repeated(WatchRequest request) : IAsyncStreamReader<WatchRequest>
    {
        public WatchRequest Current => request;

        public Task<bool> MoveNext(CancellationToken cancellationToken) => Task.FromResult(true);
    }
}
