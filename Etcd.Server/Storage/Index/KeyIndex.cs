using Etcd.Server.Admission;
using Etcd.Server.Primitives;

namespace Etcd.Server.Storage.Index;

/// <summary>
/// The key index: every key (<see cref="KeyTree"/>) with the revisions of its versions (<see cref="KeyVersions"/>). It holds revisions only, no
/// values and no file positions. A put to an existing key appends to its versions and copies no node of the tree. A deleted key keeps its
/// place, not live, until compaction.
/// <para>Threads: all members belong to the writer thread. Readers use <see cref="IndexReader"/> on a published root, within a pin of
/// <see cref="Epochs"/>.</para>
/// </summary>
internal sealed class KeyIndex
{
    public KeyIndex(MemoryBudget? budget = null)
    {
        Slabs = new Slabs { MergesFromBytes = (budget ?? MemoryBudget.Unlimited).StateBytes / 2 };
        Tree = new KeyTree(Slabs);
        Versions = new KeyVersions(Slabs);
    }

    public Slabs Slabs { get; }

    public EpochGate Epochs { get; } = new();

    /// <summary>Any thread.</summary>
    public RemainingCounts RemainingCounts { get; } = new();

    public KeyTree Tree { get; }

    public KeyVersions Versions { get; }

    /// <summary>The current tree. Publish it only together with <see cref="BeginBatch"/>.</summary>
    public IndexNode Root => Tree.Root;

    /// <summary>Freezes the current tree.</summary>
    public void BeginBatch() => Tree.BeginBatch();

    /// <summary>Frees memory that no reader can see any more. Cheap; called after each batch and each step of a compaction.</summary>
    /// <returns>Whether the epoch has advanced.</returns>
    public bool Collect()
    {
        if (!Epochs.TryAdvance())
            return false;

        Slabs.Reclaim();
        return true;
    }

    /// <summary>Loading has no batches. Without this, outgrown chunks would take several times the memory of a long history.</summary>
    public void CollectWhileLoading()
    {
        if (Slabs.HasRetired)
            Collect();
    }

    /// <summary>Records a put.</summary>
    /// <param name="key">The key.</param>
    /// <param name="revision">Above every revision in the index.</param>
    /// <param name="hasLease">Whether the record names a lease.</param>
    /// <param name="previous">The previous version, if the key exists.</param>
    /// <param name="handle">The key's handle, valid until compaction removes the key.</param>
    /// <returns>Whether the key existed.</returns>
    public bool Put(ReadOnlySpan<byte> key, Revision revision, bool hasLease, out KeyVersion previous, out uint handle)
    {
        LeafNode leaf = Tree.Locate(key);
        int at = leaf.Find(Slabs, key);
        if (at < 0)
        {
            previous = default;
            handle = Tree.Insert(key);
            Versions.Append(handle, revision, newGeneration: true, tombstone: false, hasLease);
            return false;
        }

        handle = leaf.Keys[at];
        bool existed = leaf.IsLive(at);
        previous = existed ? Versions.Newest(handle) : default;
        Versions.Append(handle, revision, newGeneration: !existed, tombstone: false, hasLease);
        if (!existed)
            Tree.SetLive(at, live: true);

        return existed;
    }

    /// <summary>Records the deletion of a key that exists.</summary>
    /// <param name="key">The key.</param>
    /// <param name="revision">Above every revision in the index.</param>
    /// <param name="previous">The version being deleted.</param>
    /// <param name="handle">The key's handle.</param>
    /// <returns>False, with nothing changed, if the key does not exist.</returns>
    public bool Delete(ReadOnlySpan<byte> key, Revision revision, out KeyVersion previous, out uint handle)
    {
        LeafNode leaf = Tree.Locate(key);
        int at = leaf.Find(Slabs, key);
        if (at < 0 || !leaf.IsLive(at))
        {
            previous = default;
            handle = 0;
            return false;
        }

        handle = leaf.Keys[at];
        previous = Versions.Newest(handle);
        Versions.Append(handle, revision, newGeneration: false, tombstone: true, hasLease: false);
        Tree.SetLive(at, live: false);
        return true;
    }

    /// <summary>
    /// Records a version from a stored history, whose earlier versions a compaction may have dropped. A key that is new to the index starts
    /// at the record's version number. Only for an index that is not published yet.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="version">The version; its revision is above every revision in the index.</param>
    /// <param name="handle">The key's handle.</param>
    /// <returns>False, with nothing changed, if it deletes a key that was already deleted.</returns>
    public bool Restore(ReadOnlySpan<byte> key, in KeyVersion version, out uint handle)
    {
        if (Tree.Locate(key).Find(Slabs, key) >= 0)
        {
            CollectWhileLoading();
            return version.IsTombstone
                ? Delete(key, version.Modified, out _, out handle)
                : PutAgain(key, version, out handle);
        }

        handle = Tree.Insert(key);
        Versions.Restore(handle, version);
        if (version.IsTombstone)
            Tree.SetLive(Tree.Locate(key).Find(Slabs, key), live: false);

        return true;
    }

    /// <summary>
    /// Drops versions of a key that a compaction made unreachable, and the key itself if none is left. Each call does a bounded amount of
    /// work.
    /// </summary>
    /// <param name="handle">The key's handle.</param>
    /// <param name="atMain">The revision compacted to. No reader below it may be left.</param>
    /// <param name="dropped">Receives the dropped revisions.</param>
    /// <returns>Whether to call again for the same key.</returns>
    public bool Compact(uint handle, long atMain, List<Revision> dropped)
    {
        KeyCompaction outcome = Versions.Compact(handle, atMain, dropped);
        if (outcome == KeyCompaction.Empty)
        {
            Versions.Retire(handle);
            Tree.Remove(handle);
        }

        return outcome == KeyCompaction.More;
    }

    private bool PutAgain(ReadOnlySpan<byte> key, in KeyVersion version, out uint handle)
    {
        Put(key, version.Modified, version.HasLease, out _, out handle);
        return true;
    }
}
