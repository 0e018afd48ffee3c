using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Membership;
using Etcd.Server.Node.Owner;
using Etcd.Server.Node.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Google.Protobuf;
using Member = Etcd.Server.Membership.Member;

namespace Etcd.Server.Tests.Node;

/// <summary>
/// A member of etcd stops at a command that it does not know. So a restore's commands stay out of the log as soon as one may be among the members, also if
/// it is added at the same moment.
/// </summary>
public sealed class RestoreCommandGuardTests
{
    private static readonly Member Me = TestCluster.NewMember(1);

    private readonly Ready _ready = new();
    private readonly Queue<Entry> _committed = [];
    private readonly ClusterState _cluster = new(clusterId: 0);
    private readonly RestoreCommandGuard _guard;
    private readonly RaftNode _raft = new(
        new RaftOptions { Id = Me.Id, Random = static _ => 0 }, new RecoveredLog(default, null, [], default, new ConfState([Me.Id], [])));

    public RestoreCommandGuardTests()
    {
        _guard = new RestoreCommandGuard(_cluster);
        _cluster.Replace([Me], [], null, null);
        _raft.Step(new Message { Type = MessageType.Hup });
        Write();
        Apply();
    }

    [Fact]
    public void A_command_waits_for_the_change_before_it_and_follows_if_the_new_member_knows_it()
    {
        Propose(Change());
        Propose(Put(), Prepare());
        Assert.Equal([EntryType.ConfChange, EntryType.Normal], Write().Select(static entry => entry.Type));
        _guard.Release(_raft);
        Assert.Empty(Write());

        _cluster.Replace([Me, TestCluster.NewMember(2)], [], null, null);
        Apply();
        _guard.Release(_raft);
        Assert.Equal(RaftCommandKind.PrepareState, Kind(Assert.Single(Write())));
        _guard.Release(_raft);
        Assert.Empty(Write());
    }

    [Fact]
    public void A_command_is_dropped_if_a_member_does_not_know_it()
    {
        Propose(Change());
        Propose(Prepare());
        Write();
        _cluster.Replace([Me, TestCluster.NewMember(2) with { HasExtensions = false }], [], null, null);
        Apply();
        _guard.Release(_raft);
        Propose(Prepare(), Put());
        Assert.Equal(RaftCommandKind.Put, Kind(Assert.Single(Write())));
        _cluster.Replace([Me], [], null, null);
        _guard.Release(_raft);
        Assert.Empty(Write());
        Propose(Prepare());
        Assert.Equal(RaftCommandKind.PrepareState, Kind(Assert.Single(Write())));
    }

    /// <summary>The member that proposes the command may have applied more than the leader.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_command_waits_for_committed_entries_that_may_tell_of_an_upgrade(bool isUpgraded)
    {
        _cluster.Replace([Me, TestCluster.NewMember(2) with { HasExtensions = false }], [], null, null);
        Propose(Put());
        Write();
        Propose(Prepare());
        _guard.Release(_raft);
        Assert.Empty(Write());

        _cluster.Replace([Me, TestCluster.NewMember(2) with { HasExtensions = isUpgraded }], [], null, null);
        Apply();
        _guard.Release(_raft);
        Assert.Equal(isUpgraded ? [RaftCommandKind.PrepareState] : [], Write().Select(static entry => Kind(entry)));
        _cluster.Replace([Me], [], null, null);
        _guard.Release(_raft);
        Assert.Empty(Write());
    }

    /// <summary>A lease that has expired may have all of its time after a restore.</summary>
    [Fact]
    public void Leader_decisions_from_before_a_restore_are_not_proposed_after_it()
    {
        var inbox = new ProposalInbox(long.MaxValue);
        var batches = new ProposalBatches(inbox, _guard);
        List<Proposal> refused = [];
        LogIndex before = _raft.Applied;
        Propose(Prepare());
        inbox.Add(Seen(before));
        Assert.False(batches.Propose(_raft, refused));
        Assert.Single(refused);

        Write();
        Apply();
        inbox.Add(Seen(before));
        Assert.False(batches.Propose(_raft, refused));
        Assert.Equal(2, refused.Count);
        inbox.Add(Seen(_raft.Applied));
        inbox.Add(Seen(null));
        Assert.True(batches.Propose(_raft, refused));
        Assert.Equal(2, Write().Count);

        // Both at once: the order in the log would be wrong.
        Apply();
        inbox.Add(new Proposal(8, EntryType.Normal, Prepare().Data, 0, long.MaxValue) { Command = RaftCommand.Create(RaftCommandKind.PrepareState, []) });
        inbox.Add(Seen(_raft.Applied));
        Assert.True(batches.Propose(_raft, refused));
        Assert.Equal(3, refused.Count);
        Assert.Equal(RaftCommandKind.PrepareState, Kind(Assert.Single(Write())));
    }

    private Proposal Seen(LogIndex? index) => new(7, EntryType.Normal, Put().Data, 0, long.MaxValue) { OnlyIn = _raft.Term, Seen = index };

    private static RaftCommandKind Kind(in Entry entry) => (RaftCommandKind)CommandReader.PeekField(entry.Data.Span);

    private static Entry Prepare() => Command(RaftCommandKind.PrepareState, []);

    private static Entry Put() => Command(RaftCommandKind.Put, new PutRequest { Key = ByteString.CopyFromUtf8("k") }.ToByteArray());

    private static Entry Command(RaftCommandKind kind, byte[] payload)
    {
        var command = RaftCommand.Create(kind, payload);
        command.Seal(1, 0);
        return new Entry(default, default, EntryType.Normal, command.Data);
    }

    private static Entry Change() => new(default, default, EntryType.ConfChange, ConfChangeCommand.Add(TestCluster.NewMember(2, isLearner: true)).Encode());

    private void Propose(params Entry[] entries) =>
        Assert.Equal(StepResult.Accepted, _guard.Step(_raft, new Message { Type = MessageType.Prop, From = Me.Id, Entries = entries }));

    /// <summary>Writes the log, and returns what is new in it.</summary>
    private List<Entry> Write()
    {
        _raft.Ready(_ready);
        List<Entry> written = [.. _ready.Entries];
        _ready.CommittedEntries.ForEach(_committed.Enqueue);
        if (written.Count > 0)
            _raft.OnAppended(written[^1].Index, written[^1].Term);

        return written;
    }

    private void Apply()
    {
        Write();
        while (_committed.TryDequeue(out Entry entry))
        {
            if (entry.Type == EntryType.ConfChange)
                _raft.ApplyConfChange(new ConfChange(ConfChangeKind.AddLearner, new MemberId(2)));

            _raft.OnApplied(entry.Index);
        }
    }
}
