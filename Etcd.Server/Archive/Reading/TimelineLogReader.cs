using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Archive.Reading;

/// <summary>
/// Reads the log entries of a timeline. Chunks may be corrupt or missing, and the writer may merge them during the read.
/// </summary>
internal sealed class TimelineLogReader(ArchiveReadContext context, Timeline timeline)
{
    private readonly Dictionary<LogChunkName, string> _unusable = [];

    /// <summary>
    /// The entries after an index, up to the end. Corruption throws only when the caller reaches an entry that no intact chunk has.
    /// </summary>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    /// <exception cref="InvalidDataException">The next entry is corrupt or missing.</exception>
    public IEnumerable<Entry> After(LogIndex index)
    {
        (LogIndex last, LogIndex? conflict) = (timeline.LastIndex, timeline.Conflict);
        Timeline listed = timeline;
        LogIndex? listedAt = null;
        while (index < last)
        {
            LogChunkName[] pieces = [.. new Timeline(listed.Name, [], [.. listed.Chunks.Where(p => !_unusable.ContainsKey(p))]).After(index)];
            if (pieces.Length == 0)
            {
                // The missing chunk may have been merged into a larger one, so list the timeline again.
                listed = listedAt != index ? Timeline.Read(context.Target, timeline.Name) : throw Missing(listed, index.Next, last);
                listedAt = index;
            }

            foreach (Entry entry in EntriesOf(pieces).Where(e => e.Index > index))
            {
                if (entry.Index >= conflict)
                    throw ConflictIn(timeline);

                index = entry.Index;
                yield return entry;
            }
        }
    }

    /// <summary>Creates the error for reading entries or states at or after <see cref="Timeline.Conflict"/>.</summary>
    public static InvalidDataException ConflictIn(Timeline timeline) =>
        new($"two clusters wrote to timeline {timeline.Name} from entry {timeline.Conflict} on");

    /// <summary>Reads chunks up to the first corruption. While the caller works on one, the next is decoded in the background.</summary>
    private IEnumerable<Entry> EntriesOf(LogChunkName[] pieces)
    {
        Task<(List<Entry>, string?)?>? next = null;
        for (int i = 0; i < pieces.Length; i++)
        {
            Task<(List<Entry>, string?)?> current = next ?? DecodeAsync(pieces[i]);
            next = i + 1 < pieces.Length ? DecodeAsync(pieces[i + 1]) : null;
            // Blocking is safe: only commands read archives, on a thread that nothing else waits for.
            if (current.GetAwaiter().GetResult() is not var (entries, damage))
            {
                _unusable.Add(pieces[i], $"{timeline.Name.Log}{pieces[i]} was deleted while it was read");
                yield break;
            }

            if (damage is not null)
                context.OnCorruption(_unusable[pieces[i]] = timeline.Name.Log + damage);

            foreach (Entry entry in entries)
                yield return entry;

            if (damage is not null)
                yield break;
        }
    }

    private Task<(List<Entry>, string?)?> DecodeAsync(LogChunkName piece)
    {
        context.Cancellation.ThrowIfCancellationRequested();
        TaskCompletionSource<(List<Entry>, string?)?> done = TaskSource.New<(List<Entry>, string?)?>();
        Guarded(() =>
        {
            byte[]? content = context.Target.Read(timeline.Name.Log + piece);
            context.Run(() => Guarded(() => done.TrySetResult(content is null ? null : LogChunkCodec.Decode(piece, content))));
        });
        return done.Task;

        // The caller may need only the entries before this chunk, so an error is stored in the task instead of being thrown.
        void Guarded(Action work)
        {
            try
            {
                work();
            }
            catch (Exception e)
            {
                done.TryFail(e);
            }
        }
    }

    private InvalidDataException Missing(Timeline listed, LogIndex from, LogIndex last)
    {
        ulong to = listed.Chunks.Where(p => p.First > from).Select(static p => p.First.Value - 1).FirstOrDefault(last.Value);
        return new InvalidDataException(
            _unusable.FirstOrDefault(p => p.Key.First <= from && from <= p.Key.Last).Value
            ?? $"{timeline.Name.Log} has a gap: entries {from} to {to} are missing");
    }
}
