using System.Text;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Apply;
using Etcd.Server.Commands;
using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Wal;
using Etcd.TestKit;
using Etcd.TestKit.Disk;
using Etcd.TestKit.Members;
using Google.Protobuf;

namespace Etcd.Server.Tests.Node;

/// <summary>
/// A whole member (raft, WAL, apply, store, leases) on a disk that crashes: whatever was acknowledged is there afterwards, and
/// what is there was asked for. Method: seeded runs of puts and deletes in batches; the machine fails at a random
/// operation of the disk, losing and tearing what was not synced; the member starts again on what is left, again and again.
/// Covers etcd #14370 (a single member acknowledged before its sync) and #13766 (index
/// and data apart): both would show as a lost or foreign value here.
/// </summary>
public sealed class MemberCrashTests
{
    private const int LivesPerSeed = 5;
    private const string Folder = "/m";

    [Fact]
    [Trait("Category", "Random")]
    public void Nothing_acknowledged_is_lost_and_nothing_appears_that_was_not_asked() => CrashAndRestart(seeds: 12);

    [Fact]
    [Trait("Category", "Random")]
    [Trait("Category", "CI")]
    public void Nothing_is_lost_or_invented_in_many_runs() => CrashAndRestart(seeds: 60);

    private static void CrashAndRestart(int seeds) => Seeded.Each(seeds, seed =>
    {
        var random = new Random(seed);
        var model = new Dictionary<string, Possible>(StringComparer.Ordinal);
        var disk = new SimDisk(new SimDiskOptions { Seed = seed });
        disk.CreateDirectory(Folder);
        disk.SyncDirectory("/");
        MemberRecovery.Open(disk, Folders, Bootstrap, Options).Dispose();
        for (int life = 0; life < LivesPerSeed; life++)
        {
            disk = disk.Crash(
                random.Next(3) switch { 0 => CrashKind.NothingUnsynced, 1 => CrashKind.EverythingUnsynced, _ => CrashKind.Torn },
                new SimDiskOptions { Seed = random.Next(), CrashAtOperation = random.Next(10, 200) });
            try
            {
                var member = new SimMember(disk, checkpointEntries: random.Next(3, 40), life);
                member.Compare(model, $"life {life}");
                for (int batch = 0; batch < 40; batch++)
                    member.Write(random, model, $"{life}.{batch}");
            }
            catch (SimulatedCrashException)
            {
                // The next life begins with what survived.
            }
        }

        disk = disk.Crash(CrashKind.NothingUnsynced);
        var last = new SimMember(disk, checkpointEntries: 10, LivesPerSeed);
        last.Compare(model, "the end");

        // A gap in the terms would hide a divergence that began there. The writes cause a checkpoint, which saves them.
        for (int batch = 0; batch < 20; batch++)
            last.Write(random, model, $"last.{batch}");

        byte[] file = new DirectoryFiles(disk, Folders.Member, syncs: false).Read("TERMS");
        List<TermSpan> terms = TermsFile.Parse(Encoding.ASCII.GetString(file).Split('\n')[0]);
        Assert.NotEmpty(terms);
        Assert.Equal([1, .. terms.SkipLast(1).Select(static span => span.Last.Value + 1)], terms.Select(static span => span.First.Value));
    });

    private static MemberFolders Folders { get; } = new(Folder + "/wal", Folder + "/snap");

    private static MemberBootstrap Bootstrap { get; } =
        new(new MemberId(1), 7, [new Etcd.Server.Membership.Member(new MemberId(1), ["http://m:2380"], IsLearner: false, "m", [])]);

    private static WalOptions Options { get; } = new() { SegmentBytes = 16 * 1024 };

    /// <summary>What a key may hold: the last acknowledged value, or any that was asked for since.</summary>
    private sealed class Possible
    {
        public HashSet<string?> Values { get; } = [null];
    }

    private sealed class SimMember
    {
        private readonly MvccStore _store;
        private readonly MemberNode _node;
        private readonly SteppedHost _host;

        public SimMember(SimDisk disk, int checkpointEntries, int life)
        {
            // Ids of requests begin with the time of the start.
            _host = new SteppedHost(disk, new FakeTimeProvider(DateTimeOffset.UnixEpoch.AddDays(life)), new RecordingPeers([]))
            {
                Wrap = static dependencies => dependencies with { Log = new WithoutIdleWork(dependencies.Log) },
            };
            var member = new ServerMember(
                new MemberSettings(new ServerOptions { MaxWals = 1 })
                {
                    Folders = Folders,
                    Wal = Options,
                    Checkpoints = new CheckpointOptions { Entries = checkpointEntries },
                    Raft = static id => new RaftOptions { Id = id, Random = static _ => 0 },
                },
                _host,
                new ClusterBootstrap(Bootstrap, []));
            _store = member.Store;
            _node = member.Node;
            _node.Start();
            Drain();
        }

        public void Compare(Dictionary<string, Possible> model, string where)
        {
            foreach ((string key, Possible possible) in model)
            {
                string? value = _store.TryGet(Encoding.UTF8.GetBytes(key), out ReadOnlyMemory<byte> record, out _)
                    ? Encoding.UTF8.GetString(KeyValueFields.Parse(record.Span).Value)
                    : null;
                Assert.True(
                    possible.Values.Contains(value),
                    $"{where}: {key} holds {value ?? "nothing"}, which is neither acknowledged nor asked for since");
                // What was seen once after a restart stays: a later restart may not take it back.
                possible.Values.Clear();
                possible.Values.Add(value);
            }
        }

        public void Write(Random random, Dictionary<string, Possible> model, string value)
        {
            List<(Possible Key, string? Value, Task<ApplyOutcome> Answer)> asked = [];
            for (int i = random.Next(1, 8); i > 0; i--)
            {
                string key = "k" + random.Next(12);
                string? wanted = random.Next(4) == 0 ? null : $"{value}.{i}.{new string('x', random.Next(400))}";
                if (!model.TryGetValue(key, out Possible? possible))
                    model[key] = possible = new Possible();

                possible.Values.Add(wanted);
                asked.Add((possible, wanted, _node.ProposeAsync(Command(key, wanted))));
            }

            Drain();
            foreach ((Possible possible, string? wanted, Task<ApplyOutcome> answer) in asked)
            {
                Assert.True(answer.IsCompletedSuccessfully);
                possible.Values.Clear();
                possible.Values.Add(wanted);
            }
        }

        private static RaftCommand Command(string key, string? value) => value is null
            ? RaftCommand.Create(RaftCommandKind.DeleteRange, new DeleteRangeRequest { Key = ByteString.CopyFromUtf8(key) }.ToByteArray())
            : RaftCommand.Create(
                RaftCommandKind.Put,
                new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) }.ToByteArray());

        private void Drain()
        {
            while (_node.RunLogOnce() || _node.RunApplyOnce() == TimeSpan.Zero || _store.RunDiskOnce() || _host.RunAnswers())
            {
            }

            if (_node.Failed.Exception?.GetBaseException() is { } failure)
                throw failure;
        }

        /// <summary>The log without its idle work, which would take all the operations up to the crash.</summary>
        private sealed class WithoutIdleWork(ILogStore log) : ILogStore
        {
            public void Append(HardState? hardState, ReadOnlySpan<Entry> entries) => log.Append(hardState, entries);

            public void SaveSnapshot(Snapshot snapshot) => log.SaveSnapshot(snapshot);

            public void Sync() => log.Sync();

            public bool PrepareAhead() => false;
        }
    }
}
