using System.Buffers;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Etcd.Server.Tests.Commands;

/// <summary>What goes into the log is the message that etcd's own members would read there.</summary>
public sealed class RaftCommandTests
{
    [Fact]
    public void The_entry_is_an_internal_raft_request_with_the_clients_bytes_and_the_id()
    {
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(new byte[300]), PrevKv = true };
        var command = RaftCommand.Create(RaftCommandKind.Put, new ReadOnlySequence<byte>(put.ToByteArray()));
        command.Seal(ulong.MaxValue);
        InternalRaftRequest read = InternalRaftRequest.Parser.ParseFrom(command.Data.Span);
        Assert.Equal(put, read.Put);
        Assert.Equal(ulong.MaxValue, read.Header.ID);
        Assert.Equal(put.ToByteArray(), command.Payload.ToArray());
    }

    [Theory]
    [InlineData(1UL)]
    [InlineData(127UL)]
    [InlineData(128UL)]
    [InlineData(0x8e9e_0000_0000_0001UL)]
    public void Id_and_command_are_decoded_for_apply(ulong id)
    {
        foreach (RaftCommandKind kind in Enum.GetValues<RaftCommandKind>())
        {
            var command = RaftCommand.Create(kind, [8, 1]);
            command.Seal(id);
            var read = CommandReader.Read(command.Data);
            Assert.Equal((id, (int)kind), (read.RequestId, read.Field));
            Assert.Equal([8, 1], read.Payload.ToArray());
        }
    }

    [Fact]
    public void Timestamp_is_in_a_field_that_etcd_skips()
    {
        var command = RaftCommand.Create(RaftCommandKind.Put, [8, 1]);
        command.Identify(new Server.Auth.AuthInfo("alice", 7));
        command.Seal(42, second: 1_800_000_000);
        var read = CommandReader.Read(command.Data);
        Assert.Equal((42UL, 7UL, 1_800_000_000L), (read.RequestId, read.AuthRevision, read.Second));

        InternalRaftRequest original = InternalRaftRequest.Parser.WithDiscardUnknownFields(true).ParseFrom(command.Data.Span);
        Assert.Equal(new RequestHeader { ID = 42, Username = "alice", AuthRevision = 7 }, original.Header);
        Assert.DoesNotContain(RequestHeader.Descriptor.Fields.InDeclarationOrder(), field => field.FieldNumber == RaftCommand.TimeField);
    }

    [Fact]
    public void Etcd_entry_is_read_in_any_field_order()
    {
        var request = new InternalRaftRequest
        {
            Header = new RequestHeader { ID = 42, Username = "u", AuthRevision = 3 },
            LeaseGrant = new LeaseGrantRequest { TTL = 5, ID = 9 },
        };
        var read = CommandReader.Read(request.ToByteArray());
        Assert.Equal((42UL, 8), (read.RequestId, read.Field));
        Assert.Equal(request.LeaseGrant.ToByteArray(), read.Payload.ToArray());
    }

    [Fact]
    public void The_numbers_of_commands_are_those_of_the_message()
    {
        MessageDescriptor message = InternalRaftRequest.Descriptor;
        foreach (RaftCommandKind kind in Enum.GetValues<RaftCommandKind>())
        {
            FieldDescriptor field = message.FindFieldByNumber((int)kind);
            Assert.Equal(CommandFields.IsExtension((int)kind), field is null);
            if (field is null)
                continue;

            Assert.Equal(kind.ToString(), field.Name.Replace("_", "", StringComparison.Ordinal), ignoreCase: true);
        }

        foreach (System.Reflection.FieldInfo constant in typeof(CommandFields).GetFields())
            Assert.Equal(constant.Name, ((RaftCommandKind)(int)constant.GetRawConstantValue()!).ToString());
    }

    [Fact]
    public void A_command_is_sealed_once()
    {
        var command = RaftCommand.Create(RaftCommandKind.Put, []);
        Assert.Throws<InvariantException>(() => command.Data);
        command.Seal(1);
        Assert.Throws<InvariantException>(() => command.Seal(2));
    }

    [Fact]
    public void Ids_carry_the_member_and_never_repeat()
    {
        var ids = new RequestIds(new MemberId(0xABCD_1234), DateTimeOffset.UnixEpoch.AddDays(20000));
        HashSet<ulong> seen = [];
        for (int i = 0; i < 100_000; i++)
        {
            ulong id = ids.Next();
            Assert.Equal(0x1234UL, id >> 48);
            Assert.True(seen.Add(id));
        }

        Assert.True(ids.NextLease().Value > 0);
    }
}
