using System.Buffers;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server;
using Etcd.Server.Admission;
using Etcd.Server.Api;
using Etcd.Server.Api.Kv;
using Etcd.Server.Api.Lease;
using Etcd.Server.Api.Proposals;
using Etcd.Server.Api.Watch;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Watch;
using Etcd.TestKit.Members;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Simulation.Members;

/// <summary>
/// One member's API below gRPC. Requests for keys and keep-alive streams run in the product's own code. The others do what their services do: these
/// check the same things in the same order, but do not tell which command they have proposed.
/// </summary>
internal sealed class MemberApi
{
    private readonly ApiContext _api;
    private readonly KvService _keys;
    private readonly RetryableWrites _retryable;
    private readonly SlotPool _slotPool = new("simulated", int.MaxValue) { BytesEach = 16 };
    private readonly List<(Task Response, Reservation Memory)> _open = [];

    public MemberApi(ServerMember member)
    {
        Member = member;
        _api = member.Api;
        _keys = new KvService(_api);
        _retryable = new RetryableWrites(_api, _keys);

        // The first few calls of a method are admitted whatever the budget is.
        for (int i = 0; i < 8; i++)
            _api.Admission.Open(_slotPool);
    }

    public ServerMember Member { get; }

    /// <summary>The position that oncepb.KV returns.</summary>
    public (ulong Index, long Revision) Position => _retryable.CurrentPosition;

    /// <summary>Sends a command on behalf of the caller.</summary>
    public Task<ApplyOutcome> SendAsync(RaftCommand command, ServerCallContext call) => Admit(call, () => command.Kind switch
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
    });

    public Task<RangeExchange> RangeAsync(RangeRequest request, ServerCallContext call) =>
        Admit(call, () => _keys.Range(RangeExchange.Read(new Payload(request.ToByteArray())), call));

    /// <summary>Releases the reservations of the calls that have ended.</summary>
    public void Release() => _open.RemoveAll(static call =>
    {
        if (call.Response.IsCompleted)
            call.Memory.Dispose();

        return call.Response.IsCompleted;
    });

    public Task<long> RenewAsync(LeaseId lease) => _api.LeaseRenewals.RenewAsync(lease, CancellationToken.None);

    public Task KeepAliveAsync(
        IAsyncStreamReader<LeaseKeepAliveRequest> requests, IServerStreamWriter<LeaseKeepAliveResponse> responses, ServerCallContext call) =>
        Admit(call, async () =>
        {
            await new KeepAliveStream(_api, requests, responses, call).RunAsync();
            return true;
        });

    /// <summary>Why the caller may not create a watch; null if it may.</summary>
    public ValueTask<EtcdError?> RefuseWatchAsync(WatchCreateRequest create, ServerCallContext call) =>
        _api.Auth.IsEnabled ? new WatchPermission(_api, call).RefuseAsync(new WatchRequest { CreateRequest = create }, CancellationToken.None) : default;

    public WatchStream OpenStream(IWatchOutput output) => _api.Watches.OpenStream(output);

    /// <summary>Gives a call its reservation, as the HTTP server does. The task is the service's own, so the run gains no event.</summary>
    private Task<T> Admit<T>(ServerCallContext call, Func<Task<T>> serve)
    {
        if (_api.Admission.Open(_slotPool) is not { } memory)
            return Task.FromException<T>(EtcdErrors.TooManyRequests.ToException());

        call.GetHttpContext().Features.Set(memory);
        Task<T> response = serve();
        _open.Add((response, memory));
        return response;
    }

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
