using Etcd.Server.Io.Os;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Lifecycle.History;

/// <summary>Goal: summaries of one log never contradict each other, and those of a fork do. Method: seeded logs, and members that restart and skip.</summary>
public sealed class CommittedTermsTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    [Trait("Category", "Random")]
    public void Members_of_one_history_agree_whatever_they_have_missed() => Seeded.Each(100, seed =>
    {
        var random = new Random(seed);
        Entry[] log = Continue([], random, 60);
        CommittedTerms one = Follow(log[..random.Next(1, log.Length)], random, $"{seed}a", skips: true);
        CommittedTerms other = Follow(log, random, $"{seed}b", skips: true);

        Assert.Equal((seed, null, null), (seed, one.FindContradiction(other.Newest()), other.FindContradiction(one.Newest())));
    });

    [Fact]
    [Trait("Category", "Random")]
    public void Both_sides_of_a_fork_see_it_once_each_has_a_write() => Seeded.Each(100, seed =>
    {
        var random = new Random(seed);
        Entry[] common = Continue([], random, random.Next(2, 30));
        CommittedTerms survivor = Follow(Continue(common, random, random.Next(2, 30), goesOn: seed % 2 == 0), random, $"{seed}a", skips: false);
        CommittedTerms restored = Follow(Continue(common, random, random.Next(2, 30)), random, $"{seed}b", skips: false);

        Assert.True(survivor.FindContradiction(restored.Newest()) is not null && restored.FindContradiction(survivor.Newest()) is not null);
    });

    [Theory]
    [InlineData(60)]
    [InlineData(10_000)]
    [Trait("Category", "CI")]
    public void A_snapshot_leaves_the_record_that_its_entries_would_have_whatever_header_arrives_last(int entries)
    {
        for (int seed = 0; seed < 100; seed++)
        {
            var random = new Random(seed);
            Entry[] log = Continue([], random, entries);
            int had = random.Next(0, 30);
            int sent = random.Next(had + 1, log.Length);
            (CommittedTerms leader, CommittedTerms follower) = (new([]), new([]));
            (HistoryCheck sender, HistoryCheck receiver) = (CheckOf(1, leader), CheckOf(2, follower));
            leader.Add(log.AsSpan(0, random.Next(sent)));
            string delayed = sender.Header;
            leader.Add(log);
            follower.Add(log.AsSpan(0, had));

            Assert.True(receiver.AdmitsRequest(sender.Header, out _));
            var message = new Message { Type = MessageType.Snap, Snapshot = Recovered(log, sent, sent).Snapshot };
            message = sender.WithOwnHistory(message);
            Assert.True(receiver.AdmitsSnapshot(ref message));
            Assert.True(receiver.AdmitsRequest(delayed, out _));
            follower.AddSnapshot(message.Snapshot!);
            follower.Add(log.AsSpan(sent));

            Assert.Equal(leader.Newest(), follower.Newest());
        }

        static HistoryCheck CheckOf(ulong id, CommittedTerms terms) =>
            new(new MemberId(id), terms, new ClusterState(clusterId: 1), static lifecycleFacts => Assert.Fail($"{lifecycleFacts}"), NullLogger.Instance);
    }

    [Fact]
    public void A_file_that_is_corrupt_or_ahead_of_the_log_proves_nothing_wrong()
    {
        var random = new Random(1);
        Entry[] common = Continue([], random, 20);
        var before = new CommittedTerms([]);
        before.Add(Continue(common, random, 20));
        FileIn("m").Save(before);
        Entry[] after = Continue(common, random, 20);
        var expected = new CommittedTerms([]);
        expected.Add(after);

        Assert.Equal(expected.Newest(), FileIn("m").Load(Recovered(after, common.Length, after.Length)).Newest());

        string path = Path.Combine(_folder.File("m"), "TERMS");
        File.WriteAllText(path, "9" + File.ReadAllText(path));
        Assert.Empty(FileIn("m").Load(Recovered(after, common.Length, common.Length)).Newest());
    }

    /// <summary>Adds entries in new terms, each of which begins with an empty entry and a write.</summary>
    private static Entry[] Continue(Entry[] start, Random random, int count, bool goesOn = false)
    {
        List<Entry> log = [.. start];
        while (log.Count < start.Length + count)
        {
            ulong term = log.Count == 0 ? 0 : log[^1].Term.Value;
            if ((log.Count == start.Length && !goesOn) || random.Next(6) == 0)
                log.Add(new Entry(new Term(term += (ulong)random.Next(1, 3)), new LogIndex((ulong)log.Count + 1), EntryType.Normal, default));

            log.Add(new Entry(new Term(term), new LogIndex((ulong)log.Count + 1), EntryType.Normal, BitConverter.GetBytes(random.NextInt64())));
        }

        return [.. log];
    }

    private static RecoveredLog Recovered(Entry[] log, int checkpoint, int committed) => new(
        new HardState(log[^1].Term, MemberId.None, new LogIndex((ulong)committed)),
        checkpoint == 0 ? null : new Snapshot(log[checkpoint - 1].Index, log[checkpoint - 1].Term, ConfState.Empty, default),
        log[checkpoint..],
        new LogIndex((ulong)checkpoint),
        ConfState.Empty);

    private TermsFile FileIn(string name) => new(OsFileSystem.Instance, Directory.CreateDirectory(_folder.File(name)).FullName, syncs: false);

    /// <summary>Commits a log with checkpoints and restarts. Skipping stands for a snapshot, and for a start that saves nothing.</summary>
    private CommittedTerms Follow(Entry[] log, Random random, string name, bool skips)
    {
        TermsFile file = FileIn(name);
        var terms = new CommittedTerms([]);
        for (int next = 0, checkpoint = 0; next < log.Length; next++)
        {
            if (!skips || random.Next(8) > 0)
                terms.Add(log.AsSpan(next, 1));

            if (random.Next(6) == 0)
            {
                checkpoint = next + 1;
                if (!skips || random.Next(3) > 0)
                    file.Save(terms);
            }

            if (random.Next(10) == 0)
                terms = (file = FileIn(name)).Load(Recovered(log, checkpoint, next + 1));
        }

        return terms;
    }
}
