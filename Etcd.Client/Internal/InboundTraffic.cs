namespace Etcd.Client;

/// <summary>What an endpoint's connections have received. Safe for concurrent use.</summary>
internal sealed class InboundTraffic
{
    private long _bytes;

    /// <summary>The number of bytes, on connections whose server has responded to HTTP/2's preface.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    public void Add(int bytes) => Interlocked.Add(ref _bytes, bytes);
}
