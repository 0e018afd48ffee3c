using Etcd.Server.Archive;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.RaftWire;

namespace Etcd.Server.Tests.Lifecycle.DisasterRecovery;

/// <summary>
/// Goal: the fork is the last entry that a member and the archive share. Method: random pairs of logs that continue one history, often
/// with the same terms, compared entry by entry.
/// </summary>
public sealed class ArchiveForkTests
{
    [Fact]
    public void The_fork_is_the_end_of_the_common_prefix()
    {
        for (int seed = 0; seed < 2000; seed++)
        {
            var random = new Random(seed);
            List<Entry> history = Continue([], random);
            int copied = random.Next(1, history.Count + 1);
            (List<Entry> original, List<Entry> copy) = (Continue(history, random), Continue(history[..copied], random));
            (List<Entry> member, List<Entry> archived) = random.Next(2) == 0 ? (original, copy) : (copy, original);
            int common = member.Zip(archived).TakeWhile(static p => p.First.Term == p.Second.Term && p.First.Data.Span.SequenceEqual(p.Second.Data.Span)).Count();
            List<Entry> retained = archived[random.Next(copied)..];

            ArchiveFork? fork = Find(member, retained);

            Assert.True(
                fork?.Index == (common < Math.Min(member.Count, archived.Count) ? (ulong?)common : null),
                $"Seed {seed}: {fork} after {common} common entries.\nMember: {Describe(member)}\nArchive: {Describe(retained)}");
        }
    }

    [Fact]
    public void Entries_that_the_members_terms_do_not_cover_are_not_shared()
    {
        List<Entry> history = Continue([], new Random(1));
        List<Entry> archived = [.. history, .. Enumerable.Range(1, 20).Select(i => Request(history[^1].Term, history.Count + i, new Random(i)))];
        Entry forced = new(new Term(history[^1].Term.Value + 1), new LogIndex((ulong)history.Count + 10), EntryType.Normal, default);

        ArchiveFork? fork = Find([.. history, forced], archived);

        Assert.Equal((ulong)history.Count, fork?.Index);
    }

    [Fact]
    public void The_fork_of_a_rolled_back_member_is_unknown_if_the_archive_has_none_of_its_entries_left()
    {
        List<Entry> history = Continue([], new Random(1));
        List<Entry> retained = Continue(history, new Random(2))[history.Count..];

        Assert.Equal(new ArchiveFork(), Find(history, retained, isBehindArchive: true));
        Assert.Null(Find(history, retained, isBehindArchive: false));
    }

    /// <summary>Appends a few terms. Each begins with an empty entry, and may have no other.</summary>
    private static List<Entry> Continue(List<Entry> history, Random random)
    {
        List<Entry> log = [.. history];
        for (int terms = random.Next(1, 4); terms > 0; terms--)
        {
            var term = new Term(log.LastOrDefault().Term.Value + (ulong)random.Next(1, 3));
            log.Add(new Entry(term, new LogIndex((ulong)log.Count + 1), EntryType.Normal, default));
            for (int requests = random.Next(4); requests > 0; requests--)
                log.Add(Request(term, log.Count + 1, random));
        }

        return log;
    }

    private static string Describe(List<Entry> log) => string.Join(' ', log.Select(static e => $"{e.Index}:{e.Term}{(e.Data.IsEmpty ? "" : "+")}"));

    private static Entry Request(Term term, int index, Random random) =>
        new(term, new LogIndex((ulong)index), EntryType.Normal, BitConverter.GetBytes(random.NextInt64()));

    private static ArchiveFork? Find(List<Entry> member, List<Entry> archived, bool isBehindArchive = true)
    {
        var terms = new CommittedTerms([]);
        terms.Add([.. member]);
        var report = new MemberReport(isBehindArchive ? MemberState.RolledBack : MemberState.Running)
        {
            Term = member[^1].Term.Value,
            Terms = TermsFile.Format(terms.Newest()),
            IsBehindArchive = isBehindArchive,
        };
        var timeline = new Timeline(
            new TimelineName(DateTimeOffset.UnixEpoch, 7, new MemberId(1)),
            [new FullStateName(archived[0].Index, 1, 1, new MemberId(1))],
            [new LogChunkName(archived[0].Index, archived[^1].Index, Revision: 1, Second: 1)]);
        using var target = new OneChunk(archived);
        return ArchiveFork.Find(report, isOfLineage: true, new ArchiveEnd(timeline, archived[^1].Term), target);
    }

    private sealed class OneChunk(List<Entry> entries) : IArchiveTarget
    {
        public byte[] Read(string name)
        {
            using var chunk = new MemoryStream();
            LogChunkCodec.Write(entries.Select(Encode), default, chunk);
            return chunk.ToArray();
        }

        public IReadOnlyList<string> List(string folder) => throw new NotSupportedException();

        public void Write(string name, ReadOnlyMemory<byte> content) => throw new NotSupportedException();

        public void Delete(string name) => throw new NotSupportedException();

        public void Dispose()
        {
        }

        private static ReadOnlyMemory<byte> Encode(Entry entry)
        {
            byte[] encoded = new byte[EntryCodec.Size(entry)];
            EntryCodec.Write(encoded, entry);
            return encoded;
        }
    }
}
