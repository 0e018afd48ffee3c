using Etcd.Server.Admission;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Admission;

/// <summary>Goal: a caller that has used up a limit cannot keep another out, and the excess is bounded. Method: 128 MiB, and a fake clock.</summary>
public sealed class BorrowingTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly AdmissionControl _control;

    public BorrowingTests() => _control = new AdmissionControl(new MemoryBudget(MemoryBudget.HeapOf(128 << 20)), _clock, NullLogger.Instance);

    [Fact]
    public void Short_calls_beyond_the_slots_are_admitted_only_for_others_and_only_up_to_the_headroom()
    {
        var slotPool = new SlotPool("put", 160);
        List<Reservation> heavy = Fill(slotPool, "heavy");
        List<Reservation> light = Fill(slotPool, "light");
        _control.Tick(0);

        Assert.Equal((160, 10), (heavy.Count, light.Count));
        Assert.DoesNotContain(heavy, static call => call.HasEnded);
        heavy[0].Dispose();
        Assert.Null(Open(slotPool, "heavy"));
        Assert.NotNull(Open(slotPool, "light"));
    }

    [Theory]
    [InlineData(160)]
    [InlineData(100_000)]
    public void Heaviest_caller_loses_its_newest_streams_until_the_other_has_its_share(int slotsMax)
    {
        var slotPool = new SlotPool("watch", slotsMax, SlotKind.Lasting);
        List<Reservation> heavy = Fill(slotPool, "heavy");
        _control.Tick(0);
        Assert.DoesNotContain(heavy, static stream => stream.HasEnded);

        List<Reservation> light = [];
        for (int i = 0; i < 100; i++)
        {
            light.AddRange(Fill(slotPool, "light"));
            _control.Tick(0);
        }

        int kept = heavy.Count(static stream => !stream.HasEnded);
        Assert.InRange(light.Count, (kept / 2) - 1, kept);
        Assert.DoesNotContain(light.Concat(heavy.Take(kept)), static stream => stream.HasEnded);
        Assert.True(((FakeCall)heavy[^1].ReservationHolder!).IsEvicted);
        Assert.InRange(_control.UsedBytes, 0, _control.LimitBytes);
    }

    [Fact]
    public void A_flood_of_small_calls_leaves_memory_for_another_caller()
    {
        var slotPool = new SlotPool("put", 100_000);
        Fill(slotPool, "heavy");

        Assert.Null(Open(slotPool, "light")!.Add(MemoryUse.Request, 200_000));
        Fill(slotPool, "light");
        Assert.InRange(_control.UsedBytes, _control.LimitBytes, _control.LimitBytes / 16 * 17);
    }

    [Fact]
    public void Watchers_are_also_evicted_from_the_heaviest_caller()
    {
        var slotPool = new SlotPool("watch", 100, SlotKind.Lasting);
        (Reservation older, Reservation newer, Reservation light) = (Open(slotPool, "heavy")!, Open(slotPool, "heavy")!, Open(slotPool, "light")!);
        int limit = _control.Budget.Watchers;

        Assert.Equal((limit - 2000, 2000, limit / 16), (Watch(older, limit - 2000), Watch(newer, limit), Watch(light, limit)));
        _control.Tick(0);
        Assert.Equal((false, true, false), (older.HasEnded, newer.HasEnded, light.HasEnded));
        _control.RemoveWatcher(newer);
        Assert.Equal(limit - 2000, older.Caller!.Watchers);

        int Watch(Reservation stream, int watchers) => Enumerable.Range(0, watchers).TakeWhile(_ => _control.AddWatcher(stream) is null).Count();
    }

    [Fact]
    public void A_connection_that_turns_out_to_be_the_heaviest_users_is_closed()
    {
        var slotPool = new SlotPool("connect", 160, SlotKind.Essential) { Refusal = Refusal.Connections };
        Fill(slotPool, "heavy");
        Caller address = _control.CallerOf("192.0.2.1", isUser: false);
        (Reservation first, Reservation second) = (_control.Open(slotPool, new FakeCall(address))!, _control.Open(slotPool, new FakeCall(address))!);

        _control.Assign(first, _control.CallerOf("heavy", isUser: true));
        _control.Assign(second, _control.CallerOf("light", isUser: true));

        Assert.Equal((true, false, 0, 1), (first.HasEnded, second.HasEnded, address.Connections, second.Caller!.Connections));
    }

    [Fact]
    public void A_user_loses_no_working_connection_to_ones_that_have_not_signed_in()
    {
        var slotPool = new SlotPool("connect", 160, SlotKind.Essential) { Refusal = Refusal.Connections };
        List<Reservation> working = Fill(slotPool, "only");
        Caller address = _control.CallerOf("192.0.2.1", isUser: false);
        Reservation[] fresh = [.. Enumerable.Range(0, 100).Select(_ => _control.Open(slotPool, new FakeCall(address))).OfType<Reservation>()];

        _control.Tick(0);

        Assert.DoesNotContain(working, static connection => connection.HasEnded);
        Assert.Contains(fresh, static connection => connection.HasEnded);
    }

    [Fact]
    public void The_table_of_callers_is_bounded_and_forgets_only_the_idle()
    {
        using Reservation held = Open(new SlotPool("put", 100), "user")!;
        Caller[] addresses = [.. Enumerable.Range(0, 2 * CallerTable.CountMax).Select(i => _control.CallerOf($"{i}", isUser: false))];

        Assert.Equal((CallerTable.CountMax + 1, CallerTable.Others), (addresses.Distinct().Count(), addresses[^1].Name));
        Assert.Equal("another", _control.CallerOf("another", isUser: true).Name);
        _clock.Advance(TimeSpan.FromMinutes(11));
        _control.Tick(0);
        Assert.Equal(["user"], _control.Usage().Select(static caller => caller.Name));
    }

    private Reservation? Open(SlotPool slotPool, string user) => _control.Open(slotPool, new FakeCall(_control.CallerOf(user, isUser: true)));

    private List<Reservation> Fill(SlotPool slotPool, string user) =>
        [.. Enumerable.Range(0, 100_000).Select(_ => Open(slotPool, user)).TakeWhile(static call => call is not null).OfType<Reservation>()];
}
