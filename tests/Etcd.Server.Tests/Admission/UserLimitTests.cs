using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Hosting.Flags;
using Etcd.TestKit;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Admission;

/// <summary>Goal: --user-limits means what it says. Method: admission with a fake clock.</summary>
public sealed class UserLimitTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly FakeLogCollector _log = new();
    private readonly SlotPool _slotPool = new("put", 1000);

    [Fact]
    public void Repeated_flags_add_up()
    {
        UserLimits limits = ServerFlags.Parse(["--user-limits=a:watches=1", "--user-limits=*:leases=2"], new Dictionary<string, string>()).Options.UserLimits["a"];

        Assert.Equal(new UserLimits { Watches = 1, Leases = 2 }, limits);
    }

    [Fact]
    public void A_user_inherits_from_everyone_and_root_does_not()
    {
        IReadOnlyDictionary<string, UserLimits> limits = Parse("a%3Ab:write-bytes=2MiB/h, a%3Ab:watches=5,*:watches=9,*:requests=500/1s,*:mode=report,root:leases=3");

        Assert.Equal(
            new UserLimits { WriteBytes = new(2 << 20, TimeSpan.FromHours(1)), Requests = new(500, TimeSpan.FromSeconds(1)), Watches = 5, ReportsOnly = true },
            limits["a:b"]);
        Assert.Equal(new UserLimits { Leases = 3 }, limits["root"]);
        AdmissionControl control = New("*:watches=9");
        Assert.Equal((9, null), (control.CallerOf("192.0.2.1", isUser: false).Limits?.Watches, control.CallerOf("root", isUser: true).Limits));
    }

    [Theory]
    [InlineData("orders", "expected USER:LIMIT=VALUE")]
    [InlineData(":watches=1", "expected USER:LIMIT=VALUE")]
    [InlineData("orders:watchers=1", "but got watchers")]
    [InlineData("orders:watches=0", "positive number")]
    [InlineData("orders:write-bytes=1GiB", "such as 1GiB/1h")]
    [InlineData("orders:write-bytes=99999999999GiB/1h", "such as 1GiB/1h")]
    [InlineData("orders:requests=5KB/1s", "such as 500/1s")]
    [InlineData("orders:requests=5/0s", "such as 500/1s")]
    [InlineData("orders:mode=log", "enforce or report")]
    [InlineData("orders:leases=1,orders:leases=2", "orders:leases is set twice")]
    public void Invalid_limit_is_reported(string flag, string message) =>
        Assert.Contains(message, Assert.Throws<FlagException>(() => Parse(flag)).Message, StringComparison.Ordinal);

    [Fact]
    public void Bytes_are_refused_until_the_delay_that_the_refusal_names()
    {
        AdmissionControl control = New("orders:write-bytes=1000/10s");
        Reservation call = Open(control, "orders");

        Assert.Null(control.ChargeWrite(call, 900));
        Assert.Equal(EtcdErrors.TooManyRequests, control.ChargeWrite(call, 600));
        Assert.Equal((Refusal.UserWriteBytes, TimeSpan.FromSeconds(5)), ((FakeCall)call.ReservationHolder!).Refused);
        Assert.Null(control.ChargeWrite(Open(control, "other"), 5000));
        _clock.Advance(TimeSpan.FromSeconds(5));
        Assert.Null(control.ChargeWrite(call, 600));
    }

    [Fact]
    public void A_write_beyond_the_whole_allowance_is_paid_off_even_if_its_user_pauses()
    {
        AdmissionControl control = New("orders:write-bytes=1000/1h");
        using (Reservation large = Open(control, "orders"))
            Assert.Null(control.ChargeWrite(large, 3000));

        _clock.Advance(TimeSpan.FromHours(2));
        control.Tick(0);

        Assert.NotNull(control.ChargeWrite(Open(control, "orders"), 10));
    }

    [Theory]
    [InlineData("enforce", 3, 0)]
    [InlineData("report", 0, 3)]
    public void Requests_beyond_the_rate_are_refused_or_reported_but_deletes_are_free(string mode, int refused, int reported)
    {
        AdmissionControl control = New($"orders:requests=2/1s,orders:mode={mode}");

        int failed = Enumerable.Range(0, 5).Count(_ => Take(WorkKind.Read) is { IsFaulted: true, Exception: not null });

        Assert.Equal((refused, refused, reported), (failed, control.RefusalRecorder[Refusal.UserRequests], control.Usage().Single().Reports.Total));
        Assert.Equal([mode == "report" ? "a client has exceeded a limit that is only reported" : "a client has reached a limit"], _log.Messages);
        Assert.Null(Take(WorkKind.Relief));
        _clock.Advance(TimeSpan.FromSeconds(0.5));
        Assert.Null(Take(WorkKind.Read));

        Task? Take(WorkKind kind) => control.AcquireFairShareSlot(Open(control, "orders"), kind, 0, CancellationToken.None);
    }

    private static IReadOnlyDictionary<string, UserLimits> Parse(string flag) =>
        ServerFlags.Parse([$"--user-limits={flag}"], new Dictionary<string, string>()).Options.UserLimits;

    private AdmissionControl New(string flag) => new(MemoryBudget.Unlimited, _clock, new FakeLogger(_log), Parse(flag));

    private Reservation Open(AdmissionControl control, string user) => control.Open(_slotPool, new FakeCall(control.CallerOf(user, isUser: true)))!;
}
