namespace Etcd.Server.Storage.Reads;

/// <summary>Counts the reads that hold the log's files until they are done: long results and exports. Any thread.</summary>
internal sealed class LongReads
{
    private readonly Action _end;
    private int _count;

    public LongReads(IStoreEvents events) => _end = () =>
    {
        Interlocked.Decrement(ref _count);
        events.OnHistoryReleased();
    };

    public int Count => Volatile.Read(ref _count);

    /// <summary>Counts the start of a long read.</summary>
    /// <returns>A callback to invoke when the files are released.</returns>
    public Action Begin()
    {
        Interlocked.Increment(ref _count);
        return _end;
    }
}
