namespace Etcd.Server.Primitives;

/// <summary>A counter for a metric. Any thread. If many threads add to it at a high rate, use a <see cref="StripedCounter"/>.</summary>
internal sealed class AtomicCounter
{
    private long _value;

    public long Value => Volatile.Read(ref _value);

    public void Add(long count = 1) => Interlocked.Add(ref _value, count);
}
