using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Google.Protobuf;

namespace Etcd.Simulation.Tests;

/// <summary>
/// Goal: each rule about what clients see detects its violation. Method: feed only the checker with a log and answers, of which the last one is
/// wrong.
/// </summary>
public sealed class HistoryRuleTests
{
    private readonly Scheduler _scheduler = new();
    private readonly HistoryChecker _checker;
    private ulong _last;

    public HistoryRuleTests() => _checker = new HistoryChecker(_scheduler, clocksAreRight: true);

    [Fact]
    public void A_request_is_in_the_log_once()
    {
        Put(7, "v");
        Breaks("at most once", () => Put(7, "v"));
    }

    [Fact]
    public void A_request_that_was_refused_as_safe_to_retry_is_never_in_the_log()
    {
        Put(7, "v");
        Breaks("never ran", () => _checker.OnNeverRan(7));
        _checker.OnNeverRan(8);
        Breaks("never ran", () => Put(8, "v"));
    }

    [Fact]
    public void A_cancelled_request_is_not_repeated_in_a_later_term()
    {
        byte[] data = new InternalRaftRequest { Header = new RequestHeader { ID = 7 }, Put = new PutRequest() }.ToByteArray();
        Entry[] entries = [new Entry(new Term(2), new LogIndex(1), EntryType.Normal, data)];
        _checker.Failover.OnSend(new Message { Type = MessageType.BoundProp, LogTerm = new Term(1), Entries = entries });
        _checker.Failover.OnCancelled(7, appliedTerm: 1);
        Breaks("cancelled", () => _checker.OnFirstApply(entries[0]));
    }

    [Fact]
    public void All_members_get_the_same_outcome()
    {
        Put(7, "v");
        _checker.OnOutcome(new MemberId(1), 1, new ApplyOutcome(2));
        _checker.OnOutcome(new MemberId(2), 1, new ApplyOutcome(2));
        Breaks("same outcome", () => _checker.OnOutcome(new MemberId(3), 1, new ApplyOutcome(3)));
    }

    [Fact]
    public void The_visible_revision_matches_the_applied_entries()
    {
        Put(7, "v");
        _checker.OnVisible(new MemberId(1), 1, 2);
        Breaks("revision", () => _checker.OnVisible(new MemberId(1), 1, 1));
    }

    [Fact]
    public void An_acknowledged_request_is_in_the_log()
    {
        Breaks("committed lost", () => _checker.OnAnswer("c", 7, _checker.AcknowledgedIndex, new ApplyOutcome(2), null));
    }

    [Fact]
    public void Log_order_respects_real_time()
    {
        Put(7, "v");
        Put(8, "w");
        _checker.OnAnswer("c", 8, _checker.AcknowledgedIndex, new ApplyOutcome(3), null);
        Breaks("real time", () => _checker.OnAnswer("c", 7, _checker.AcknowledgedIndex, new ApplyOutcome(2), null));
    }

    [Fact]
    public void Responses_match_the_model()
    {
        Put(7, "v");
        Breaks("answer", () => _checker.OnAnswer("c", 7, _checker.AcknowledgedIndex, new ApplyOutcome(3), null));
        Breaks("answer", () => _checker.OnAnswer("c", 7, _checker.AcknowledgedIndex, null, EtcdErrors.LeaseNotFound));
        _checker.OnAnswer("c", 7, _checker.AcknowledgedIndex, new ApplyOutcome(2), null);
    }

    [Fact]
    public void A_read_sees_what_was_acknowledged()
    {
        Put(7, "v");
        Put(8, "w");
        Breaks("stale read", () => _checker.OnRead("c", "k", notBefore: 3, revision: 2, (2, "v"), linearizable: true));
        Breaks("read", () => _checker.OnRead("c", "k", notBefore: 3, revision: 3, (2, "v"), linearizable: true));
        Breaks("read", () => _checker.OnRead("c", "k", notBefore: 3, revision: 4, (3, "w"), linearizable: true));
        _checker.OnRead("c", "k", notBefore: 3, revision: 3, (3, "w"), linearizable: true);
    }

    [Fact]
    public void A_lease_lives_as_long_as_was_granted()
    {
        Apply(1, new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = 5, TTL = 10 } });
        Apply(2, new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = 6, TTL = 10 } });
        Pass(9 * Scheduler.Second);
        Breaks("lease", () => Apply(3, new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = 5 } }));
        _last--;
        Pass(Scheduler.Second);
        Apply(4, new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = 6 } });
    }

    [Fact]
    public void A_lease_lives_as_long_as_was_granted_after_its_renewal()
    {
        Apply(1, new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = 5, TTL = 10 } });
        Pass(9 * Scheduler.Second);
        _checker.OnRenewed(5, _scheduler.Now);
        Pass(9 * Scheduler.Second);
        Assert.False(_checker.HasLeaseOf(9 * Scheduler.Second));
        Assert.True(_checker.HasLeaseOf(10 * Scheduler.Second));
        Breaks("lease", () => Apply(2, new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = 5 } }));
    }

    [Fact]
    public void A_lease_that_has_expired_is_not_renewed()
    {
        Apply(1, new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = 5, TTL = 10 } });
        Pass(10 * Scheduler.Second);
        Apply(2, new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = 5 } });
        Breaks("lease", () => _checker.OnRenewed(5, _scheduler.Now - Scheduler.Second));
    }

    private static void Breaks(string rule, Action what) => Assert.Equal(rule, Assert.Throws<SimulationFailure>(what).Checker);

    private void Pass(long ticks) => Assert.False(_scheduler.RunNext(_scheduler.Now + ticks));

    private void Put(ulong id, string value) => Apply(
        id, new InternalRaftRequest { Put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFromUtf8(value) } });

    private void Apply(ulong id, InternalRaftRequest command)
    {
        command.Header = new RequestHeader { ID = id };
        _checker.OnFirstApply(new Entry(new Term(1), new LogIndex(++_last), EntryType.Normal, command.ToByteArray()));
    }
}
