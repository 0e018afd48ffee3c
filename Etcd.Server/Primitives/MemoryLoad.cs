namespace Etcd.Server.Primitives;

/// <summary>How full the heap is. The server program updates it at each tick, so that requests can check it for free.</summary>
internal static class MemoryLoad
{
    private const int ScarcePercent = 60;
    private const int ExhaustedPercent = 75;

    private static volatile bool _isScarce;
    private static volatile bool _isExhausted;

    /// <summary>Caches shrink, and fewer long requests and responses are admitted. Garbage counts too: the reaction does little harm.</summary>
    public static bool IsScarce => _isScarce;

    /// <summary>Even the last full collection left little room: few calls are admitted.</summary>
    public static bool IsExhausted => _isExhausted;

    /// <summary>The current limit of a cache.</summary>
    public static long Shrink(long cacheBytes) => _isScarce ? cacheBytes / 4 : cacheBytes;

    /// <summary>Measures the memory in use. The runtime adds it up while it changes, so a single sum may be wrong.</summary>
    public static void Sample()
    {
        _isScarce = UsesMoreThan(ScarcePercent) && UsesMoreThan(ScarcePercent);
        _isExhausted = _isScarce && UsesMoreThan(ExhaustedPercent) && LiveBytes() > MemoryBudget.HeapBytes / 100 * ExhaustedPercent;
    }

    private static bool UsesMoreThan(int percent) => GC.GetTotalMemory(forceFullCollection: false) > MemoryBudget.HeapBytes / 100 * percent;

    private static long LiveBytes()
    {
        GCMemoryInfo blocking = GC.GetGCMemoryInfo(GCKind.FullBlocking);
        GCMemoryInfo background = GC.GetGCMemoryInfo(GCKind.Background);
        return (blocking.Index > background.Index ? blocking : background).PromotedBytes;
    }
}
