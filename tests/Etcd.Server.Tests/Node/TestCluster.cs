using System.Collections.Concurrent;
using System.Text;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Alarms;
using Etcd.Server.Apply;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Commands;
using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Lease;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Quota;
using Etcd.Server.Raft;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Tests.Apply;
using Etcd.Server.Wal;
using Etcd.TestKit.Disk;
using Etcd.TestKit.Members;
using Google.Protobuf;
using Member = Etcd.Server.Membership.Member;

namespace Etcd.Server.Tests.Node;

/// <summary>
/// Whole members (raft, WAL, snapshots, apply, store, leases) on simulated disks, with messages that the cluster carries from one
/// to the other. One thread, one clock, everything in a fixed order: a run is the same each time.
/// </summary>
internal sealed class TestCluster
{
    public const int CatchUpEntries = 20;

    /// <summary>Entries between two checkpoints of a member's store.</summary>
    public const int CheckpointEntries = 15;

    // What a test awaits may go on elsewhere and send.
    private readonly ConcurrentQueue<(MemberId From, Message Message)> _network = new();
    private readonly HashSet<(MemberId, MemberId)> _cut = [];

    /// <summary>Starts members.</summary>
    /// <param name="members">How many.</param>
    /// <param name="archive">Opens the archive that they share; null for none.</param>
    /// <param name="clock">The clock, if other clusters share it.</param>
    /// <param name="pace">When the archive is written; null for <see cref="QuickPace"/>.</param>
    public TestCluster(int members, Func<MemberId, IArchiveTarget>? archive = null, FakeTimeProvider? clock = null, ArchiveOptions? pace = null)
    {
        (Archive, Clock, Pace) = (archive, clock ?? NewClock(), pace ?? QuickPace);
        Member[] initial = [.. Enumerable.Range(1, members).Select(i => NewMember((ulong)i))];
        foreach (Member member in initial)
        {
            var node = new TestMember(this, member.Id, new MemberBootstrap(member.Id, 77, initial));
            Members.Add(member.Id, node);
            node.Boot();
        }
    }

    public SortedDictionary<MemberId, TestMember> Members { get; } = new(Comparer<MemberId>.Create((a, b) => a.Value.CompareTo(b.Value)));

    public FakeTimeProvider Clock { get; }

    /// <summary>Opens the archive, from the next boot on.</summary>
    public Func<MemberId, IArchiveTarget>? Archive { get; set; }

    public ArchiveOptions Pace { get; }

    public static ArchiveOptions QuickPace { get; } = new()
    {
        Interval = TimeSpan.FromMilliseconds(200),
        RetryPause = TimeSpan.FromMilliseconds(500),
        StateAfterBytes = 4000,
        ChunkBytes = 1000,
        ChunksPerMerge = 4,
    };

    public Func<MemberId, Message, bool> Drops { get; set; } = static (_, _) => false;

    /// <summary>Called inside of the sender's step.</summary>
    public Action<Message> Sending { get; set; } = static _ => { };

    public TestMember this[int id] => Members[new MemberId((ulong)id)];

    public IEnumerable<TestMember> Running => Members.Values.Where(m => m.IsUp);

    public TestMember? Leader =>
        Running.Where(m => !m.Node.LeadsIn.Equals(default(Term))).MaxBy(m => m.Node.LeadsIn.Value);

    public static Member NewMember(ulong id, bool isLearner = false) =>
        new(new MemberId(id), [$"http://m{id}:2380"], isLearner, "", [])
        {
            HasExtensions = true,
        };

    public static FakeTimeProvider NewClock() => new(new DateTimeOffset(2026, 5, 1, 12, 0, 0, TimeSpan.Zero));

    /// <summary>A member that is to join: added to the membership by the test.</summary>
    public TestMember Join(Member member)
    {
        var node = new TestMember(this, member.Id, new MemberBootstrap(member.Id, 77, []));
        Members.Add(member.Id, node);
        node.Boot();
        return node;
    }

    public void Cut(TestMember a, TestMember b)
    {
        _cut.Add((a.Id, b.Id));
        _cut.Add((b.Id, a.Id));
    }

    public void Isolate(TestMember one)
    {
        foreach (TestMember other in Members.Values.Where(m => m != one))
            Cut(one, other);
    }

    public void Heal() => _cut.Clear();

    public bool IsCut(MemberId from, MemberId to) => _cut.Contains((from, to));

    public void Post(MemberId from, in Message message)
    {
        Sending(message);
        _network.Enqueue((from, message));
    }

    /// <summary>Runs everybody until nobody has anything to do.</summary>
    public void Run()
    {
        bool any;
        do
        {
            any = Carry();
            foreach (TestMember member in Running.ToArray())
                any |= member.Step();
        }
        while (any);
    }

    public void Tick(int times = 1)
    {
        for (int i = 0; i < times; i++)
        {
            Clock.Advance(TimeSpan.FromMilliseconds(Limits.HeartbeatMilliseconds));
            foreach (TestMember member in Running.Where(m => !m.IsPaused).ToArray())
                member.Node.Tick();

            Run();
        }
    }

    /// <summary>Runs the members until a call has ended that continues on other threads. At most so many ticks pass.</summary>
    public Task RunUntilAsync(Task call, int ticks) => UntilAsync(() =>
    {
        if (call.IsCompleted)
            return true;

        if (ticks-- > 0)
            Tick();
        else
            Run();

        return false;
    }, "the end of the call");

    public TestMember Elect()
    {
        Run();
        for (int i = 0; i < 200; i++)
        {
            if (Leader is { } leader && Running.All(m => m.IsPaused || m.Node.Leader == leader.Id || IsCut(leader.Id, m.Id)))
                return leader;

            Tick();
        }

        throw new InvalidOperationException("no leader in 20 seconds");
    }

    private bool Carry()
    {
        bool any = false;
        int count = _network.Count;
        for (int i = 0; i < count; i++)
        {
            if (!_network.TryDequeue(out (MemberId From, Message Message) next))
                break;

            (MemberId from, Message message) = next;
            if (Members.TryGetValue(message.To, out TestMember? to) && to.IsPaused && to.IsUp)
            {
                _network.Enqueue((from, message));
                continue;
            }

            any = true;
            if (to is { IsUp: true } && !IsCut(from, message.To) && !Drops(from, message))
            {
                to.Node.Deliver(message);
            }
            else if (Members[from].IsUp)
            {
                Members[from].Node.ReportUnreachable(message.To);
            }
        }

        return any;
    }
}

/// <summary>One member of a <see cref="TestCluster"/>.</summary>
internal sealed class TestMember(TestCluster cluster, MemberId id, MemberBootstrap bootstrap) : Etcd.Server.Peers.IPeerTransport
{
    public static readonly MemberFolders Folders = new("/member/wal", "/member/snap");
    public static readonly WalOptions Wal = new() { SegmentBytes = 64 * 1024 };

    private SteppedHost _host = null!;
    private int _lives;
    private int _received;
    private DateTimeOffset _archiveDue;
    private DateTimeOffset _lastWrite;

    public MemberId Id { get; } = id;

    public SimDisk Disk { get; set; } = new(new SimDiskOptions { Seed = (int)id.Value });

    public ServerMember Member { get; private set; } = null!;

    public MemberNode Node => Member.Node;

    public MvccStore Store => Member.Store;

    public ClusterState State => Member.Cluster;

    public LeaseManager Leases => Member.Leases;

    public StateMachine Machine => Member.State;

    public RecoveredMember Recovered => Member.Recovered;

    public bool IsUp { get; private set; }

    /// <summary>Neither hears, nor ticks, nor runs.</summary>
    public bool IsPaused { get; set; }

    /// <summary>How long each step of its log thread takes; <see cref="TimeSpan.MaxValue"/> for a stalled disk.</summary>
    public TimeSpan DiskLatency { get; set; }

    public bool IsApplyStalled { get; set; }

    public bool IsStoreStalled { get; set; }

    public CheckpointOptions Checkpoints { get; set; } = new() { Entries = TestCluster.CheckpointEntries };

    /// <summary>What the store is said to take.</summary>
    public FakeStoreSize Size { get; } = new();

    /// <summary>How much it may take, from the next boot on.</summary>
    public long QuotaBytes { get; set; } = -1;

    public SpaceQuota Quota => Member.Quota;

    public AlarmStore Alarms => Machine.Alarms;

    /// <summary>What may wait to be applied, from the next boot on.</summary>
    public long UnappliedBytesMax { get; set; } = Limits.UnappliedBytesMax;

    /// <summary>False to behave like etcd, from the next boot on.</summary>
    public bool Extensions { get; set; } = true;

    public RaftNode Raft => (RaftNode)_host.Dependencies.Raft;

    /// <summary>The clock of its machine.</summary>
    public SettableWallClock Clock { get; } = new(cluster.Clock);

    /// <summary>The clock that its node reads, from the next boot on; the machine's unless set.</summary>
    public TimeProvider? NodeClock { get; set; }

    /// <summary>What its last start found wrong with its store.</summary>
    public StoreException? Damage => _host.Dependencies.Corruption;

    /// <summary>How often work was given up because the disk is full.</summary>
    public int TimesFull => Told("the disk is full");

    public int SnapshotsSent { get; private set; }

    public int SnapshotsInstalled { get; private set; }

    public IReadOnlyList<Etcd.Server.Peers.PeerAddress> Peers { get; private set; } = [];

    public void Boot() => Boot(forced: false);

    public void Boot(bool forced)
    {
        _lives++;
        if (_lives > 1)
        {
            // Ids of requests begin with the time of the start, and no machine starts twice in the same moment.
            cluster.Clock.Advance(TimeSpan.FromMilliseconds(1));
        }

        var random = new Random(((int)Id.Value * 1000) + _lives);
        var settings = new MemberSettings(new ServerOptions { QuotaBackendBytes = QuotaBytes, MaxWals = 1, ArchivePace = cluster.Pace, ForceNewCluster = forced })
        {
            ArchiveTarget = (self, _, _) => cluster.Archive?.Invoke(self),
            Folders = Folders,
            Wal = Wal,
            StoreSize = Size,
            Checkpoints = Checkpoints,
            Raft = self => new RaftOptions
            {
                Id = self,
                Random = random.Next,
                Extensions = Extensions,
                CatchUpEntries = TestCluster.CatchUpEntries,
                UnappliedBytesMax = UnappliedBytesMax,
            },
        };
        _host = new SteppedHost(Disk, Clock, this)
        {
            Wrap = dependencies => dependencies with { Clock = NodeClock ?? Clock },
            Calls = new RestorePeers(cluster),
        };
        Member = new ServerMember(settings, _host, new ClusterBootstrap(bootstrap, []));
        // Few of these members are ever stopped, and the runtime would keep each one in memory for its metrics.
        Member.Abandon();
        IsUp = true;
        _archiveDue = default;
        Node.Start();
    }

    /// <summary>How often the member has logged a text.</summary>
    public int Told(string text) => _host.Logged.GetSnapshot().Count(r => r.Message.Contains(text, StringComparison.Ordinal));

    /// <summary>The power fails; <see cref="Boot()"/> starts it again on what is left.</summary>
    public void Crash(CrashKind kind = CrashKind.NothingUnsynced)
    {
        IsUp = false;
        IsPaused = false;
        Disk = Disk.Crash(kind);
    }

    /// <summary>Stops as on SIGTERM, without a handover.</summary>
    public void Stop()
    {
        IsUp = false;
        Task stopped = InOrder(() => Member.DisposeAsync().AsTask());
        // Cancellation callbacks run on the pool.
        Assert.True(SpinWait.SpinUntil(() => !_host.RunAnswers() && stopped.IsCompleted, Patience));
        stopped.GetAwaiter().GetResult();
    }

    /// <summary>Begins an asynchronous call that continues in this member's steps.</summary>
    public T InOrder<T>(Func<T> call) => _host.RunInOrder(call);

    public bool Step()
    {
        if (IsPaused)
            return false;

        bool any = RunLog() | (!IsApplyStalled && Node.RunApplyOnce() == TimeSpan.Zero) | RunDisk() | RunArchive() | _host.RunAnswers();
        if (Node.Failed.Exception?.GetBaseException() is { } failure)
        {
            IsUp = false;
            if (failure is not SimulatedCrashException)
                throw new InvalidOperationException($"member {Id} failed", failure);
        }

        return any;
    }

    private bool RunLog()
    {
        if (cluster.Clock.GetUtcNow() - _lastWrite < DiskLatency)
            return false;

        _lastWrite = cluster.Clock.GetUtcNow();
        return _host.RunIfAwake(MemberStep.Log, Node.RunLogOnce);
    }

    private bool RunArchive()
    {
        if (Member.ArchiveWriter is null || cluster.Clock.GetUtcNow() < _archiveDue)
            return false;

        TimeSpan next = _host.RunInOrder(() => Member.Run(MemberStep.Archive));
        _archiveDue = cluster.Clock.GetUtcNow() + next;
        return next == TimeSpan.Zero;
    }

    private bool RunDisk()
    {
        try
        {
            return !IsStoreStalled && Store.RunDiskOnce();
        }
        catch (Exception e)
        {
            Node.Fail(e);
            return false;
        }
    }

    /// <summary>
    /// Takes another member's state in the place of its own, as a member does that has found damage: what is applied waits, the state comes
    /// as it is at the other one, and is asked to be put in place. The caller runs the cluster.
    /// </summary>
    /// <param name="other">Whose.</param>
    /// <param name="meanwhile">Runs between the other's state and its arrival.</param>
    public Task<bool> TakeStateOf(TestMember other, Action? meanwhile = null)
    {
        Node.HoldApply(default);
        Task<ISnapshotContent> asked = other.Node.ExportAsync();
        other.Node.RunApplyOnce();
        string path = Folders.Snapshots + "/repair.tmp";
        using var state = (Server.Snapshots.State.StateExport)asked.Result;
        Node.HoldApply(state.Index);
        meanwhile?.Invoke();
        using (var file = new DataFileStream(Disk.Open(path, FileOpenMode.CreateOrTruncate)))
            state.WriteTo(file);

        return Node.ReplaceStateAsync(
            state.Index, state.Term, () => new DataFileStream(Disk.Open(path, FileOpenMode.Read)), CancellationToken.None);
    }

    public Task<ApplyOutcome> Put(string key, string value = "v", long lease = 0) => Node.ProposeAsync(RaftCommand.Create(
        RaftCommandKind.Put,
        new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value), Lease = lease }.ToByteArray()));

    public Task<ApplyOutcome> Grant(long lease, long ttl) => Node.ProposeAsync(RaftCommand.Create(
        RaftCommandKind.LeaseGrant, new LeaseGrantRequest { ID = lease, TTL = ttl }.ToByteArray()));

    public string? Get(string key) => Store.TryGet(Encoding.UTF8.GetBytes(key), out ReadOnlyMemory<byte> record, out _)
        ? Encoding.UTF8.GetString(KeyValueFields.Parse(record.Span).Value)
        : null;

    public void Send(ReadOnlySpan<Message> messages)
    {
        foreach (Message message in messages)
        {
            Assert.NotEqual(Id, message.To);
            cluster.Post(Id, message);
        }
    }

    public void SendSnapshot(in Message message, ISnapshotContent content)
    {
        SnapshotsSent++;
        using (content)
        {
            if (!cluster.Members.TryGetValue(message.To, out TestMember? to) || !to.IsUp || cluster.IsCut(Id, message.To))
            {
                Node.ReportSnapshot(message.To, arrived: false);
                return;
            }

            try
            {
                to.Receive(_host.History.WithOwnHistory(message), content);
            }
            catch (SimulatedCrashException)
            {
                to.IsUp = false;
                Node.ReportSnapshot(message.To, arrived: false);
                return;
            }
        }

        Node.ReportSnapshot(message.To, arrived: true);
    }

    public void SetPeers(IReadOnlyList<Etcd.Server.Peers.PeerAddress> peers, IReadOnlyCollection<MemberId> removed) => Peers = peers;

    public TimeSpan? ActiveFor(MemberId member) =>
        cluster.IsCut(Id, member) || !cluster.Members[member].IsUp ? null : TimeSpan.MaxValue;

    private void Receive(Message message, ISnapshotContent content)
    {
        Assert.True(_host.History.AdmitsSnapshot(ref message));
        string path = $"{Folders.Snapshots}/received{++_received}.tmp";
        using (var file = new DataFileStream(Disk.Open(path, FileOpenMode.CreateOrTruncate)))
            content.WriteTo(file);

        using (IDataFile file = Disk.Open(path, FileOpenMode.ReadWrite))
            file.FullSync();

        SnapshotsInstalled++;
        Node.DeliverSnapshot(message, path);
    }
}
