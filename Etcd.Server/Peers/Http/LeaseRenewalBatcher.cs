using System.Buffers.Binary;
using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;

namespace Etcd.Server.Peers.Http;

/// <summary>
/// Forwards lease renewals that arrive together in one request: big-endian 64-bit lease ids, with their TTLs as the response. A batch
/// collects renewals until the previous batch to that member is answered, but only briefly. A lease that the batch does not renew is
/// sent again by etcd's route for single leases, which reports errors. Thread-safe.
/// </summary>
/// <param name="renewOne">Renews a lease by etcd's route.</param>
/// <param name="post">Posts a batch; fails with LeaseNotFound if the member lacks the route.</param>
/// <param name="clock">The clock.</param>
internal sealed class LeaseRenewalBatcher(
    Func<string, LeaseId, CancellationToken, Task<long>> renewOne, Func<string, byte[], CancellationToken, Task<byte[]>> post, TimeProvider clock)
{
    /// <summary>The longest wait for the previous batch, whose receiver may be distant or dead.</summary>
    public static readonly TimeSpan CollectTimeout = TimeSpan.FromMilliseconds(5);

    private const int LeasesMax = 1024;

    // A lease that waits for its revocation or for the log must not hold up the others.
    private static readonly TimeSpan StragglerTimeout = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private (string Url, long At) _unsupported = ("", 0);
    private Batch? _open;
    private Batch? _newest;
    private int _underWay;

    /// <summary>The receiving side: renews each lease as if it had come alone. A TTL of zero means "ask again".</summary>
    public static async Task<byte[]> AnswerAsync(byte[] ids, IPeerServices services, CancellationToken cancellation)
    {
        var renewals = new Task<long>[ids.Length / sizeof(long)];
        if (renewals.Length == 0)
            return [];

        for (int i = 0; i < renewals.Length; i++)
            renewals[i] = services.RenewAsync(new LeaseId(Read(ids, i)), cancellation).AsTask();

        await Task.WhenAny(renewals);
        await Task.WhenAll(renewals).MayFailLate().WaitAtMostAsync(StragglerTimeout, TimeProvider.System, cancellation);
        return Encode([.. renewals.Select(static renewal => renewal.IsCompletedSuccessfully ? renewal.Result : 0)]);
    }

    public async Task<long> RenewAsync(string url, LeaseId lease, CancellationToken cancellation)
    {
        bool isAlone = Interlocked.Increment(ref _underWay) == 1;
        try
        {
            if (!isAlone && Join(url, lease, cancellation) is ({ } sent, int at)
                && await sent.WaitAsync(cancellation) is { } ttls && Read(ttls, at) is > 0 and var ttl)
            {
                return ttl;
            }

            return await renewOne(url, lease, cancellation);
        }
        finally
        {
            Interlocked.Decrement(ref _underWay);
        }
    }

    private static long Read(byte[] numbers, int at) => BinaryPrimitives.ReadInt64BigEndian(numbers.AsSpan(at * sizeof(long)));

    private static byte[] Encode(List<long> numbers)
    {
        byte[] bytes = new byte[numbers.Count * sizeof(long)];
        for (int i = 0; i < numbers.Count; i++)
            BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(i * sizeof(long)), numbers[i]);

        return bytes;
    }

    private (Task<byte[]?>? Sent, int At) Join(string url, LeaseId lease, CancellationToken cancellation)
    {
        lock (_gate)
        {
            if (_unsupported.Url == url && clock.GetElapsedTime(_unsupported.At) < RecheckInterval)
                return default;

            if (_open is null || _open.Url != url || _open.Ids.Count == LeasesMax)
            {
                Task previous = _newest is { } newest && newest.Url == url ? newest.Sent : Task.CompletedTask;
                // The request ends when its oldest renewal is given up.
                List<long> ids = [];
                _open = _newest = new Batch(url, ids, SendAsync(url, ids, previous, cancellation).MayFailLate());
            }

            _open.Ids.Add(lease.Value);
            return (_open.Sent, _open.Ids.Count - 1);
        }
    }

    private async Task<byte[]?> SendAsync(string url, List<long> ids, Task previous, CancellationToken cancellation)
    {
        await Task.Yield();
        await previous.WaitAtMostAsync(CollectTimeout, clock, cancellation);
        lock (_gate)
            _open = _open?.Ids == ids ? null : _open;

        try
        {
            byte[] ttls = await post(url, Encode(ids), cancellation);
            return ttls.Length == ids.Count * sizeof(long) ? ttls : null;
        }
        catch (Exception e) when (e is EtcdErrorException or PeerCallException)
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

    private sealed record Batch(string Url, List<long> Ids, Task<byte[]?> Sent);
}
