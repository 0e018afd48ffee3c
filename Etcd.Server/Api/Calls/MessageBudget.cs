using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// Limits the memory of messages that a call holds until its client has read them: those of streams, and JSON. Small and long messages are
/// counted apart. When there is no room, a call whose client has stalled is aborted. Thread-safe.
/// </summary>
/// <param name="bytesMax">The limit for each kind. The last message may exceed it.</param>
/// <param name="time">The clock.</param>
internal sealed class MessageBudget(long bytesMax, TimeProvider time)
{
    // The message, its encoding, and the connection's copy of that.
    private const int Copies = 3;

    private static readonly TimeSpan StallMax = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(20);

    private readonly Holders _small = new();
    private readonly Holders _long = new();

    /// <summary>Bytes reserved now.</summary>
    public long Taken => _small.Bytes + _long.Bytes;

    /// <summary>A message size that leaves room for others.</summary>
    public long NextBytesMax => Math.Max((bytesMax - _long.Bytes) / Copies / 2, ResponseBudget.SmallBytes);

    /// <summary>Reserves memory for a message. Dispose the result before the call ends.</summary>
    /// <exception cref="EtcdErrorException">Not enough memory: too many requests.</exception>
    public IDisposable? Take(long bytes, HttpContext http, bool mayRefuse = true) =>
        TryTake(bytes, http, mayRefuse ? bytesMax : long.MaxValue, out IDisposable? held) ? held : throw EtcdErrors.TooManyRequests.ToException();

    /// <summary>As <see cref="Take"/>, but waits for room: one event wakes all its streams at once.</summary>
    public async ValueTask<IDisposable?> TakeAsync(long bytes, HttpContext http, CancellationToken cancellation)
    {
        IDisposable? held;
        while (!TryTake(bytes, http, bytesMax, out held))
            await Task.Delay(RetryInterval, time, cancellation);

        return held;
    }

    /// <summary>The client has read a part of the message, so it has not stalled.</summary>
    public void Renew(IDisposable? held) => ((Reservation?)held)?.Renew(time.GetTimestamp());

    private bool TryTake(long bytes, HttpContext http, long limit, out IDisposable? held)
    {
        held = null;
        if (bytes <= MemoryBudget.UncountedMessageBytes)
            return true;

        HeapHeadroom.Keep();
        Holders holders = bytes > ResponseBudget.SmallBytes ? _long : _small;
        Reservation oldest;
        lock (holders.Gate)
        {
            if (holders.Bytes <= limit)
            {
                var reservation = new Reservation(holders, Copies * bytes, http, time.GetTimestamp());
                reservation.Node = holders.ByAge.AddLast(reservation);
                holders.Bytes += Copies * bytes;
                held = reservation;
                return true;
            }

            oldest = holders.ByAge.First!.Value;
        }

        if (time.GetElapsedTime(oldest.Since) >= StallMax)
            oldest.AbortCall();

        return false;
    }

    private sealed class Holders
    {
        public Lock Gate { get; } = new();

        public LinkedList<Reservation> ByAge { get; } = [];

        public long Bytes { get; set; }
    }

    private sealed class Reservation(Holders holders, long bytes, HttpContext http, long since) : IDisposable
    {
        // Kestrel reuses the context for another call, so it may be touched only until Dispose returns.
        private readonly Lock _gate = new();

        public long Since { get; private set; } = since;

        public LinkedListNode<Reservation>? Node { get; set; }

        public void Renew(long now)
        {
            lock (holders.Gate)
            {
                Since = now;
                holders.ByAge.Remove(Node!);
                holders.ByAge.AddLast(Node!);
            }
        }

        public void AbortCall()
        {
            lock (_gate)
            {
                if (Node is not null)
                    http.Abort();
            }
        }

        public void Dispose()
        {
            lock (_gate)
            {
                lock (holders.Gate)
                {
                    holders.ByAge.Remove(Node!);
                    holders.Bytes -= bytes;
                }

                Node = null;
            }
        }
    }
}
