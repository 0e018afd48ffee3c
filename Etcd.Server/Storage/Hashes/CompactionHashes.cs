namespace Etcd.Server.Storage.Hashes;

/// <summary>The hashes that the last compactions have left; at most ten, as in etcd. The writer thread changes them, any thread reads them.</summary>
internal sealed class CompactionHashes
{
    private const int CountMax = 10;

    private HistoryHash[] _hashes = [];

    /// <summary>The hashes, oldest first. The array never changes.</summary>
    public HistoryHash[] All => Volatile.Read(ref _hashes);

    public void Add(HistoryHash hash)
    {
        // A new store accepts a compaction to revision 0, but a request for that revision means the current one.
        if (hash.Revision == 0)
            return;

        // Compactions come in ascending order, so the list stays sorted.
        HistoryHash[] all = [.. _hashes, hash];
        Volatile.Write(ref _hashes, all.Length > CountMax ? all[^CountMax..] : all);
    }

    /// <summary>Forgets the compactions of a state that was replaced.</summary>
    public void Clear() => Volatile.Write(ref _hashes, []);
}
