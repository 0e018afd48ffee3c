using System.Buffers;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server;
using Etcd.Server.Api;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Api.Kv;
using Etcd.Server.Api.Watch;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Watch;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Simulation.Members;

/// <summary>
/// One member's API below gRPC. Requests for keys run in the product's own service. The others do what their services do: these check the same
/// things in the same order, but do not tell which command they have proposed.
/// </summary>
internal sealed class MemberApi
{
    private readonly ApiContext _api;
    private readonly KvService _keys;
    private readonly RetryableWrites _retryable;

    public MemberApi(EtcdMember member)
    {
        Member = member;
        _api = member.Api;
        _keys = new KvService(_api);
        _retryable = new RetryableWrites(_api, _keys);
    }

    public EtcdMember Member { get; }

    /// <summary>The position that oncepb.KV returns.</summary>
    public (ulong Index, long Revision) Position => _retryable.Here;

    /// <summary>Sends a command on behalf of the caller.</summary>
    public Task<ApplyOutcome> SendAsync(RaftCommand command, ServerCallContext call) => command.Kind switch
    {
        _ when command.Retryable is not null => _retryable.WriteAsync(command, call),
        RaftCommandKind.Put => _keys.Put(command, call),
        RaftCommandKind.DeleteRange => _keys.DeleteRange(command, call),
        RaftCommandKind.Txn => _keys.Txn(command, call),
        RaftCommandKind.Compaction => _keys.Compact(command, call),
        RaftCommandKind.LeaseGrant or RaftCommandKind.LeaseRevoke => SendForLeaseAsync(command, call),
        RaftCommandKind.Alarm => SendAsAdminAsync(command, call),
        // The service compares the password on another thread first, which a simulated run cannot do.
        RaftCommandKind.Authenticate => _api.Proposals.ProposeAsync(command),
        _ => _api.ProposeAsync(command, call),
    };

    public Task<RangeExchange> RangeAsync(RangeRequest request, ServerCallContext call) =>
        _keys.Range(RangeExchange.Read(new Payload(request.ToByteArray())), call);

    public Task<long> RenewAsync(LeaseId lease) => _api.LeaseTime.RenewAsync(lease, null, CancellationToken.None);

    /// <summary>Why the caller may not create a watch; null if it may.</summary>
    public ValueTask<EtcdError?> RefuseWatchAsync(WatchCreateRequest create, ServerCallContext call) =>
        _api.Auth.IsEnabled ? WatchPermission.RefuseAsync(_api.Auth, new WatchRequest { CreateRequest = create }, call, CancellationToken.None) : default;

    public WatchStream OpenStream(IWatchOutput output) => _api.Local.Watches.OpenStream(output);

    private async Task<ApplyOutcome> SendForLeaseAsync(RaftCommand command, ServerCallContext call)
    {
        if (command.Kind == RaftCommandKind.LeaseGrant && !_api.Alarms.HasRoomForLease)
            await _api.Alarms.RefuseAsync();

        await _api.Auth.RequireUserAsync(call);
        return await _api.ProposeAsync(command, call);
    }

    private async Task<ApplyOutcome> SendAsAdminAsync(RaftCommand command, ServerCallContext call)
    {
        await _api.Auth.RequireAdminAsync(call);
        return await _api.ProposeAsync(command, call);
    }

    /// <summary>A request's bytes, as gRPC hands them over.</summary>
    private sealed class Payload(byte[] bytes) : DeserializationContext
    {
        public override int PayloadLength => bytes.Length;

        public override byte[] PayloadAsNewBuffer() => bytes;

        public override ReadOnlySequence<byte> PayloadAsReadOnlySequence() => new(bytes);
    }
}
