using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Storage;
using Etcd.Server.Tests.Snapshots.State;
using Google.Protobuf;

namespace Etcd.Server.Tests.Apply;

/// <summary>Goal: no member fails for the length of a write's answer, and the write itself is the same everywhere.</summary>
public sealed class OversizedResponseTests
{
    private const int ValueBytes = 500;

    private static readonly ByteString Everything = ByteString.CopyFrom(0);
    private static readonly DeleteRangeRequest DeleteAll = new() { Key = Everything, RangeEnd = Everything, PrevKv = true };
    private static readonly RequestOp ReadAll = new() { RequestRange = new RangeRequest { Key = Everything, RangeEnd = Everything } };

    private static readonly TxnRequest ReadAndDeleteAll = new()
    {
        Success = { ReadAll, new RequestOp { RequestPut = new PutRequest { Key = ByteString.CopyFromUtf8("k1"), PrevKv = true } }, new RequestOp { RequestDeleteRange = DeleteAll } },
    };

    public static TheoryData<string> Writes => ["delete", "txn"];

    [Theory]
    [MemberData(nameof(Writes))]
    public void Response_is_not_built_when_no_caller_waits(string write)
    {
        var here = new StateHarness();
        var there = new StateHarness();
        there.Machine.Awaiting = static _ => null;
        InternalRaftRequest command = write == "txn" ? new() { Txn = ReadAndDeleteAll } : new() { DeleteRange = DeleteAll };
        foreach (StateHarness member in new[] { here, there })
        {
            member.Put("k1", new string('v', ValueBytes));
            member.Put("k2", new string('v', ValueBytes));
        }

        ApplyOutcome told = here.Apply(command)!;
        ApplyOutcome untold = there.Apply(command)!;
        Assert.InRange(told.Body.Length, 2 * ValueBytes, 10 * ValueBytes);
        Assert.InRange(untold.Body.Length, 0, ValueBytes);
        Assert.Equal(told.Revision, untold.Revision);
        Assert.All(new[] { here, there }, member => Assert.Equal(0, Count(member.Store)));
    }

    [Theory]
    [MemberData(nameof(Writes))]
    public void Oversized_response_fails_as_a_timeout_and_the_next_response_is_built(string write)
    {
        var kv = new KvHarness(answerBytesMax: 3 * ValueBytes / 2, []);
        kv.Put("k1", new string('v', ValueBytes));
        kv.Put("k2", new string('v', ValueBytes));
        ApplyOutcome outcome = write == "txn"
            ? kv.Applier.Txn(ReadAndDeleteAll.ToByteArray(), KvHarness.Awaited)
            : kv.Applier.DeleteRange(DeleteAll.ToByteArray(), KvHarness.Awaited);
        kv.Store.Publish();
        Assert.Equal(EtcdErrors.Timeout, outcome.Error);
        kv.Put("k3", new string('v', ValueBytes));
        Assert.Equal("k3", Assert.Single(kv.Delete(DeleteAll).PrevKvs).Key.ToStringUtf8());
    }

    private static long Count(MvccStore store)
    {
        var found = new RangeResult();
        store.Range(new RangeQuery { Key = Everything.Span, RangeEnd = Everything.Span, CountOnly = true }, found);
        return found.Count;
    }
}
