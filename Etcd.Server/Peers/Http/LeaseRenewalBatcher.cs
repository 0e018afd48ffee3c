using System.Buffers.Binary;
using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;

namespace Etcd.Server.Peers.Http;

/// <summary>
/// Forwards the lease renewals of all streams in shared requests: big-endian 64-bit lease ids, with their TTLs or a
/// <see cref="RenewalResult"/> as the response. A batch collects renewals until the previous batch to that member is answered, but only
/// briefly. Renewals that get no result there, or all of them if the leader runs etcd, take etcd's route for single leases.
/// Thread-safe.
/// </summary>
/// <param name="renewOne">Renews a lease by etcd's route; fails with LeaseNotFound.</param>
/// <param name="post">Posts a batch; fails with LeaseNotFound if the member lacks the route.</param>
/// <param name="clock">The clock.</param>
internal sealed class LeaseRenewalBatcher(
    Func<string, LeaseId, CancellationToken, Task<long>> renewOne, Func<string, byte[], CancellationToken, Task<byte[]>> post, TimeProvider clock)
{
    /// <summary>The longest wait for the previous batch, whose receiver may be distant or dead.</summary>
    public static readonly TimeSpan CollectTimeout = TimeSpan.FromMilliseconds(5);

    // A lease that waits for the log must not hold up the other streams for long. A healthy leader needs a round trip or two for it.
    private static readonly TimeSpan StragglerTimeout = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private (string Url, long At) _unsupported = ("", 0);
    private Batch? _open;
    private Batch? _newest;
    private int _callers;

    /// <summary>The receiving side. Renewals that take much longer than the others get no result.</summary>
    public static async Task<byte[]> AnswerAsync(byte[] request, IPeerServices services, CancellationToken cancellation)
    {
        LeaseId[] ids = Array.ConvertAll(Decode(request), static id => new LeaseId(id));
        long[] ttls = new long[ids.Length];
        if (ids.Length == 0)
            return [];

        Task renewing = services.RenewAsync(ids, ttls, cancellation).MayFailLate();
        for (bool hadResult = false; !hadResult && !renewing.IsCompleted; cancellation.ThrowIfCancellationRequested())
        {
            // The last wait begins after the first result, however long the quorum took for that.
            hadResult = ttls.ContainsAnyExcept(RenewalResult.Unknown);
            await renewing.WaitAtMostAsync(StragglerTimeout, TimeProvider.System, cancellation);
        }

        if (!ttls.ContainsAnyExcept(RenewalResult.Unknown))
            await renewing;

        return Encode(ttls);
    }

    /// <inheritdoc cref="IPeerCalls.RenewAsync"/>
    public async Task<long[]> RenewAsync(string url, LeaseId[] leases, CancellationToken cancellation)
    {
        bool isAlone = Interlocked.Increment(ref _callers) == 1 && leases.Length == 1;
        try
        {
            long[] ttls = !isAlone && Join(url, leases, cancellation) is ({ } sent, int at) && await sent.WaitAsync(cancellation) is { } shared
                ? shared[at..(at + leases.Length)]
                : new long[leases.Length];
            int share = Math.Max(1, Limits.PeerSingleRenewalsMax / Volatile.Read(ref _callers));
            await Task.WhenAll(Enumerable.Range(0, ttls.Length).Where(i => ttls[i] == RenewalResult.Unknown).Take(share)
                .Select(async i => ttls[i] = await RenewOneAsync(url, leases[i], cancellation)));
            return RenewalResult.KnownPrefix(ttls);
        }
        finally
        {
            Interlocked.Decrement(ref _callers);
        }
    }

    private static long[] Decode(byte[] bytes)
    {
        long[] numbers = new long[bytes.Length / sizeof(long)];
        for (int i = 0; i < numbers.Length; i++)
            numbers[i] = BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(i * sizeof(long)));

        return numbers;
    }

    private static byte[] Encode(long[] numbers)
    {
        byte[] bytes = new byte[numbers.Length * sizeof(long)];
        for (int i = 0; i < numbers.Length; i++)
            BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(i * sizeof(long)), numbers[i]);

        return bytes;
    }

    private async Task<long> RenewOneAsync(string url, LeaseId lease, CancellationToken cancellation)
    {
        try
        {
            return await renewOne(url, lease, cancellation);
        }
        catch (EtcdErrorException e) when (e.Error == EtcdErrors.LeaseNotFound)
        {
            return RenewalResult.Gone;
        }
    }

    private (Task<long[]?>? Sent, int At) Join(string url, LeaseId[] leases, CancellationToken cancellation)
    {
        lock (_gate)
        {
            if (_unsupported.Url == url && clock.GetElapsedTime(_unsupported.At) < RecheckInterval)
                return default;

            if (_open is null || _open.Url != url || _open.Ids.Count + leases.Length > Limits.LeaseRenewalsPerBatchMax)
            {
                Task previous = _newest is { } newest && newest.Url == url ? newest.Sent : Task.CompletedTask;
                // The request ends when its oldest renewal is given up.
                List<long> ids = [];
                _open = _newest = new Batch(url, ids, SendAsync(url, ids, previous, cancellation).MayFailLate());
            }

            _open.Ids.AddRange(leases.Select(static lease => lease.Value));
            return (_open.Sent, _open.Ids.Count - leases.Length);
        }
    }

    private async Task<long[]?> SendAsync(string url, List<long> ids, Task previous, CancellationToken cancellation)
    {
        await Task.Yield();
        await previous.WaitAtMostAsync(CollectTimeout, clock, cancellation);
        lock (_gate)
            _open = _open?.Ids == ids ? null : _open;

        try
        {
            long[] ttls = Decode(await post(url, Encode([.. ids]), cancellation));
            return ttls.Length == ids.Count ? ttls : null;
        }
        catch (EtcdErrorException e) when (e.Error == EtcdErrors.LeaseNotFound)
        {
            lock (_gate)
                _unsupported = (url, clock.GetTimestamp());

            return null;
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    private sealed record Batch(string Url, List<long> Ids, Task<long[]?> Sent);
}
