namespace Etcd.Client;

/// <summary>What an endpoint's connections have received. Safe for concurrent use.</summary>
internal sealed class InboundTraffic
{
    private readonly Lock _gate = new();
    private long _bytes;
    private int _generation;

    /// <summary>The number of bytes, on connections whose server has responded to HTTP/2's preface.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>A new connection reads this, and passes it to <see cref="TryCompleteHandshake"/>.</summary>
    public int Generation => Volatile.Read(ref _generation);

    /// <summary>Set when a connection cannot be opened. The endpoint clears it after a response.</summary>
    public bool IsDown
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    public void Add(int bytes) => Interlocked.Add(ref _bytes, bytes);

    /// <summary>Counts a connection's first bytes. False if the connection must not send the requests that it holds.</summary>
    public bool TryCompleteHandshake(int generation, int bytes)
    {
        lock (_gate)
        {
            if (generation != _generation)
                return false;
            Add(bytes);
            return true;
        }
    }

    /// <summary>If no connection has ever sent a request, ensures that those still in their handshake never will, and returns true.</summary>
    public bool TryWithdrawRequests()
    {
        lock (_gate)
        {
            if (Bytes != 0)
                return false;
            _generation++;
            return true;
        }
    }
}
