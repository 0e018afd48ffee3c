using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Estimates;
using Etcd.Server.Quota;
using Etcd.Server.Tests.Admission;
using Etcd.Server.Tests.Apply;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Quota;

/// <summary>Goal: the reserve admits only small leased writes, and nobody can use it up. Method: one of three members, with a fake store.</summary>
public sealed class SpaceReserveTests
{
    private const long Quota = 100_000_000;
    private const long Line = 90_000_000;
    private const int Members = 3;
    private const int Small = 300;

    private readonly MemoryBudget _budget = new(1 << 30);
    private readonly FakeStoreSize _store = new();
    private readonly SlotPool _slotPool = new("put", 1000);
    private readonly AdmissionControl _control;
    private readonly SpaceQuota _quota;
    private readonly SpaceReserve _reserve;
    private long _indexBytes;
    private long _tombstoneBytes;

    public SpaceReserveTests()
    {
        _control = new AdmissionControl(_budget, new FakeTimeProvider(), NullLogger.Instance);
        _quota = new SpaceQuota(_store, Quota, _budget, () => new StateSize(_indexBytes, 0, _tombstoneBytes)) { HasReserve = true };
        _reserve = new SpaceReserve(_quota, 10, static () => Members, _control);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void In_the_reserve_of_the_store_or_the_index_only_small_leased_writes_fit(bool isIndex)
    {
        Assert.Null(Admit("a", 1_000_000, isLeased: false));
        (_store.SizeBytes, _indexBytes) = isIndex ? (0, _budget.StateBytes / 100 * 91) : (Line + 1, 0L);
        _quota.Measure();

        Assert.True(_reserve.IsInUse);
        Assert.Equal(EtcdErrors.NoSpace, Admit("a", Small, isLeased: false));
        Assert.Equal(EtcdErrors.NoSpace, Admit("a", SpaceReserve.SmallBytes + 1, isLeased: true));
        Assert.Null(Admit("a", SpaceReserve.SmallBytes, isLeased: true));
        Assert.Equal(2, _control.RefusalRecorder[Refusal.Reserve]);
    }

    [Fact]
    public void Each_flood_through_all_members_leaves_half_of_the_rest()
    {
        _store.SizeBytes = Line;
        for (int user = 0; user < 5; user++)
        {
            long free = Quota - _store.SizeBytes;
            Assert.True(Flood($"user{user}") > 0);
            Assert.InRange(Quota - _store.SizeBytes, (free / 2) - (2 * Members * Small), free);
        }
    }

    [Fact]
    public void A_compaction_gives_back_what_it_frees_even_if_the_reserve_stays_in_use()
    {
        _store.SizeBytes = Line + 1000;
        int first = Flood("locks");
        _store.SizeBytes -= 1000;
        _reserve.Tick();
        Assert.InRange(Flood("locks"), 0, 1);

        _store.SizeBytes = Line + 1000;
        _reserve.Tick();
        Assert.InRange(Flood("locks"), first - 10, first);
    }

    [Fact]
    public void Locks_whose_history_is_compacted_keep_working_however_long_the_reserve_is_in_use()
    {
        _store.SizeBytes = Line + 1_000_000;
        for (int i = 0; i < 20_000; i++)
        {
            Assert.Null(Admit("locks", Small, isLeased: true));
            _reserve.Tick();
        }
    }

    [Fact]
    public void Writes_in_progress_cannot_jump_over_the_reserve()
    {
        _store.SizeBytes = Line - 2_000_000;
        Reservation[] calls = [.. Enumerable.Range(0, 20).Select(_ => Open("a"))];

        EtcdError?[] errors = [.. calls.Select(call => _reserve.Admit(call, 1_000_000, isLeased: false))];

        Assert.Equal((2, 18), (errors.Count(static e => e is null), errors.Count(static e => e == EtcdErrors.TooManyRequests)));
        Assert.Null(Admit("b", Small, isLeased: true));
        Array.ForEach(calls, static call => call.Dispose());
        Assert.Equal((0, 0), _control.Writing);
    }

    [Fact]
    public void Writes_in_progress_cannot_jump_over_the_reserve_of_the_index()
    {
        _indexBytes = _budget.StateBytes / 100 * 89;
        _quota.Measure();
        long each = _budget.StateBytes / 100 / Members;

        int admitted = Enumerable.Range(0, 20).Count(_ => _reserve.Admit(Open("a"), 10_000, isLeased: false, each) is null);

        Assert.InRange(admitted, 1, 6);
    }

    [Fact]
    public void Tombstones_leave_the_reserve_of_the_index_to_the_locks_but_writes_do_not()
    {
        (_indexBytes, _tombstoneBytes) = (_budget.StateBytes / 100 * 89, _budget.StateBytes / 5);
        Measure();

        (_indexBytes, _tombstoneBytes) = (_indexBytes + _tombstoneBytes, 0);
        Measure();
        Assert.Null(Admit("locks", Small, isLeased: true));
        Assert.True(_quota.HasSpaceFor(Small));
        Assert.Equal(EtcdErrors.NoSpace, Admit("a", Small, isLeased: false));

        _indexBytes += _budget.StateBytes / 100 * 12;
        Measure();
        Assert.Equal(EtcdErrors.NoSpace, Admit("other", Small, isLeased: true));
        Assert.True(_quota.IsIndexFull);

        void Measure()
        {
            _quota.Measure();
            _reserve.Tick();
        }
    }

    [Fact]
    public void Reserve_is_in_use_while_a_large_write_does_not_fit_outside_it()
    {
        _store.SizeBytes = Line - 50_000;
        Assert.False(_reserve.IsInUse);
        Assert.Equal(EtcdErrors.NoSpace, Admit("a", 100_000, isLeased: false));
        Assert.True(_reserve.IsInUse);

        _store.SizeBytes = Line - 200_000;
        Assert.False(_reserve.IsInUse);
    }

    private Reservation Open(string user) => _control.Open(_slotPool, new FakeCall(_control.CallerOf(user, isUser: true)))!;

    private EtcdError? Admit(string user, long cost, bool isLeased)
    {
        using Reservation call = Open(user);
        return _reserve.Admit(call, cost, isLeased);
    }

    /// <summary>The worst case: every member admits as much, and each tombstone is as large as its put.</summary>
    private int Flood(string user)
    {
        int writes = 0;
        for (; Admit(user, Small, isLeased: true) is null; writes++)
        {
            _store.SizeBytes += 2 * Members * Small;
            _reserve.Tick();
        }

        return writes;
    }
}
