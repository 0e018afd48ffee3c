using System.Buffers;
using System.Text;
using Etcd.Protocol.Wire;
using Etcd.Server.Admission;
using Etcd.Server.Auth;
using Etcd.Server.Primitives;

namespace Etcd.Server.Commands;

/// <summary>The commands in the replicated log, with their field numbers in etcdserverpb.InternalRaftRequest.</summary>
internal enum RaftCommandKind
{
    /// <summary>etcdserverpb.PutRequest.</summary>
    Put = CommandFields.Put,

    /// <summary>etcdserverpb.DeleteRangeRequest.</summary>
    DeleteRange = CommandFields.DeleteRange,

    /// <summary>etcdserverpb.TxnRequest.</summary>
    Txn = CommandFields.Txn,

    /// <summary>etcdserverpb.CompactionRequest.</summary>
    Compaction = CommandFields.Compaction,

    /// <summary>etcdserverpb.LeaseGrantRequest; its ID is never 0 in the log.</summary>
    LeaseGrant = CommandFields.LeaseGrant,

    /// <summary>etcdserverpb.LeaseRevokeRequest.</summary>
    LeaseRevoke = CommandFields.LeaseRevoke,

    /// <summary>etcdserverpb.AlarmRequest.</summary>
    Alarm = CommandFields.Alarm,

    /// <summary>etcdserverpb.LeaseCheckpointRequest.</summary>
    LeaseCheckpoint = CommandFields.LeaseCheckpoint,

    /// <summary>etcdserverpb.AuthEnableRequest.</summary>
    AuthEnable = CommandFields.AuthEnable,

    /// <summary>etcdserverpb.AuthDisableRequest.</summary>
    AuthDisable = CommandFields.AuthDisable,

    /// <summary>etcdserverpb.InternalAuthenticateRequest; its password is always empty.</summary>
    Authenticate = CommandFields.Authenticate,

    /// <summary>etcdserverpb.AuthStatusRequest.</summary>
    AuthStatus = CommandFields.AuthStatus,

    /// <summary>etcdserverpb.AuthUserAddRequest, with a hash instead of the password.</summary>
    AuthUserAdd = CommandFields.AuthUserAdd,

    /// <summary>etcdserverpb.AuthUserDeleteRequest.</summary>
    AuthUserDelete = CommandFields.AuthUserDelete,

    /// <summary>etcdserverpb.AuthUserGetRequest.</summary>
    AuthUserGet = CommandFields.AuthUserGet,

    /// <summary>etcdserverpb.AuthUserChangePasswordRequest, with a hash instead of the password.</summary>
    AuthUserChangePassword = CommandFields.AuthUserChangePassword,

    /// <summary>etcdserverpb.AuthUserGrantRoleRequest.</summary>
    AuthUserGrantRole = CommandFields.AuthUserGrantRole,

    /// <summary>etcdserverpb.AuthUserRevokeRoleRequest.</summary>
    AuthUserRevokeRole = CommandFields.AuthUserRevokeRole,

    /// <summary>etcdserverpb.AuthUserListRequest.</summary>
    AuthUserList = CommandFields.AuthUserList,

    /// <summary>etcdserverpb.AuthRoleListRequest.</summary>
    AuthRoleList = CommandFields.AuthRoleList,

    /// <summary>etcdserverpb.AuthRoleAddRequest.</summary>
    AuthRoleAdd = CommandFields.AuthRoleAdd,

    /// <summary>etcdserverpb.AuthRoleDeleteRequest.</summary>
    AuthRoleDelete = CommandFields.AuthRoleDelete,

    /// <summary>etcdserverpb.AuthRoleGetRequest.</summary>
    AuthRoleGet = CommandFields.AuthRoleGet,

    /// <summary>etcdserverpb.AuthRoleGrantPermissionRequest.</summary>
    AuthRoleGrantPermission = CommandFields.AuthRoleGrantPermission,

    /// <summary>etcdserverpb.AuthRoleRevokePermissionRequest.</summary>
    AuthRoleRevokePermission = CommandFields.AuthRoleRevokePermission,

    /// <summary>membershippb.ClusterVersionSetRequest.</summary>
    ClusterVersionSet = CommandFields.ClusterVersionSet,

    /// <summary>membershippb.ClusterMemberAttrSetRequest.</summary>
    ClusterMemberAttrSet = CommandFields.ClusterMemberAttrSet,

    /// <summary>membershippb.DowngradeInfoSetRequest.</summary>
    DowngradeInfoSet = CommandFields.DowngradeInfoSet,

    /// <summary>Replaces all keys and leases; see <see cref="RestoreCommands"/>.</summary>
    SwitchState = CommandFields.SwitchState,

    /// <summary>Discards a prepared state.</summary>
    WithdrawState = CommandFields.WithdrawState,

    /// <summary>Begins the preparation of a state.</summary>
    PrepareState = CommandFields.PrepareState,

    /// <summary>Replaces the keys that have no lease.</summary>
    SwitchKeepingLeases = CommandFields.SwitchKeepingLeases,
}

/// <summary>
/// A client's request on its way into the log. The request's bytes are copied once, into the buffer that becomes the log entry: <c>[tag and
/// length of the kind's field][request bytes][tag 100, length, RequestHeader{ID, username, auth_revision, time}]</c>. Room for the header is
/// reserved after the request, and filled when the request gets its id. One thread creates the command, then passes it on. The bytes never
/// change after <see cref="Seal"/>. The time and <see cref="Retryable"/> are this server's own fields, which etcd skips.
/// </summary>
internal sealed class RaftCommand
{
    /// <summary>The header's field for the time of the request, in seconds of Unix time.</summary>
    public const int TimeField = 1000;

    private const int HeaderField = 100;
    private const int IdField = 1;
    private const int UserField = 2;
    private const int AuthRevisionField = 3;

    // Tag and length of the header, its id field, and its time field.
    private const int HeaderBytesMax = 2 + 3 + 1 + 10 + 2 + 5;

    private byte[] _buffer;
    private readonly int _payloadStart;
    private readonly int _payloadLength;
    private int _length;
    private AuthInfo _who = AuthInfo.Anonymous;

    private RaftCommand(RaftCommandKind kind, int payloadLength, int userRoom)
    {
        Kind = kind;
        Span<byte> prefix = stackalloc byte[16];
        int tagLength = ProtoWriter.WriteVarint(prefix, ((ulong)kind << 3) | 2);
        int prefixLength = tagLength + ProtoWriter.WriteVarint(prefix[tagLength..], (ulong)payloadLength);
        _buffer = LargeArrayAllocator.Bytes(prefixLength + payloadLength + HeaderBytesMax + userRoom);
        prefix[..prefixLength].CopyTo(_buffer);
        _payloadStart = prefixLength;
        _payloadLength = payloadLength;
    }

    /// <summary>The kind of command.</summary>
    public RaftCommandKind Kind { get; }

    /// <summary>The encoded request.</summary>
    public ReadOnlyMemory<byte> Payload => new(_buffer, _payloadStart, _payloadLength);

    /// <summary>The request's id; zero until sealed.</summary>
    public ulong Id { get; private set; }

    /// <summary>Set, before <see cref="Seal"/>, if the client may retry the request.</summary>
    public RetryableWrite? Retryable { get; set; }

    /// <summary>Cancelled when the client gives up. The command is then not proposed a second time.</summary>
    public CancellationToken Cancellation { get; set; }

    /// <summary>Reserves memory for the keys in the response; null if the response has no significant keys.</summary>
    public Reservation? Memory { get; set; }

    /// <summary>The reservation of the client call that proposes the command; null if the member proposes it by itself.</summary>
    public Reservation? Call { get; set; }

    /// <summary>
    /// Whether the command undoes an earlier write of a call that has failed. No client would retry it, so even a member that lags
    /// in applying accepts it. The earlier writes bound the number of such commands.
    /// </summary>
    public bool IsCleanup { get; set; }

    /// <summary>The size of the stored values that the command writes again (ignore_value).</summary>
    public long CopiedBytes { get; set; }

    /// <summary>The memory that the command may add to the index, which can be twenty times its length.</summary>
    public long StateBytes { get; set; }

    /// <summary>The name of the command's user; empty if there is none.</summary>
    public string User => _who.Username;

    /// <summary>The log entry's data; available once sealed.</summary>
    public ReadOnlyMemory<byte> Data
    {
        get
        {
            Invariant.Check(_length > 0, "a command is sealed before its bytes are used");
            return new(_buffer, 0, _length);
        }
    }

    /// <summary>Copies an encoded request, which must be valid protobuf.</summary>
    /// <param name="kind">The kind of command.</param>
    /// <param name="payload">The encoded request.</param>
    /// <param name="userRoom">Bytes to reserve for <see cref="Identify"/>. If they are too few, it makes another copy.</param>
    public static RaftCommand Create(RaftCommandKind kind, in ReadOnlySequence<byte> payload, int userRoom = 0)
    {
        var command = new RaftCommand(kind, checked((int)payload.Length), userRoom);
        payload.CopyTo(command._buffer.AsSpan(command._payloadStart));
        return command;
    }

    /// <inheritdoc cref="Create(RaftCommandKind, in ReadOnlySequence{byte}, int)"/>
    public static RaftCommand Create(RaftCommandKind kind, ReadOnlySpan<byte> payload, int userRoom = 0)
    {
        var command = new RaftCommand(kind, payload.Length, userRoom);
        payload.CopyTo(command._buffer.AsSpan(command._payloadStart));
        return command;
    }

    /// <summary>Sets the user on whose behalf the command is proposed. Call it before <see cref="Seal"/>; without it there is no user.</summary>
    /// <param name="who">The user, and the auth revision at which the user was authenticated.</param>
    public void Identify(AuthInfo who)
    {
        Invariant.Check(_length == 0, "whose command it is is said before it is proposed");
        _who = who;
    }

    /// <summary>Writes the request's id, its user, if any, and its time. The proposer calls this once.</summary>
    /// <param name="id">Unique in the cluster, because it matches entries to waiting requests.</param>
    /// <param name="second">This member's clock, in seconds of Unix time; 0 for none.</param>
    public void Seal(ulong id, long second = 0)
    {
        Invariant.Check(_length == 0, "a command is proposed once");
        Id = id;
        int nameLength = Encoding.UTF8.GetByteCount(_who.Username);
        int headerLength = ProtoWriter.VarintFieldSize(IdField, id)
            + (nameLength == 0 ? 0 : ProtoWriter.BytesFieldSize(UserField, nameLength))
            + (_who.Revision == 0 ? 0 : ProtoWriter.VarintFieldSize(AuthRevisionField, _who.Revision))
            + (second <= 0 ? 0 : ProtoWriter.VarintFieldSize(TimeField, (ulong)second))
            + (Retryable is null ? 0 : RetryableWrite.FieldBytes);
        int at = _payloadStart + _payloadLength;
        int length = at + ProtoWriter.BytesFieldSize(HeaderField, headerLength);
        if (length > _buffer.Length)
            Array.Resize(ref _buffer, length);

        at += ProtoWriter.WriteLengthPrefix(_buffer.AsSpan(at), HeaderField, headerLength);
        at += ProtoWriter.WriteVarintField(_buffer.AsSpan(at), IdField, id);
        if (nameLength > 0)
        {
            at += ProtoWriter.WriteLengthPrefix(_buffer.AsSpan(at), UserField, nameLength);
            at += Encoding.UTF8.GetBytes(_who.Username, _buffer.AsSpan(at));
        }

        if (_who.Revision != 0)
            at += ProtoWriter.WriteVarintField(_buffer.AsSpan(at), AuthRevisionField, _who.Revision);

        if (second > 0)
            at += ProtoWriter.WriteVarintField(_buffer.AsSpan(at), TimeField, (ulong)second);

        if (Retryable is { } write)
        {
            at += ProtoWriter.WriteLengthPrefix(_buffer.AsSpan(at), RetryableWrite.HeaderField, RetryableWrite.EncodedBytes);
            at += write.Write(_buffer.AsSpan(at));
        }

        _length = at;
    }
}
