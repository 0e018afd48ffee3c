using System.Collections.Concurrent;
using System.Diagnostics;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Bench.Faults.Clients;

/// <summary>
/// Holds a lease with one key, and renews it every TTL/3 on its own stream. Like etcd's Go client, it reopens a failed stream after 500 ms,
/// and does not time out a silent one.
/// </summary>
/// <param name="ttl">The TTL in seconds.</param>
/// <param name="endpoints">The members to renew through. Each new stream goes to the next one.</param>
/// <param name="history">Receives the outcome of each renewal.</param>
internal sealed class LeaseHolder(int ttl, IReadOnlyList<MemberClient> endpoints, RequestHistory history)
{
    private static readonly TimeSpan ReopenDelay = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentQueue<long> _unanswered = new();
    private long _id;
    private volatile bool _lost;

    public int Ttl => ttl;

    /// <summary>Whether a renewal was answered with TTL 0, or <see cref="CheckAsync"/> found the key deleted.</summary>
    public bool IsLost => _lost;

    private string Key => $"lease/{_id}";

    public async Task GrantAsync(MemberClient client, CancellationToken cancellationToken) =>
        _id = (await client.Leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = ttl }, MemberClient.Options(cancellationToken))).ID;

    public Task AttachKeyAsync(MemberClient client, CancellationToken cancellationToken) =>
        client.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8(Key), Lease = _id }, cancellationToken);

    public async Task CheckAsync(MemberClient client, CancellationToken cancellationToken)
    {
        if ((await client.GetAsync(Key, cancellationToken)).Count == 0)
            _lost = true;
    }

    /// <summary>Renews until the lease is lost or <paramref name="stop"/> is signaled. Awaits responses until <paramref name="abort"/> is.</summary>
    public async Task RenewAsync(CancellationToken stop, CancellationToken abort)
    {
        for (int attempt = 0; !stop.IsCancellationRequested && !_lost; attempt++)
        {
            await RunStreamAsync(endpoints[attempt % endpoints.Count], stop, abort);
            while (_unanswered.TryDequeue(out long due))
                history.Add(due, Stopwatch.GetTimestamp(), succeeded: false);
            await Task.Delay(ReopenDelay, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task RunStreamAsync(MemberClient client, CancellationToken stop, CancellationToken abort)
    {
        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call = client.Leases.LeaseKeepAlive(cancellationToken: abort);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task sending = SendAsync(call.RequestStream, ended.Token);
        // An error shows as unanswered renewals.
        await ReceiveAsync(call.ResponseStream).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await ended.CancelAsync();
        await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task SendAsync(IClientStreamWriter<LeaseKeepAliveRequest> requests, CancellationToken stop)
    {
        await foreach (long due in OpenLoop.DueTimesAsync(3.0 / ttl, stop))
        {
            _unanswered.Enqueue(due);
            await requests.WriteAsync(new LeaseKeepAliveRequest { ID = _id }, CancellationToken.None);
        }

        await requests.CompleteAsync();
    }

    private async Task ReceiveAsync(IAsyncStreamReader<LeaseKeepAliveResponse> responses)
    {
        while (!_lost && await responses.MoveNext())
        {
            if (responses.Current.TTL <= 0)
                _lost = true;
            else if (_unanswered.TryDequeue(out long due))
                history.Add(due, Stopwatch.GetTimestamp(), succeeded: true);
        }
    }
}
