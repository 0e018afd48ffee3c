using System.Buffers.Binary;
using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;

namespace Etcd.Server.Peers.Http;

/// <summary>
/// Forwards the lease renewals of all streams in shared requests: big-endian 64-bit lease ids, with their TTLs or a
/// <see cref="RenewalResult"/> as the response. A batch collects renewals until the previous batch to that member is answered, but only
/// briefly. If the batch has no result for a caller's first lease, or the leader runs etcd, that caller uses etcd's route for single
/// leases. Thread-safe.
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
    private static readonly TimeSpan StragglerTimeout = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private (string Url, long At) _unsupported = ("", 0);
    private Batch? _open;
    private Batch? _newest;
    private int _callers;
    private int _singles;

    /// <summary>The receiving side. Renewals that take much longer than the others get no result.</summary>
    public static async Task<byte[]> AnswerAsync(byte[] request, IPeerServices services, CancellationToken cancellation)
    {
        LeaseId[] ids = Array.ConvertAll(Decode(request), static id => new LeaseId(id));
        long[] ttls = new long[ids.Length];
        if (ids.Length == 0)
            return [];

        Task renewing = services.RenewAsync(ids, ttls, cancellation).MayFailLate();
        do
        {
            await renewing.WaitAtMostAsync(StragglerTimeout, TimeProvider.System, cancellation);
            cancellation.ThrowIfCancellationRequested();
        }
        while (!renewing.IsCompleted && !ttls.ContainsAnyExcept(RenewalResult.Unknown));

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
            if (!isAlone && Join(url, leases, cancellation) is ({ } sent, int at) && await sent.WaitAsync(cancellation) is { } ttls
                && ttls[at] != RenewalResult.Unknown)
            {
                return RenewalResult.KnownPrefix(ttls.AsSpan(at, leases.Length));
            }

            return await RenewSinglyAsync(url, leases, cancellation);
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

    private async Task<long[]> RenewSinglyAsync(string url, LeaseId[] leases, CancellationToken cancellation)
    {
        int count = Math.Clamp(Limits.PeerSingleRenewalsMax - Volatile.Read(ref _singles), 1, leases.Length);
        Interlocked.Add(ref _singles, count);
        try
        {
            return await Task.WhenAll(leases.Take(count).Select(RenewOneAsync));
        }
        finally
        {
            Interlocked.Add(ref _singles, -count);
        }

        async Task<long> RenewOneAsync(LeaseId lease)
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
