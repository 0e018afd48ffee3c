namespace Etcd.Server.Primitives;

/// <summary>A counter that many threads add to and few read. Any thread.</summary>
internal sealed class StripedCounter
{
    private static readonly int Stride = PerCoreCounters.Stride(1);

    private readonly long[] _cells = PerCoreCounters.Create(Stride);

    public long Value => PerCoreCounters.Starts(Stride).Sum(start => Volatile.Read(ref _cells[start]));

    public void Add() => Add(1);

    public void Add(long count) => Interlocked.Add(ref _cells[PerCoreCounters.StartOfThisCore(Stride)], count);
}
