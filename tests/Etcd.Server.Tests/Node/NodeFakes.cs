using Etcd.Server.Io;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Tests.Node;

/// <summary>Answers that the test gives when it wants to.</summary>
internal sealed class QueuedCompletions(List<string>? trace = null) : ICompletionScheduler
{
    private readonly Queue<IThreadPoolWorkItem> _work = new();

    /// <summary>How many batches the calling thread would have answered itself.</summary>
    public int ShortBatches { get; private set; }

    public void Post(IThreadPoolWorkItem work) => _work.Enqueue(work);

    public void RunInline(IThreadPoolWorkItem work)
    {
        ShortBatches++;
        Post(work);
    }

    public bool Run()
    {
        bool any = false;
        while (_work.TryDequeue(out IThreadPoolWorkItem? work))
        {
            any = true;
            trace?.Add("answer");
            work.Execute();
        }

        return any;
    }
}

/// <summary>Peers that hear everything and say nothing.</summary>
internal sealed class RecordingPeers(List<string> trace) : IPeerTransport
{
    public List<Message> Sent { get; } = [];

    public List<(Message Message, ISnapshotContent Content)> Snapshots { get; } = [];

    public IReadOnlyList<PeerAddress> Peers { get; private set; } = [];

    public IReadOnlyCollection<MemberId> Removed { get; private set; } = [];

    /// <summary>Called from inside the send.</summary>
    public Action<Message> Answer { get; set; } = static _ => { };

    public Func<MemberId, TimeSpan?> Active { get; set; } = static _ => null;

    public void Send(ReadOnlySpan<Message> messages)
    {
        foreach (Message message in messages)
        {
            Sent.Add(message with { Entries = message.Entries.ToArray() });
            trace.Add($"send {message.Type} {message.To}");
            Answer(message);
        }
    }

    public void SendSnapshot(in Message message, ISnapshotContent content)
    {
        Snapshots.Add((message, content));
        trace.Add($"send snapshot {message.Snapshot!.Index} {message.To}");
    }

    public void SetPeers(IReadOnlyList<PeerAddress> peers, IReadOnlyCollection<MemberId> removed)
    {
        Peers = peers;
        Removed = removed;
    }

    public TimeSpan? ActiveFor(MemberId member) => Active(member);
}

/// <summary>Snapshots in memory.</summary>
internal sealed class RecordingSnapshots(List<string> trace) : ISnapshotStore
{
    public void Save(Snapshot snapshot, string file) => trace.Add($"save snapshot {snapshot.Index} {file}");

    public Stream OpenDatabase(LogIndex index)
    {
        trace.Add($"open {index}");
        return new MemoryStream([]);
    }

    public void PurgeBefore(LogIndex index) => trace.Add($"purge {index}");

    public void Discard(string file) => trace.Add($"discard {file}");
}

/// <summary>A state that only says what is done with it.</summary>
internal sealed class RecordingState(List<string> trace) : IStateSnapshots
{
    public ConfState Configuration { get; set; } = ConfState.Empty;

    public ReadOnlyMemory<byte> MembershipData => "members"u8.ToArray();

    public ISnapshotContent Export(LogIndex applied, Term term)
    {
        trace.Add($"export {applied} {term}");
        return new Empty();
    }

    /// <summary>What an install ends with, if set.</summary>
    public Exception? InstallFails { get; set; }

    public void Install(Stream content, LogIndex index, Term term)
    {
        trace.Add("install");
        if (InstallFails is { } failure)
            throw failure;
    }

    public void TakeOver(Stream content, CheckpointMark mark, ClusterState.Snapshot members) => trace.Add("take over");

    public void LoadWithoutKeys(StoreFolder folder) => trace.Add("load without keys");

    public void Load(StoreFolder folder) => trace.Add("load");

    private sealed class Empty : ISnapshotContent
    {
        public long Length => 0;

        public void WriteTo(Stream target)
        {
        }

        public void Dispose()
        {
        }
    }
}
