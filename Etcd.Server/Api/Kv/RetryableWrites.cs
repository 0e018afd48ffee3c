using Etcd.Protocol.Errors;
using Etcd.Protocol.Oncepb;
using Etcd.Protocol.Wire;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Calls;
using Etcd.Server.Auth;
using Etcd.Server.Commands;
using Grpc.Core;

namespace Etcd.Server.Api.Kv;

/// <summary>oncepb.KV: the writes of <see cref="KvService"/>, made safe to retry. Not part of etcd's protocol.</summary>
internal sealed class RetryableWrites(ApiContext api, KvService kv)
{
    // Fair sharing is applied here, because a retry that is refused a slot must still get its result.
    private readonly UnaryServerMethod<RaftCommand, ApplyOutcome> _write = api.Admission.WithFairShare<RaftCommand, ApplyOutcome>(
        FairSharePolicy.OfCommand,
        (command, call) => command.Kind switch
        {
            RaftCommandKind.Put => kv.Put(command, call),
            RaftCommandKind.DeleteRange => kv.DeleteRange(command, call),
            _ => kv.Txn(command, call),
        });

    /// <summary>This member's applied index and revision. The index is read first, so the revision is never older than it.</summary>
    public (ulong Index, long Revision) CurrentPosition => (api.Status.Applied.Value, api.Status.Revision);

    public PositionResponse Position()
    {
        // This member's position would be outdated, and would make the client's writes stale on healthy members.
        if (api.Status.Outage is { } outage)
            throw outage.Refusal.ToException();

        (ulong index, long revision) = CurrentPosition;
        return new PositionResponse
        {
            Position = new LogPosition { Index = index, Revision = revision },
            Unsupported = !api.Proposals.TakesRetryableWrites,
        };
    }

    /// <summary>Runs one attempt of a put, delete or transaction.</summary>
    public async Task<ApplyOutcome> WriteAsync(RaftCommand command, ServerCallContext call)
    {
        _ = command.Retryable ?? throw new RpcException(new Status(
            StatusCode.InvalidArgument, "etcdserver: a retryable write needs a 16-byte id, a position and the request of its method"));
        ApplyOutcome? outcome;
        try
        {
            outcome = await _write(command, call);
        }
        catch (ProtoFormatException malformed)
        {
            throw MalformedRequest.Error(malformed);
        }
        catch (RpcException) when (api.Proposals.FindPreviousOutcome(command, "") is not null)
        {
            // A retry must get its result even if a new write would be refused, for example because the first attempt filled the quota.
            AuthInfo who = await api.Auth.IdentifyOrAnonymousAsync(call);
            outcome = api.Proposals.FindPreviousOutcome(command, who.Username);
            if (outcome is null)
                throw;
        }

        if (outcome.Error is { } error)
            throw Failure(outcome, error);

        // No estimate covers the remembered response of an earlier attempt. The write has run, so wait for memory instead of refusing.
        if (outcome.Body.Length > Reservation.SmallBytes / 2)
            await call.Memory().HoldAsync(MemoryUse.Response, (long)call.Memory().ResponseCopies * outcome.Body.Length, call.CancellationToken);

        return outcome;
    }

    private static RpcException Failure(ApplyOutcome outcome, EtcdError error)
    {
        if (outcome == ApplyOutcome.Stale)
            return Refusal(WriteTrailer.Stale, "the position of the write is older than the writes that are remembered");

        if (outcome == ApplyOutcome.Unsupported)
            return Refusal(WriteTrailer.Unsupported, "the leader does not support retryable writes");

        if (outcome == ApplyOutcome.Reused)
            return new RpcException(new Status(StatusCode.InvalidArgument, "etcdserver: the id of the write was used for another request"));
        if (!outcome.IsFromLog)
            return error.ToException();

        return error == EtcdErrors.Timeout
            ? Refusal(WriteTrailer.Lost, "the write entered the log, but this member does not have its response")
            : new RpcException(error.ToStatus(), new Metadata { { WriteTrailer.Key, WriteTrailer.Final } });
    }

    private static RpcException Refusal(string verdict, string text) =>
        new(new Status(StatusCode.FailedPrecondition, $"etcdserver: {text}"), new Metadata { { WriteTrailer.Key, verdict } });
}
