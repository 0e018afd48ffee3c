namespace Etcd.Server.Admission;

/// <summary>What a sync of the WAL takes however little was written. Holding callers back cannot shorten that. Thread-safe.</summary>
internal sealed class SyncLatency
{
    // A modest disk. Syncs that are long because of their size must not excuse the flood that fills them.
    private const double BytesPerSecond = 20e6;
    private const int Samples = 7;

    private readonly long[] _ticks = new long[Samples];
    private int _next;

    /// <summary>The median of the last syncs.</summary>
    public TimeSpan Usual
    {
        get
        {
            Span<long> sorted = stackalloc long[Samples];
            _ticks.CopyTo(sorted);
            sorted.Sort();
            return TimeSpan.FromTicks(sorted[Samples / 2]);
        }
    }

    /// <summary>Only for the WAL's writer.</summary>
    public void Note(TimeSpan took, long bytes)
    {
        Volatile.Write(ref _ticks[_next], Math.Max(0, (took - TimeSpan.FromSeconds(bytes / BytesPerSecond)).Ticks));
        _next = (_next + 1) % Samples;
    }
}
