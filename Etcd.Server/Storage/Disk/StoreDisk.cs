using Etcd.Server.Admission;
using Etcd.Server.Storage.Corruption;
using Etcd.Server.Storage.Reads;
using Etcd.Server.Storage.Writes;

namespace Etcd.Server.Storage.Disk;

/// <summary>The parts of a store that is kept in a folder. Each belongs to one thread.</summary>
internal sealed class StoreDisk
{
    private readonly StoreFolder _folder;
    private readonly MemoryBudget _budget;
    private readonly PageCache _pages;

    public StoreDisk(StoreFolder folder, IStoreEvents events, WorkingState state)
    {
        _folder = folder;
        _budget = state.Budget;
        _pages = new PageCache(_budget.CacheBytes(stateBytes: 0));
        PublishedState published = state.Published;
        Corruptions.Found = events.OnCorruption;
        // A reader may use a state that was replaced since, or may have begun before a run was copied.
        Corruptions.IsInCurrentState = extent => Array.Exists(published.Current.Segments, s => s.Extent == extent);
        Space = new FileSpace(folder);
        Worker = new StoreWorker(folder, _pages, events);
        Jobs = new DiskJobs(state, Worker, Space, Corruptions, () => new SegmentWriter(folder, _pages));
        Scrubber = new Scrubber(published, folder, Corruptions);
    }

    /// <summary>Any thread.</summary>
    public CorruptionReports Corruptions => _pages.Corruptions;

    /// <summary>Any thread.</summary>
    public FileSpace Space { get; }

    /// <summary>The writer thread.</summary>
    public DiskJobs Jobs { get; }

    /// <summary>The store's own thread, which may block on the disk.</summary>
    public StoreWorker Worker { get; }

    /// <summary>The store's own thread.</summary>
    public Scrubber Scrubber { get; }

    /// <summary>Reads the folder's checkpoint; null if there is none.</summary>
    /// <exception cref="InsufficientMemoryException">Its index does not fit.</exception>
    public StoreImport? LoadCheckpoint()
    {
        try
        {
            return _folder.Current is null ? null : StoreLoader.Load(_folder, _pages, _budget);
        }
        catch (Exception e) when (e.GetBaseException() is OutOfMemoryException)
        {
            // The partial index is garbage only after this block.
        }

        throw _budget.StateTooLarge(IndexMemory.Estimate(_folder, _pages));
    }

    /// <inheritdoc cref="PageCache.Resize"/>
    public void ResizeCache(long bytes) => _pages.Resize(bytes);

    /// <summary>Begins a state that is written to the folder while it is built, or later.</summary>
    public StoreImport NewImport(bool staysInMemory) =>
        new(_budget, new SegmentWriter(_folder, _pages, isAside: true)) { StaysInMemory = staysInMemory };
}
