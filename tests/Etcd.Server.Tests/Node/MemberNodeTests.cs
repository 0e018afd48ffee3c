using System.Text;
using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Apply;
using Etcd.Server.Commands;
using Etcd.Server.Lease;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Node.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Node;

/// <summary>
/// The order in which things happen, seen by recording fakes: written, synced, applied, published, answered. All steps are
/// called by the test, so every interleaving here is the one that is written down.
/// </summary>
public sealed class MemberNodeTests : IMemberEvents
{
    private readonly List<string> _trace = [];
    private readonly RecordingLog _log;
    private readonly RecordingMachine _machine;
    private readonly QueuedCompletions _completions;
    private readonly FakeTimeProvider _clock = new();
    private readonly RecordingState _state;
    private MemberNode _node;
    private bool _applyWoken;

    public MemberNodeTests()
    {
        _log = new RecordingLog(_trace);
        _machine = new RecordingMachine(_trace);
        _completions = new QueuedCompletions(_trace);
        _state = new RecordingState(_trace);
        _node = NewNode(new NodeOptions());
    }

    private MemberNode NewNode(NodeOptions options)
    {
        var raft = new RaftNode(
            new RaftOptions { Id = new MemberId(1), Random = static _ => 0 },
            new RecoveredLog(default, null, [], default, new ConfState([new MemberId(1)], [])));
        return new MemberNode(new NodeDependencies
        {
            Options = options,
            Raft = raft,
            Log = _log,
            Snapshots = new RecordingSnapshots(_trace),
            Machine = _machine,
            State = _state,
            Cluster = Alone(),
            Leases = new LeaseManager(_clock),
            Peers = new RecordingPeers(_trace),
            CompletionScheduler = _completions,
            Ids = new RequestIds(new MemberId(1), DateTimeOffset.UnixEpoch),
            Admission = new AdmissionControl(MemoryBudget.Unlimited, TimeProvider.System, NullLogger.Instance),
            Clock = _clock,
            Events = this,
        });
    }

    void IMemberEvents.OnApplyWork() => _applyWoken = true;

    [Fact]
    public async Task A_request_is_answered_only_after_it_is_synced_applied_and_published()
    {
        Lead();
        Task<ApplyOutcome> put = _node.ProposeAsync(Command("a"));
        Assert.False(put.IsCompleted);
        _node.RunLogOnce();
        _completions.Run();
        ApplyOutcome outcome = await put;
        Assert.Equal(7, outcome.Revision);
        Assert.Equal(["append 2", "sync", "apply 2", "publish 2", "answer"], _trace);
    }

    [Theory]
    [InlineData(typeof(InvalidDataException))]
    [InlineData(typeof(IOException))]
    public async Task Failed_state_install_leaves_the_member_unchanged(Type failure)
    {
        Lead();
        _state.InstallFails = (Exception)Activator.CreateInstance(failure)!;
        Task<bool> replacing = ReplaceAsync(static () => Stream.Null);
        Assert.Equal(failure, (await Record.ExceptionAsync(() => replacing))?.GetType());
        Assert.IsType<IOException>(await Record.ExceptionAsync(() => ReplaceAsync(static () => throw new IOException("unreadable"))));
        Assert.False(_node.Failed.IsCompleted);
        _state.InstallFails = null;
        Assert.True(await ReplaceAsync(static () => Stream.Null));
        Task<ApplyOutcome> put = _node.ProposeAsync(Command("a"));
        Drain();
        Assert.True(put.IsCompletedSuccessfully);
    }

    [Fact]
    public async Task Failure_with_an_unknown_outcome_stops_the_member_and_fails_waiting_requests()
    {
        Lead();
        _state.InstallFails = new InvalidOperationException("half way");
        Task<bool> replacing = ReplaceAsync(static () => Stream.Null);
        IOException told = await Assert.ThrowsAsync<IOException>(() => replacing);
        Assert.Same(_state.InstallFails, told.InnerException);
        Assert.Same(_state.InstallFails, (await Assert.ThrowsAsync<InvalidOperationException>(() => _node.Failed)));
        // Nobody waits for what will not come.
        Assert.False(await ReplaceAsync(static () => Stream.Null));
    }

    private Task<bool> ReplaceAsync(Func<Stream> open)
    {
        Task<bool> replacing = _node.ReplaceStateAsync(_node.Applied, _node.Term, open, CancellationToken.None);
        _node.RunApplyOnce();
        return replacing;
    }

    [Fact]
    public void Requests_that_arrive_during_a_sync_share_the_next_one()
    {
        Lead();
        Task<ApplyOutcome> first = _node.ProposeAsync(Command("a"));
        List<Task<ApplyOutcome>> later = [];
        _log.DuringSync = () => later.AddRange([_node.ProposeAsync(Command("b")), _node.ProposeAsync(Command("c"))]);
        Drain();
        Assert.True(first.IsCompletedSuccessfully);
        Assert.All(later, t => Assert.True(t.IsCompletedSuccessfully));
        Assert.Equal(["append 2", "sync", "append 3 4", "sync"], _trace.Where(t => t.StartsWith("append", StringComparison.Ordinal) || t == "sync"));
    }

    [Fact]
    public void Applying_a_batch_does_not_delay_the_requests_after_it()
    {
        Lead();
        _ = _node.ProposeAsync(Command("a"));
        _log.DuringSync = () => _ = _node.ProposeAsync(Command("b"));
        _applyWoken = false;
        _node.RunLogOnce();
        Assert.True(_applyWoken);
        Assert.DoesNotContain("apply 2", _trace);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(16, true)]
    [InlineData(17, false)]
    public void A_sole_voters_log_thread_applies_and_answers_a_few_requests_itself(int calls, bool isInline)
    {
        Lead();
        for (int i = 0; i < calls; i++)
            Trampoline.Run(_ => _node.ProposeAsync(Command("a")), null);

        _applyWoken = false;
        Assert.True(_node.RunLogOnce());
        Assert.Equal((isInline, !isInline), (_trace.Contains("apply 2"), _applyWoken));
        Drain();
        Assert.Equal(isInline ? 1 : 0, _completions.ShortBatches);
    }

    [Fact]
    public async Task A_failed_sync_answers_nobody_with_success_and_ends_the_member()
    {
        Lead();
        Task<ApplyOutcome> put = _node.ProposeAsync(Command("a"));
        _log.SyncFails = true;
        Assert.False(_node.RunLogOnce());
        _completions.Run();
        EtcdErrorException error = await Assert.ThrowsAsync<EtcdErrorException>(() => put);
        Assert.Equal(EtcdErrors.Stopped, error.Error);
        Assert.True(_node.Failed.IsFaulted);
        Assert.DoesNotContain("apply 2", _trace);
        await Assert.ThrowsAsync<EtcdErrorException>(() => _node.ProposeAsync(Command("b")));
        _log.SyncFails = false;
        Assert.False(_node.RunLogOnce());
    }

    [Fact]
    public async Task A_refusal_of_the_state_machine_is_the_requests_error()
    {
        Lead();
        _machine.Refuse = EtcdErrors.LeaseNotFound;
        Task<ApplyOutcome> put = _node.ProposeAsync(Command("a"));
        Drain();
        EtcdErrorException error = await Assert.ThrowsAsync<EtcdErrorException>(() => put);
        Assert.Equal(EtcdErrors.LeaseNotFound, error.Error);
        Assert.Equal(new LogIndex(2), _node.Applied);
    }

    [Fact]
    public async Task A_request_that_nobody_applies_times_out()
    {
        // Nothing is written: the proposal waits, is not lost, and the client is told in time.
        Task<ApplyOutcome> put = _node.ProposeAsync(Command("a"));
        _clock.Advance(new NodeOptions().RequestTimeout + TimeSpan.FromMilliseconds(1));
        for (int i = 0; i < 5; i++)
            _node.Tick();

        _node.RunLogOnce();
        _completions.Run();
        EtcdErrorException error = await Assert.ThrowsAsync<EtcdErrorException>(() => put);
        Assert.Equal(EtcdErrors.Timeout, error.Error);
    }

    [Fact]
    public async Task Requests_time_out_while_a_sync_hangs()
    {
        Lead();
        Task<ApplyOutcome> put = _node.ProposeAsync(Command("a"));
        _log.DuringSync = () =>
        {
            _clock.Advance(new NodeOptions().RequestTimeout + TimeSpan.FromMilliseconds(1));
            for (int i = 0; i < 5; i++)
                _node.Tick();

            _completions.Run();
            Assert.True(put.IsFaulted);
        };
        Drain();
        EtcdErrorException error = await Assert.ThrowsAsync<EtcdErrorException>(() => put);
        Assert.Equal(EtcdErrors.Timeout, error.Error);
        Assert.False(_node.Failed.IsFaulted);
        Assert.Contains("apply 2", _trace);
    }

    [Fact]
    public void Nothing_is_applied_after_an_entry_that_failed_to_apply()
    {
        Lead();
        _machine.FailsAt = new LogIndex(2);
        _ = _node.ProposeAsync(Command("a"));
        _ = _node.ProposeAsync(Command("b"));
        Drain();
        Assert.True(_node.Failed.IsFaulted);
        Assert.DoesNotContain("apply 3", _trace);
        Assert.DoesNotContain(_trace, t => t.StartsWith("publish", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Proposals_before_the_election_are_taken_after_it()
    {
        Task<ApplyOutcome> put = _node.ProposeAsync(Command("a"));
        Lead(clearTrace: false);
        Drain();
        Assert.Equal(7, (await put).Revision);
    }

    [Fact]
    public async Task A_too_large_request_is_refused_and_changes_nothing()
    {
        Lead();
        Task<ApplyOutcome> put = _node.ProposeAsync(RaftCommand.Create(RaftCommandKind.Put, new byte[Limits.RequestBytesMax]));
        EtcdErrorException error = await Assert.ThrowsAsync<EtcdErrorException>(() => put);
        Assert.Equal(EtcdErrors.RequestTooLarge, error.Error);
        Drain();
        Assert.Empty(_trace);
    }

    [Fact]
    public async Task Too_many_committed_and_unapplied_entries_refuse_all_but_cleanups()
    {
        Lead();
        for (int i = 0; i < (int)Limits.CommittedApplyGapMax + 1; i++)
            _ = _node.ProposeAsync(Command("a"));

        while (_node.RunLogOnce())
        {
        }

        Assert.True(_node.Committed > _node.Applied + Limits.CommittedApplyGapMax);
        EtcdErrorException error = await Assert.ThrowsAsync<EtcdErrorException>(() => _node.ProposeAsync(Command("b")));
        Assert.Equal(EtcdErrors.TooManyRequests, error.Error);
        RaftCommand cleanup = Command("b");
        cleanup.IsCleanup = true;
        Task<ApplyOutcome> cleaned = _node.ProposeAsync(cleanup);
        Drain();
        Assert.True(cleaned.IsCompletedSuccessfully);
        Task<ApplyOutcome> accepted = _node.ProposeAsync(Command("c"));
        Drain();
        Assert.True(accepted.IsCompletedSuccessfully);
    }

    /// <summary>etcd_server_slow_apply_total.</summary>
    [Theory]
    [InlineData(100, 0)]
    [InlineData(101, 1)]
    public async Task A_request_that_takes_long_to_apply_is_counted_as_slow(int milliseconds, long expected)
    {
        Lead();
        _machine.DuringApply = () => _clock.Advance(TimeSpan.FromMilliseconds(milliseconds));
        Task<ApplyOutcome> put = _node.ProposeAsync(Command("a"));
        Drain();
        await put;
        Assert.Equal(expected, _node.Metrics.SlowApplies.Value);
    }

    [Fact]
    public async Task Waiting_requests_are_bounded_in_bytes()
    {
        // The election's write is under way: nothing is taken, so all of it waits.
        byte[] large = new byte[1024 * 1024];
        Task<ApplyOutcome> last;
        int count = 0;
        do
        {
            last = _node.ProposeAsync(RaftCommand.Create(RaftCommandKind.Put, large));
        }
        while (!last.IsCompleted && ++count * (long)large.Length < 2 * Limits.ProposalQueueBytesMax);

        EtcdErrorException error = await Assert.ThrowsAsync<EtcdErrorException>(() => last);
        Assert.Equal(EtcdErrors.TooManyRequests, error.Error);
        Lead(clearTrace: false);
        Task<ApplyOutcome> accepted = _node.ProposeAsync(Command("b"));
        Drain();
        Assert.True(accepted.IsCompletedSuccessfully);
    }

    [Fact]
    public async Task A_linearizable_read_waits_for_what_is_committed_and_not_for_more()
    {
        Task early = _node.LinearizeAsync(TestContext.Current.CancellationToken).AsTask();
        Assert.False(early.IsCompleted);
        Lead();
        await early;
        Assert.True(_node.LinearizeAsync(TestContext.Current.CancellationToken).AsTask().IsCompletedSuccessfully);
        _ = _node.ProposeAsync(Command("a"));
        _log.DuringSync = () => _ = _node.ProposeAsync(Command("b"));
        _node.RunLogOnce();
        Assert.True(_node.Committed > _node.Applied);
        Task read = _node.LinearizeAsync(TestContext.Current.CancellationToken).AsTask();
        Assert.False(read.IsCompleted);
        Drain();
        await read;
    }

    [Fact]
    public async Task Stop_fails_all_waiting_requests()
    {
        Task<ApplyOutcome> put = _node.ProposeAsync(Command("a"));
        Task applied = _node.WhenApplied(new LogIndex(99));
        _node.Stop();
        _completions.Run();
        Assert.Equal(EtcdErrors.Stopped, (await Assert.ThrowsAsync<EtcdErrorException>(() => put)).Error);
        Assert.Equal(EtcdErrors.Stopped, (await Assert.ThrowsAsync<EtcdErrorException>(() => applied)).Error);
    }

    [Fact]
    public async Task A_failure_elsewhere_ends_the_member_and_is_its_cause()
    {
        Lead();
        Task<ApplyOutcome> put = _node.ProposeAsync(Command("a"));
        var cause = new InvariantException("a watcher is in one index at a time");
        _node.Fail(cause);
        _completions.Run();
        Assert.Equal(EtcdErrors.Stopped, (await Assert.ThrowsAsync<EtcdErrorException>(() => put)).Error);
        Assert.Same(cause, await Assert.ThrowsAsync<InvariantException>(() => _node.Failed));
        Assert.False(_node.RunLogOnce());
    }

    [Fact]
    public void Requests_with_the_same_slot_do_not_take_each_others_answers()
    {
        Lead();
        var waiting = new PendingRequests();
        Proposal first = Waiting(5), second = Waiting(5 + 65536), third = Waiting(5 + (2 * 65536));
        foreach (Proposal proposal in new[] { first, second, third })
            waiting.Add(proposal);

        Assert.True(waiting.TryTake(second.Id, out Proposal taken));
        Assert.Same(second, taken);
        Assert.False(waiting.TryTake(second.Id, out _));
        Assert.True(waiting.TryTake(first.Id, out taken));
        Assert.Same(first, taken);
        var expired = new List<Proposal>();
        waiting.TakeExpired(before: 6, expired);
        Assert.Empty(expired);
        waiting.TakeExpired(before: 200_000, expired);
        Assert.Same(third, Assert.Single(expired));
    }

    [Fact]
    public void A_request_after_an_idle_time_expires_too()
    {
        var waiting = new PendingRequests();
        for (ulong id = 5; id < 8; id++)
        {
            var expired = new List<Proposal>();
            waiting.TakeExpired(before: 100, expired);
            Assert.Empty(expired);
            Proposal late = Waiting(id);
            waiting.Add(late);
            waiting.TakeExpired(before: 1, expired);
            Assert.Empty(expired);
            waiting.TakeExpired(before: 100, expired);
            Assert.Same(late, Assert.Single(expired));
        }
    }

    [Theory]
    [InlineData(4)]
    [InlineData(1 << 11)]
    [InlineData(1 << 16)]
    public void Each_request_expires_at_its_deadline_wherever_it_waits(int slots)
    {
        var waiting = new PendingRequests(slots);
        ulong[] ids = [1, 511, 512, 513, 2047, 2048, 40_000, 65_535, 65_536, 65_537, 70_000, 131_071];
        foreach (ulong id in ids)
            waiting.Add(Waiting(id));

        var taken = new List<Proposal>();
        foreach (ulong id in ids[..^3])
        {
            waiting.TakeExpired(before: (long)id + 1, taken);
            Assert.Equal(id, Assert.Single(taken).Id);
            taken.Clear();
        }

        waiting.TakeAll(taken);
        Assert.Equal(ids[^3..], taken.Select(proposal => proposal.Id).Order());
    }

    private static ClusterState Alone()
    {
        var cluster = new ClusterState(1);
        cluster.Put(new Member(new MemberId(1), ["http://one:2380"], IsLearner: false, "one", []));
        return cluster;
    }

    private static RaftCommand Command(string text) => RaftCommand.Create(RaftCommandKind.Put, Encoding.UTF8.GetBytes(text));

    private static Proposal Waiting(ulong id) => new(id, EntryType.Normal, default, began: 0, deadline: (long)id);

    private void Lead(bool clearTrace = true)
    {
        _node.Start();
        Drain();
        Assert.Equal(new MemberId(1), _node.Leader);
        if (clearTrace)
            _trace.Clear();
    }

    private void Drain()
    {
        while (_node.RunLogOnce() || _node.RunApplyOnce() == TimeSpan.Zero || _completions.Run())
        {
        }
    }

    private sealed class RecordingLog(List<string> trace) : ILogStore
    {
        public Action? DuringSync { get; set; }

        public bool SyncFails { get; set; }

        public void Append(HardState? hardState, ReadOnlySpan<Entry> entries) =>
            trace.Add("append " + string.Join(' ', entries.ToArray().Select(e => e.Index)));

        public void SaveSnapshot(Snapshot snapshot) => trace.Add($"mark {snapshot.Index}");

        public void Sync()
        {
            if (SyncFails)
                throw new IOException("the disk is gone");

            trace.Add("sync");
            Action? during = DuringSync;
            DuringSync = null;
            during?.Invoke();
        }

        public bool PrepareAhead() => false;
    }

    private sealed class RecordingMachine(List<string> trace) : IStateMachine
    {
        public EtcdError? Refuse { get; set; }

        public LogIndex? FailsAt { get; set; }

        public Action DuringApply { get; set; } = static () => { };

        public bool NeedsMaintenance => false;

        public ApplyOutcome? Apply(in Entry entry, out ulong requestId)
        {
            requestId = 0;
            if (entry.Data.IsEmpty)
                return null;

            trace.Add($"apply {entry.Index}");
            DuringApply();
            Invariant.Check(entry.Index != FailsAt, "the test lets this entry be applied");
            requestId = CommandReader.Read(entry.Data).RequestId;
            return Refuse is null ? new ApplyOutcome(7) : new ApplyOutcome(Refuse, 7);
        }

        public ApplyOutcome ApplyConfChange(in Entry entry, out ulong requestId, out ConfChange change) =>
            throw new InvariantException("no test here changes the membership");

        public void Publish(LogIndex applied) => trace.Add($"publish {applied}");

        public void Abandon() => trace.Add("abandon");

        public TimeSpan Maintain() => Timeout.InfiniteTimeSpan;
    }
}
