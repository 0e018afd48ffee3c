using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Storage.Corruption;

/// <summary>
/// Collects the corruption that readers and the scrubber find. Reports each location once, and again if its records are lost.
/// Any thread.
/// </summary>
internal sealed class CorruptionReports
{
    // With this many corrupt locations the store must be replaced anyway. The limit keeps a failing disk from filling memory.
    private const int PlacesMax = 1024;

    private readonly Lock _gate = new();
    private readonly HashSet<(string File, long? Offset, bool IsLost)> _known = [];
    private volatile bool _hasLost;

    /// <summary>Called when a location is first found to be corrupt. Must return quickly, because a reader is waiting.</summary>
    public Action<StoreCorruption> Found { get; set; } = static _ => { };

    /// <summary>Whether a run belongs to the current state. Corruption in any other run matters only to its reader.</summary>
    public Func<Extent, bool> IsInCurrentState { get; set; } = static _ => true;

    /// <summary>Whether the current state is known to have lost records.</summary>
    public bool HasLost => _hasLost;

    /// <summary>Reports corruption.</summary>
    /// <param name="what">What and where.</param>
    /// <param name="isLost">As <see cref="StoreCorruption.IsLost"/>.</param>
    /// <param name="run">The corrupt run of records; null if the corruption is elsewhere.</param>
    public void Report(StoreException what, bool isLost, Extent? run = null)
    {
        lock (_gate)
        {
            // Check under the lock: a new state is published before Replaced is called, which forgets the old state's corruption.
            if (run is not null && !IsInCurrentState(run))
                return;

            // Records that memory still held may be lost later. A loss counts even if it is not reported again.
            bool isFirstLost = isLost && !_hasLost;
            _hasLost |= isLost;
            bool isNew = _known.Count < PlacesMax && _known.Add((what.File, what.Offset, isLost));
            // Always report the first loss, whatever was reported before: without it nothing would restore the records.
            if (!isNew && !isFirstLost)
                return;
        }

        Found(new StoreCorruption(what.File, what.Offset, what.Message, isLost));
    }

    /// <summary>Forgets a file that was deleted or rewritten: corruption found under its name from now on is new.</summary>
    /// <param name="file">The path.</param>
    public void Forget(string file)
    {
        lock (_gate)
            _known.RemoveWhere(place => place.File == file);
    }

    /// <summary>Forgets all corruption, because another state has replaced the corrupt one.</summary>
    public void Replaced()
    {
        lock (_gate)
        {
            _hasLost = false;
            _known.Clear();
        }
    }
}
