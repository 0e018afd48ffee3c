using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Archive.Reading;

/// <summary>Reads the log of a timeline, whose pieces may be damaged or missing, and which its writer may join meanwhile.</summary>
internal sealed class TimelineLog(ReadingParts parts, Timeline timeline)
{
    private readonly Dictionary<PieceName, string> _unusable = [];

    /// <summary>The entries after an index, up to the end. Damage is thrown only when the caller asks for an entry that no piece has.</summary>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    /// <exception cref="InvalidDataException">The next entry is damaged or missing.</exception>
    public IEnumerable<Entry> After(LogIndex index)
    {
        (LogIndex last, LogIndex? conflict) = (timeline.LastIndex, timeline.Conflict);
        Timeline listed = timeline;
        LogIndex? listedAt = null;
        while (index < last)
        {
            PieceName[] pieces = [.. new Timeline(listed.Name, [], [.. listed.Pieces.Where(p => !_unusable.ContainsKey(p))]).After(index)];
            if (pieces.Length == 0)
            {
                // The missing piece may now be part of a larger one.
                listed = listedAt != index ? Timeline.Read(parts.Target, timeline.Name) : throw Missing(listed, index.Next, last);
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

    /// <summary>The error for anything from <see cref="Timeline.Conflict"/> on.</summary>
    public static InvalidDataException ConflictIn(Timeline timeline) =>
        new($"two clusters wrote to timeline {timeline.Name} from entry {timeline.Conflict} on");

    /// <summary>Reads pieces up to the first damage. While the caller works on one, the next is decoded in the background.</summary>
    private IEnumerable<Entry> EntriesOf(PieceName[] pieces)
    {
        Task<(List<Entry>, string?)?>? next = null;
        for (int i = 0; i < pieces.Length; i++)
        {
            Task<(List<Entry>, string?)?> current = next ?? DecodeAsync(pieces[i]);
            next = i + 1 < pieces.Length ? DecodeAsync(pieces[i + 1]) : null;
            // Only commands read archives, on a thread that nobody waits for.
            if (current.GetAwaiter().GetResult() is not var (entries, damage))
            {
                _unusable.Add(pieces[i], $"{timeline.Name.Log}{pieces[i]} was deleted while it was read");
                yield break;
            }

            if (damage is not null)
                parts.Damaged(_unusable[pieces[i]] = timeline.Name.Log + damage);

            foreach (Entry entry in entries)
                yield return entry;

            if (damage is not null)
                yield break;
        }
    }

    private Task<(List<Entry>, string?)?> DecodeAsync(PieceName piece)
    {
        parts.Cancellation.ThrowIfCancellationRequested();
        TaskCompletionSource<(List<Entry>, string?)?> done = TaskSource.New<(List<Entry>, string?)?>();
        Guarded(() =>
        {
            byte[]? content = parts.Target.Read(timeline.Name.Log + piece);
            parts.Run(() => Guarded(() => done.TrySetResult(content is null ? null : LogPiece.Decode(piece, content))));
        });
        return done.Task;

        // The caller may need only what comes before this piece, so errors wait in the task.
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
        ulong to = listed.Pieces.Where(p => p.First > from).Select(static p => p.First.Value - 1).FirstOrDefault(last.Value);
        return new InvalidDataException(
            _unusable.FirstOrDefault(p => p.Key.First <= from && from <= p.Key.Last).Value
            ?? $"{timeline.Name.Log} has a gap: entries {from} to {to} are missing");
    }
}
