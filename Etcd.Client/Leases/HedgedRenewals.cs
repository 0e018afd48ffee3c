using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Threading;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// Sends late lease renewals to all endpoints in parallel. A missing response does not show whether a member is hung or waits
/// for a hung leader, and a short TTL leaves no time to try the members one by one. Unless a member is hung, each endpoint gets
/// one such call at a time, which bounds the extra load on a cluster that is merely slow. Guarded by the hub's lock.
/// </summary>
/// <param name="connection">The endpoints.</param>
/// <param name="take">Gets each lease, its response and the time of its request, on the thread pool.</param>
internal sealed class HedgedRenewals(EtcdConnection connection, Action<KeptLease, LeaseKeepAliveResponse, DualTimestamp> take)
{
    private static readonly TimeSpan TimeoutMax = TimeSpan.FromMinutes(1);

    private readonly List<(Endpoint Endpoint, Task Call)> _running = [];

    /// <summary>Completes when the running calls have ended. Never faults.</summary>
    public Task Completion => Task.WhenAll(_running.Select(running => running.Call));

    /// <summary>Starts the calls. Does nothing if there is only one endpoint.</summary>
    public void Send(KeptLease[] leases, DualTimestamp now, TimeSpan timeout)
    {
        if (connection.Pool.Count == 1)
            return;
        _running.RemoveAll(running => running.Call.IsCompleted);
        // etcd keeps waiting for the hung leader to which it has forwarded a renewal. Only a new call reaches the next leader.
        bool mayOverlap = connection.Pool.All.Any(endpoint => endpoint.IsHung);
        foreach (Endpoint endpoint in connection.Pool.All)
        {
            if (!endpoint.IsHung && (mayOverlap || !_running.Exists(running => running.Endpoint == endpoint)) && endpoint.TryEnter())
                _running.Add((endpoint, Background.Run(() => RenewAsync(endpoint, leases, now, timeout < TimeoutMax ? timeout : TimeoutMax))));
        }
    }

    private static async Task WriteAsync(IClientStreamWriter<LeaseKeepAliveRequest> stream, KeptLease[] leases, CancellationToken ending)
    {
        foreach (KeptLease lease in leases)
        {
            if (!await stream.TryWriteAsync(new LeaseKeepAliveRequest { ID = lease.Id.Value }, ending).ConfigureAwait(false))
                return;
        }

        await stream.TryCompleteAsync().ConfigureAwait(false);
    }

    private async Task RenewAsync(Endpoint endpoint, KeptLease[] leases, DualTimestamp sentAt, TimeSpan timeout)
    {
        using var limit = new CancellationTokenSource(timeout, connection.Time);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, connection.Ending);
        CallHeaders? headers = null;
        Task writing = Task.CompletedTask;
        try
        {
            (headers, CallOptions options) =
                await connection.CallExecutor.StreamOptionsAsync(requireLeader: true, ending.Token).ConfigureAwait(false);
            using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call =
                endpoint.Renewals.AsyncDuplexStreamingCall(RpcMethods.LeaseKeepAlive, null, options);
            writing = WriteAsync(call.RequestStream, leases, ending.Token);
            // Responses arrive in the order of the requests.
            for (int i = 0; await call.ResponseStream.MoveNext(ending.Token).ConfigureAwait(false) && i < leases.Length; i++)
            {
                connection.CallExecutor.NoteSuccess(endpoint, hasLeader: true);
                take(leases[i], call.ResponseStream.Current, sentAt);
            }
        }
        catch (Exception e)
        {
            // The hub tries again for as long as a lease is late. A failed sign-in says nothing about this endpoint.
            if (headers is not null && limit.IsCancellationRequested)
                endpoint.Failed(isStalled: true);
            else if (headers is not null && CallExecutor.Translate(e, endpoint, changes: false, ending.Token) is EtcdException failure)
                connection.CallExecutor.NoteFailure(failure, endpoint, headers);
        }
        finally
        {
            await ending.CancelAsync().ConfigureAwait(false);
            await writing.ConfigureAwait(false);
            endpoint.Leave();
        }
    }
}
