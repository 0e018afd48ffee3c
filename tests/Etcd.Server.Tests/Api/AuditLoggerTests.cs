using System.Text.Json.Nodes;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Restorepb;
using Etcd.Protocol.V3Electionpb;
using Etcd.Protocol.V3Lockpb;
using Etcd.Server.Auth.Issuers;
using Etcd.Server.Primitives;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Grpc.Core;
using AuthClient = Etcd.Protocol.Etcdserverpb.Auth.AuthClient;
using Once = Etcd.Protocol.Oncepb;

namespace Etcd.Server.Tests.Api;

/// <summary>What --audit-log records for each entry path. Every value and password is the same word, which must never appear.</summary>
public sealed class AuditLoggerTests : IAsyncLifetime
{
    private const string Hidden = "hush";

    private readonly TempFolder _folder = new();
    private ApiHost _host = null!;
    private string? _token;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _host = await ApiHost.StartAsync(o => o with { AuditLog = _folder.File("audit.log"), InitialRootPassword = new Secret(Hidden), BcryptCost = 4 });
        await SignInAsync("root");
    }

    public async ValueTask DisposeAsync()
    {
        await _host.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task Writes_are_recorded_on_every_path_and_reads_are_not()
    {
        var nested = new TxnRequest { Compare = { new Compare { Key = Bytes("a"), Version = 9 } }, Success = { PutOp("no") }, Failure = { PutOp("c") } };
        var get = new RequestOp { RequestRange = new() { Key = Bytes("a") } };
        await CallAsync("etcdserverpb.KV/Put", PutOp("a").RequestPut);
        await CallAsync("etcdserverpb.KV/Range", get.RequestRange);
        await CallAsync("etcdserverpb.KV/Txn", new TxnRequest { Success = { get } });
        await CallAsync("etcdserverpb.KV/Txn", new TxnRequest { Success = { get, new RequestOp { RequestTxn = nested }, PutOp("b") }, Failure = { PutOp("no") } });
        Once.PositionResponse now = await new Once.KV.KVClient(_host.Channel).PositionAsync(new(), cancellationToken: Cancel);
        var once = new Once.WriteRequest { Id = Bytes(new string('\x11', 16)), Since = now.Position, Put = PutOp("d").RequestPut };
        await CallAsync("oncepb.KV/Put", once);
        await CallAsync("oncepb.KV/Put", once);
        using var body = new StringContent("""{"key":"YQ==","range_end":"/w=="}""");
        (await _host.Http.PostAsync("/v3/kv/deleterange", body, Cancel)).Dispose();

        string retried = $"user:root,operation:Put,result:ok,revision:4,write_id:{new string('1', 32)},keys:[{{op:put,key:d}}]";
        await ExpectAsync(
            "user:root,operation:Put,result:ok,revision:2,keys:[{op:put,key:a}]",
            "user:root,operation:Txn,result:ok,revision:3,keys:[{op:put,key:c},{op:put,key:b}]",
            retried,
            retried,
            "user:root,operation:DeleteRange,result:ok,revision:5,keys:[{op:delete,key:a,range_end_base64:/w==}]");
    }

    [Fact]
    public async Task Locks_and_elections_record_the_keys_that_they_write()
    {
        const string lease = "lease:0000000000000007";
        var leader = new LeaderKey { Name = Bytes("e"), Key = Bytes("e/7"), Rev = 4, Lease = 7 };
        await CallAsync("etcdserverpb.Lease/LeaseGrant", new LeaseGrantRequest { ID = 7, TTL = 600 });
        await CallAsync("v3lockpb.Lock/Lock", new LockRequest { Name = Bytes("l"), Lease = 7 });
        await CallAsync("v3lockpb.Lock/Unlock", new UnlockRequest { Key = Bytes("l/7") });
        await CallAsync("v3electionpb.Election/Campaign", new CampaignRequest { Name = Bytes("e"), Lease = 7, Value = Bytes(Hidden) });
        await CallAsync("v3electionpb.Election/Proclaim", new ProclaimRequest { Leader = leader, Value = Bytes(Hidden) });
        await CallAsync("v3electionpb.Election/Resign", new ResignRequest { Leader = leader });
        await CallAsync("etcdserverpb.Lease/LeaseRevoke", new LeaseRevokeRequest { ID = 7 });

        await ExpectAsync(
            $"user:root,operation:LeaseGrant,result:ok,{lease}",
            $"user:root,operation:Lock,result:ok,revision:2,keys:[{{op:put,key:l/7,{lease}}}]",
            "user:root,operation:Unlock,result:ok,revision:3,keys:[{op:delete,key:l/7}]",
            $"user:root,operation:Campaign,result:ok,revision:4,keys:[{{op:put,key:e/7,{lease}}}]",
            $"user:root,operation:Proclaim,result:ok,revision:5,keys:[{{op:put,key:e/7,{lease}}}]",
            "user:root,operation:Resign,result:ok,revision:6,keys:[{op:delete,key:e/7}]",
            $"user:root,operation:LeaseRevoke,result:ok,revision:6,{lease}");
    }

    [Fact]
    public async Task Administration_names_its_target_and_a_user_who_revokes_their_own_token()
    {
        await CallAsync("etcdserverpb.Maintenance/Status", new StatusRequest());
        await CallAsync("etcdserverpb.Maintenance/Snapshot", new SnapshotRequest());
        await CallAsync("etcdserverpb.KV/Compact", new CompactionRequest { Revision = 1 });
        await CallAsync("etcdserverpb.Cluster/MemberRemove", new MemberRemoveRequest { ID = 0xab });
        await CallAsync("restorepb.Restore/Switch", new SwitchRequest { Id = 5 });
        await CallAsync("etcdserverpb.Auth/UserDelete", new AuthUserDeleteRequest { Name = "nobody" });
        await CallAsync("etcdserverpb.Auth/UserChangePassword", new AuthUserChangePasswordRequest { Name = "root", Password = Hidden });
        await CallAsync("etcdserverpb.Maintenance/Status", new StatusRequest());

        await ExpectAsync(
            "user:root,operation:Snapshot,result:ok",
            "user:root,operation:Compact,result:ok,revision:1,compact_revision:1",
            "user:root,operation:MemberRemove,result:error,target_member:ab",
            "user:root,operation:Switch,result:error,restore:5",
            "user:root,operation:UserDelete,result:error,target_user:nobody",
            "user:root,operation:UserChangePassword,result:ok,target_user:root",
            "user:,operation:Status,result:denied");
    }

    [Fact]
    public async Task Denied_calls_of_every_kind_are_recorded()
    {
        await CallAsync("etcdserverpb.Auth/UserAdd", new AuthUserAddRequest { Name = "app", Password = Hidden });
        await SignInAsync("app");
        await CallAsync("etcdserverpb.KV/Range", new RangeRequest { Key = Bytes("a"), RangeEnd = Bytes("b") });
        await CallAsync("etcdserverpb.KV/RangeStream", new RangeRequest { Key = Bytes("a") });
        await CallAsync("etcdserverpb.KV/Txn", new TxnRequest { Compare = { new Compare { Key = Bytes("c"), Value = Bytes(Hidden) } }, Failure = { PutOp("a") } });
        await CallAsync("v3lockpb.Lock/Lock", new LockRequest { Name = Bytes("l"), Lease = 7 });
        await CallAsync("v3electionpb.Election/Observe", new LeaderRequest { Name = Bytes("e") });
        await CallAsync("restorepb.Restore/Prepare", new PrepareRequest { Blob = Bytes(Hidden) });
        var watch = new WatchRequest { CreateRequest = new() { Key = Bytes("w") } };
        using (HttpResponseMessage stream = await _host.CallAsync("/etcdserverpb.Watch/Watch", watch.ToByteArray()))
            await ApiHost.ReadAsync(await stream.Content.ReadAsStreamAsync(Cancel));
        _host.Http.DefaultRequestHeaders.Clear();
        await CallAsync("etcdserverpb.Lease/LeaseKeepAlive", new LeaseKeepAliveRequest { ID = 7 });
        await Assert.ThrowsAsync<RpcException>(() => SignInAsync(Hidden));

        await ExpectAsync(
            "user:root,operation:UserAdd,result:ok,target_user:app",
            "user:app,operation:Authenticate,result:ok",
            "user:app,operation:Range,result:denied,keys:[{op:get,key:a,range_end:b}]",
            "user:app,operation:RangeStream,result:denied,keys:[{op:get,key:a}]",
            "user:app,operation:Txn,result:denied,keys:[{op:put,key:a},{op:compare,key:c}]",
            "user:app,operation:Lock,result:denied,keys:[{op:lock,key:l}]",
            "user:app,operation:Observe,result:denied,keys:[{op:get,key:e}]",
            "user:app,operation:Prepare,result:denied",
            "user:app,operation:Watch,result:denied,keys:[{op:watch,key:w}]",
            "user:,operation:LeaseKeepAlive,result:denied",
            "user:,operation:Authenticate,result:denied");
    }

    [Fact]
    public async Task Malformed_and_oversized_requests_give_one_bounded_line_each()
    {
        string name = new('n', 1023);
        (await _host.CallAsync("/etcdserverpb.KV/Txn", [[0x12, 0x7f]])).Dispose();
        await CallAsync("etcdserverpb.KV/Put", PutOp($"\n{name}cut").RequestPut);
        await CallAsync("etcdserverpb.Auth/RoleAdd", new AuthRoleAddRequest { Name = name + "\U0001F600" });
        await CallAsync("etcdserverpb.KV/Txn", new TxnRequest { Success = { Enumerable.Repeat(PutOp("a"), 20) } });

        await ExpectAsync(
            "user:root,operation:Txn,result:error",
            $@"user:root,operation:Put,result:ok,revision:2,keys:[{{op:put,key:\n{name},key_length:1027}}]",
            $@"user:root,operation:RoleAdd,result:ok,role:{name}\uFFFD",
            $"user:root,operation:Txn,result:error,keys:[{string.Join(',', Enumerable.Repeat("{op:put,key:a}", 16))}],keys_omitted:4");
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private static RequestOp PutOp(string key) => new() { RequestPut = new() { Key = Bytes(key), Value = Bytes(Hidden) } };

    private async Task SignInAsync(string user)
    {
        _token = (await new AuthClient(_host.Channel).AuthenticateAsync(new() { Name = user, Password = Hidden }, cancellationToken: Cancel)).Token;
        _host.Http.DefaultRequestHeaders.Authorization = new("Bearer", _token);
    }

    private async Task CallAsync(string method, IMessage request)
    {
        using HttpResponseMessage response = await _host.CallAsync("/" + method, request.ToByteArray());
        await response.Content.CopyToAsync(Stream.Null, Cancel);
    }

    /// <summary>Compares all records, without their quotes and the fields that vary.</summary>
    private async Task ExpectAsync(params string[] expected)
    {
        string[] startup =
        [
            $"user:,operation:IssuersLoad,result:ok,rules_hash:{IssuerList.None.HashOfRules()},auth_issuers:{{issuers:[]}}",
            "user:,operation:UserAdd,result:ok,target_user:root",
            "user:,operation:RoleAdd,result:ok,role:root",
            "user:,operation:UserGrantRole,result:ok,target_user:root,role:root",
            "user:,operation:AuthEnable,result:ok",
        ];
        _host.Member.AuditOutput!.Dispose();
        string[] lines = await File.ReadAllLinesAsync(_folder.File("audit.log"), Cancel);

        Assert.DoesNotMatch($"{Hidden}|{_token}", string.Concat(lines));
        Assert.Equal(string.Join('\n', [.. startup, "user:root,operation:Authenticate,result:ok", .. expected]), string.Join('\n', lines.Select(Shorten)));

        string Shorten(string line, int index)
        {
            JsonObject record = JsonNode.Parse(line)!.AsObject();
            Assert.Matches(index < startup.Length ? "^$" : @"^127\.0\.0\.1:\d+$", $"{record["address"]}");
            Assert.Equal($"{record["result"]}" != "ok", record.Remove("error"));
            Assert.True(record.Remove("time") && record.Remove("member") && record.Remove("address"));
            return record.ToJsonString()[1..^1].Replace("\"", "", StringComparison.Ordinal);
        }
    }
}
