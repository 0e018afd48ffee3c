using Etcd.Protocol.Authpb;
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
/// Goal: each rule about rights, space and reads of ranges detects its violation. Method: feed only the checkers with a log and answers, of which the
/// last one is wrong. The log makes u a user who may read k1, and from entry 7 on k2 as well.
/// </summary>
public sealed class AccessRuleTests
{
    private const ulong BeforeGrant = 6;
    private static readonly MemberId Member = new(1);
    private readonly HistoryChecker _history = new(new Scheduler(), clocksAreRight: true);
    private readonly ApiChecker _api;
    private ulong _last;

    public AccessRuleTests()
    {
        _api = new ApiChecker(_history);
        Apply(new InternalRaftRequest { AuthUserAdd = new AuthUserAddRequest { Name = "root" } });
        Apply(new InternalRaftRequest { AuthUserGrantRole = new AuthUserGrantRoleRequest { User = "root", Role = "root" } });
        Apply(new InternalRaftRequest { AuthUserAdd = new AuthUserAddRequest { Name = "u" } });
        Apply(new InternalRaftRequest { AuthRoleAdd = new AuthRoleAddRequest { Name = "r" } });
        Apply(new InternalRaftRequest { AuthUserGrantRole = new AuthUserGrantRoleRequest { User = "u", Role = "r" } });
        Apply(Grant("k1"));
        Apply(Grant("k2"));
        Apply(new InternalRaftRequest { AuthEnable = new AuthEnableRequest() });
    }

    [Fact]
    public void A_write_needs_permission_at_its_log_index()
    {
        Apply(Put("u", _history.Cluster.Rights.Revision));
        Breaks("answer", () => Answer(new ApplyOutcome(2), null));
        Breaks("answer", () => Answer(null, EtcdErrors.AuthOldRevision));
        Answer(null, EtcdErrors.PermissionDenied);
        Apply(Put("", 0));
        Answer(null, EtcdErrors.UserEmpty);
        Apply(Put("root", 1));
        Answer(null, EtcdErrors.AuthOldRevision);
        Apply(Put("root", _history.Cluster.Rights.Revision));
        Answer(new ApplyOutcome(2), null);
    }

    [Fact]
    public void A_read_needs_permission_at_its_log_index()
    {
        var read = new RangeRequest { Key = ByteString.CopyFromUtf8("k3") };
        Breaks("access", () => _api.OnRange(Call("u", _last, _last), read, 0, 1, new RangeResponse()));
        Breaks("access", () => _api.OnRange(Call(null, _last, _last), read, 0, 1, new RangeResponse()));
        _api.OnRangeRefused(Call("u", _last, _last), read, EtcdErrors.PermissionDenied);
        read.Key = ByteString.CopyFromUtf8("k1");
        read.RangeEnd = ByteString.CopyFromUtf8("k1\0");
        _api.OnRange(Call("u", _last, _last), read, 0, 1, new RangeResponse());
        Breaks("access", () => _api.OnRangeRefused(Call("u", _last, _last), read, EtcdErrors.PermissionDenied));
        Breaks("access", () => _api.OnRangeRefused(Call("u", _last, _last), read, EtcdErrors.AuthOldRevision));
        _api.OnRangeRefused(Call("u", BeforeGrant, _last), read, EtcdErrors.AuthOldRevision);
    }

    [Fact]
    public void A_watch_needs_permission()
    {
        var watch = new WatchCreateRequest { Key = ByteString.CopyFromUtf8("k"), RangeEnd = ByteString.CopyFromUtf8("l") };
        Breaks("access", () => _api.OnWatch(Call("u", _last, _last), watch, null));
        _api.OnWatch(Call("u", _last, _last), watch, EtcdErrors.PermissionDenied);
        _api.OnWatch(Call("root", _last, _last), watch, null);
    }

    [Fact]
    public void Some_requests_need_an_administrator_or_any_user()
    {
        Breaks("access", () => _api.OnAdminRequest(Call("u", _last, _last), "compaction", null));
        Breaks("access", () => _api.OnAdminRequest(Call("root", _last, _last), "compaction", EtcdErrors.PermissionDenied));
        Breaks("access", () => _api.OnUserRequestRefused(Call("u", _last, _last), "lease", EtcdErrors.UserEmpty));
        _api.OnUserRequestRefused(Call(null, _last, _last), "lease", EtcdErrors.UserEmpty);
    }

    [Fact]
    public void A_range_is_what_it_was_at_its_revision()
    {
        Apply(Put("root", _history.Cluster.Rights.Revision));
        Apply(new InternalRaftRequest { Compaction = new CompactionRequest { Revision = 2 } });
        var read = new RangeRequest { Key = ByteString.CopyFromUtf8("k"), RangeEnd = ByteString.CopyFromUtf8("l"), Revision = 1 };
        Breaks("access", () => _api.OnRange(Call("root", _last, _last), read, 0, 2, new RangeResponse()));
        _api.OnRangeRefused(Call("root", _last, _last), read, EtcdErrors.Compacted);
        Breaks("access", () => _api.OnRangeRefused(Call("root", _last - 1, _last - 1), read, EtcdErrors.Compacted));
        read.Revision = 0;
        Breaks("read", () => _api.OnRange(Call("root", _last, _last), read, 0, 2, new RangeResponse()));
        Breaks("stale read", () => _api.OnRange(Call("root", _last, _last), read, 3, 2, new RangeResponse()));
    }

    [Fact]
    public void An_alarm_refuses_what_takes_space_and_nothing_else()
    {
        Breaks("space", () => _api.OnNoSpace(Call("root", _last, _last), "put"));
        Apply(new InternalRaftRequest { Alarm = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Nospace, MemberID = 1 } });
        _api.OnNoSpace(Call("root", _last, _last), "put");
        Apply(Put("root", _history.Cluster.Rights.Revision));
        Breaks("answer", () => Answer(new ApplyOutcome(2), null));
        Answer(null, EtcdErrors.NoSpace);
        Apply(new InternalRaftRequest { DeleteRange = new DeleteRangeRequest { Key = ByteString.CopyFromUtf8("k3") } }, "root");
        Breaks("answer", () => Answer(null, EtcdErrors.NoSpace));
        Answer(new ApplyOutcome(1), null);
    }

    [Fact]
    public void A_member_with_other_data_is_detected() => Breaks("corrupt", () => Apply(new InternalRaftRequest
    {
        Alarm = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Corrupt, MemberID = 1 },
    }));

    private static void Breaks(string rule, Action what) => Assert.Equal(rule, Assert.Throws<SimulationFailure>(what).Checker);

    private static ApiCall Call(string? user, ulong from, ulong through) => new("c", user, Member.Value, from, through);

    private static InternalRaftRequest Grant(string key) => new()
    {
        AuthRoleGrantPermission = new AuthRoleGrantPermissionRequest
        {
            Name = "r",
            Perm = new Permission { PermType = Permission.Types.Type.Read, Key = ByteString.CopyFromUtf8(key) },
        },
    };

    private static InternalRaftRequest Put(string user, ulong revision) => new()
    {
        Header = new RequestHeader { Username = user, AuthRevision = revision },
        Put = new PutRequest { Key = ByteString.CopyFromUtf8("k3"), Value = ByteString.CopyFromUtf8("v") },
    };

    private void Answer(ApplyOutcome? outcome, EtcdError? error) => _history.OnAnswer("c", _last, 0, outcome, error);

    private void Apply(InternalRaftRequest command, string user = "")
    {
        command.Header ??= new RequestHeader { Username = user, AuthRevision = _history.Cluster.Rights.Revision };
        command.Header.ID = ++_last;
        _history.OnFirstApply(new Entry(new Term(1), new LogIndex(_last), EntryType.Normal, command.ToByteArray()));
    }
}
