using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Archive.Reading;

/// <summary>
/// Loads each state of a timeline, applies the log to it, and compares the results with the hashes that the running members gave. It continues
/// after corruption, to show what is still intact.
/// </summary>
/// <param name="context">The archive and the disk. Each problem goes to <see cref="ArchiveReadContext.OnCorruption"/>.</param>
/// <param name="timeline">The timeline.</param>
/// <param name="path">The path prefix for temporary states. At most two exist at a time.</param>
/// <param name="tell">Receives a line for each revision that was checked.</param>
internal sealed class TimelineVerifier(ArchiveReadContext context, Timeline timeline, string path, Action<string> tell) : IDisposable
{
    private const string UnderWay = "; if the leader is still uploading it, verify again later";

    private TimelineReplay? _replay;
    private int _loaded;

    /// <summary>Checks the timeline.</summary>
    /// <param name="isLast">Whether no later timeline of its lineage has a state.</param>
    /// <exception cref="IOException">The archive cannot be read, or the disk is full.</exception>
    public void Run(bool isLast)
    {
        // Marks are written after the first state, and retention deletes them before the state. So earlier marks mean that a state
        // is missing.
        if (timeline.States is not [var first, ..]
            || (timeline.Marks.Any(m => m.Index < first.Index) && timeline.Chunks.Any(p => p.Last < first.Index)))
        {
            context.OnCorruption($"{timeline.Name.States} lacks the full state that the log begins with{(timeline.WasRestorable ? "" : UnderWay)}");
        }

        foreach (FullStateName state in timeline.States)
            Check(state);

        if (!ReplayUntil(new LogIndex(ulong.MaxValue)))
            return;

        tell($"revision {_replay!.Store.CurrentRevision}: the end of the log");
        if (isLast && _replay.RestoredAt is not null)
            context.OnCorruption($"a restore into the running cluster ended timeline {timeline.Name}, and the restored state is missing{UnderWay}");
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _replay?.Dispose();
        _replay = null;
    }

    private static int Compare(MvccStore store, FullStateName state, FullStateManifest description, string source)
    {
        if (store.CurrentRevision != state.Revision)
            throw new InvalidDataException($"{source} restores revision {store.CurrentRevision} instead of {state.Revision}");

        store.HashKv(state.Revision, out HistoryHash hash, out _);
        if (hash.CompactRevision != description.CompactRevision)
            return 0;

        foreach ((MemberId member, uint expected) in description.Hashes)
        {
            if (expected != hash.Hash)
                throw new InvalidDataException($"{source} restores revision {state.Revision} with hash {hash.Hash}, but member {member} had {expected}");
        }

        return description.Hashes.Count;
    }

    private void Check(FullStateName state)
    {
        ReplayUntil(state.Index);
        try
        {
            var description = FullStateManifest.Read(context.Target, timeline.Name, state);
            var loaded = new TimelineReplay(context, timeline, state, $"{path}-{++_loaded}");
            using TimelineReplay? replayed = _replay;
            _replay = loaded;
            if (replayed is not null)
                Compare(replayed.Store, state, description, "the log");

            int members = Compare(loaded.Store, state, description, "the state");
            string result = members == 0 ? "readable; no member reported a hash" : $"as {members} member{(members == 1 ? "" : "s")} had it";
            tell($"revision {state.Revision}: {result}");
        }
        catch (InvalidDataException e)
        {
            context.OnCorruption(e.Message);
        }
    }

    /// <summary>Applies the log up to an entry or its end. Corruption ends the replay; the next state begins a new one.</summary>
    private bool ReplayUntil(LogIndex index)
    {
        _replay?.RunUntil(() => _replay.Index >= index);
        if (_replay?.Corruption is { } damage)
        {
            tell($"revision {_replay.Store.CurrentRevision}: the log is intact up to here");
            context.OnCorruption(damage);
            Dispose();
        }

        return _replay is not null;
    }
}
