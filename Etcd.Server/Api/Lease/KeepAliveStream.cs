using System.Numerics;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Calls;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Permissions;
using Etcd.Server.Primitives;
using Grpc.Core;

namespace Etcd.Server.Api.Lease;

/// <summary>
/// One LeaseKeepAlive call. It takes all renewals that have arrived as one batch, so that they share a round trip to the quorum.
/// Renewals that arrive meanwhile wait in the call's flow control window: a confirmation that began before them does not count for
/// them. Responses are in the order of the requests.
/// </summary>
internal sealed class KeepAliveStream(
    ApiContext api,
    IAsyncStreamReader<LeaseKeepAliveRequest> requests,
    IServerStreamWriter<LeaseKeepAliveResponse> responses,
    ServerCallContext call)
{
    // The id and the result, with their copies on the way to the leader.
    private const int RenewalBytes = 64;

    // A larger batch takes too long for a trampoline.
    private const int ShortBatchMax = 8;
    private const int ResponsesPerFlush = 1024;

    private static readonly WriteOptions WithoutFlush = new(WriteFlags.BufferHint);

    private readonly Reservation _memory = call.Memory();

    /// <summary>Serves the call until the client ends it or disconnects, or the member stops.</summary>
    public async Task RunAsync()
    {
        CancellationToken leaderLost = call.LeaderLost(api.Status);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(call.CancellationToken, api.Stopping, leaderLost);
        Task<bool> next = requests.MoveNext(ended.Token);
        try
        {
            List<LeaseId> batch = [];
            while (batch.Count > 0 || await next)
            {
                while (next is { IsCompletedSuccessfully: true, Result: true } && TryReserve(batch.Count + 1))
                {
                    if (batch.Count == ShortBatchMax)
                        await Trampoline.LeaveAsync();

                    batch.Add(new LeaseId(requests.Current.ID));
                    next = requests.MoveNext(ended.Token);
                }

                batch = batch[await RenewAsync([.. batch], ended.Token)..];
                if (batch.Count == 0)
                    _memory.Release(MemoryUse.Work);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or EtcdErrorException && ended.IsCancellationRequested)
        {
            throw api.EndReason(EtcdErrors.Canceled, leaderLost).ToException();
        }
        catch (Exception e) when (CountStreamFailure(e))
        {
            throw;
        }
        finally
        {
            // Once the call has ended, Kestrel gives the request's buffers to other calls.
            if (!next.IsCompleted)
                ended.CancelInline();

            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    /// <summary>A batch is smaller if memory is short. The call's slot covers a few renewals.</summary>
    private bool TryReserve(int renewals) => renewals <= Limits.LeaseRenewalsPerBatchMax
        && _memory.TryHold(MemoryUse.Work, BitOperations.RoundUpToPowerOf2((uint)renewals) * RenewalBytes);

    /// <returns>How many of the first leases it has responded to; at least one.</returns>
    private async Task<int> RenewAsync(LeaseId[] leases, CancellationToken ended)
    {
        // Build the header first: a client that sees revision N here knows that the lease was alive at N.
        var response = new LeaseKeepAliveResponse { Header = ResponseHeader.Message(api.Status, api.Status.Revision) };
        Action? recheck = null;
        if (api.Auth.IsEnabled)
            (leases, recheck) = await AuthorizeAsync(leases);

        long[] ttls = await api.LeaseRenewals.RenewAsync(leases, recheck, ended);

        // A read is pending, but it takes only one request. While a write waits, the others pile up.
        _memory.IsReading = false;
        for (int i = 0; i < ttls.Length; i++)
        {
            (response.ID, response.TTL) = (leases[i].Value, Math.Max(ttls[i], 0));
            responses.WriteOptions = i + 1 == ttls.Length || (i + 1) % ResponsesPerFlush == 0 ? null : WithoutFlush;
            await responses.SendAsync(response, ended);
        }

        return ttls.Length;
    }

    /// <summary>Cuts a batch before the first lease that the user may not renew. If that is the first one, the call ends.</summary>
    private async Task<(LeaseId[] Allowed, Action Recheck)> AuthorizeAsync(LeaseId[] leases)
    {
        // A lease may have any number of keys.
        await Trampoline.LeaveAsync();
        AuthInfo? user = await api.Auth.IdentifyAsync(call);
        Require(user, leases.AsSpan(0, 1));
        LeaseId[] allowed = [leases[0], .. leases.Skip(1).TakeWhile(lease => Refusal(user, lease) is null)];
        // The user was identified before the entries that the recheck follows, which is no reason to refuse.
        AuthInfo? sameUser = user is { } who ? who with { Revision = ulong.MaxValue } : null;
        return (allowed, () => Require(sameUser, allowed));
    }

    private void Require(AuthInfo? user, ReadOnlySpan<LeaseId> leases)
    {
        foreach (LeaseId lease in leases)
        {
            if (Refusal(user, lease) is { } refusal)
                throw refusal.ToException();
        }
    }

    private EtcdError? Refusal(AuthInfo? user, LeaseId lease)
    {
        AuthSnapshot rights = api.Auth.Current;
        if (!rights.IsEnabled)
            return null;

        return user is { } who ? new RequestPermissions(rights, who, api.Leases).LeaseKeys(lease, KeyAccess.Write) : EtcdErrors.UserEmpty;
    }

    /// <summary>Counts a stream that failed while its client was connected. An exception filter that never matches.</summary>
    private bool CountStreamFailure(Exception e)
    {
        if (!call.HasClientLeft(e) && e is not EtcdErrorException)
            api.Metrics.Grpc.CountStreamFailure(e is RpcException ? "receive" : "send", "lease-keepalive");

        return false;
    }
}
