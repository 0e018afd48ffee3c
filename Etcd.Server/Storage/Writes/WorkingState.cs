using Etcd.Server.Admission;
using Etcd.Server.Storage.Index;
using Etcd.Server.Storage.Reads;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage.Writes;

/// <summary>
/// The state that the writer thread works on. Readers see it as of the last <see cref="Publish"/>. Writer thread only, apart from
/// <see cref="Published"/>.
/// </summary>
internal sealed class WorkingState
{
    public WorkingState(MemoryBudget budget)
    {
        Budget = budget;
        Index = new KeyIndex(budget);
        Published = new PublishedState(ToState());
    }

    public MemoryBudget Budget { get; }

    public PublishedState Published { get; }

    public KeyIndex Index { get; private set; }

    public RevisionLog Log { get; private set; } = new();

    /// <summary>The revision of the last transaction.</summary>
    public long Revision { get; set; } = 1;

    /// <summary>The last requested compaction; -1 if there was none.</summary>
    public long CompactRevision { get; set; } = -1;

    public StoreState ToState() => new(Index, Index.Root, Log.Segments, Revision, CompactRevision);

    /// <summary>Makes the state visible to readers.</summary>
    public void Publish()
    {
        Published.Set(ToState());
        Index.BeginBatch();
    }

    /// <summary>Continues with another index and log, unpublished. Readers may still use the old ones.</summary>
    public void Replace(KeyIndex index, RevisionLog log, long revision)
    {
        Index = index;
        Log = log;
        Revision = revision;
    }
}
