using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.TestKit;
using Etcd.TestKit.Disk;
using Etcd.TestKit.Members;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Lifecycle.Bootstrap;

/// <summary>
/// Goal: a member without data takes part only if it never did under its id, and the others can tell that later. Method: the rule against all majorities of
/// small clusters; the questions against members that answer as the test says, on a fake clock.
/// </summary>
public sealed class FirstStartTests
{
    private static readonly FirstStartResponse Empty = new(IsEmpty: true, HasTakenPart: false);
    private static readonly FirstStartResponse HasData = new(IsEmpty: false, HasTakenPart: false);
    private static readonly FirstStartResponse KnowsIt = new(IsEmpty: false, HasTakenPart: true);

    private readonly SimDisk _disk = new();
    private readonly FakeTimeProvider _clock = new();
    private readonly FakeLogCollector _log = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>The members that remember a start are a majority with the one that starts; those that must answer are one of the others.</summary>
    [Fact]
    public void Some_member_that_must_answer_remembers_the_start()
    {
        for (int others = 1; others <= 8; others++)
        {
            int witnesses = FirstStartCheck.Witnesses(others);
            Assert.True(witnesses + 1 > (others + 1) / 2);
            int mustAnswer = Enumerable.Range(0, others + 1).First(n => Decide(mayBeNew: true, [.. Enumerable.Repeat(HasData, n), .. new FirstStartResponse?[others - n]]) == LifecycleStep.Join);
            Assert.True(witnesses + mustAnswer > others, $"with {others} others, {mustAnswer} answers may miss all {witnesses} that know");
            // Not more than the others need to go on without it.
            Assert.Equal((others / 2) + 1, mustAnswer);
        }
    }

    [Fact]
    public void A_majority_of_empty_members_may_begin_but_only_if_the_rest_is_given_up()
    {
        Assert.Equal(LifecycleStep.Wait, Decide(mayBeNew: true, null, null));
        Assert.Equal(LifecycleStep.Wait, Decide(mayBeNew: false, Empty, null));
        Assert.Equal(LifecycleStep.Found, Decide(mayBeNew: true, Empty, null));
        Assert.Equal(LifecycleStep.Wait, Decide(mayBeNew: true, HasData, null));
        Assert.Equal(LifecycleStep.Found, Decide(mayBeNew: true, Empty, HasData));
        Assert.Equal(LifecycleStep.Replace, Decide(mayBeNew: true, Empty, KnowsIt));
        Assert.Equal(LifecycleStep.Wait, Decide(mayBeNew: true, Empty, HasData, null, null));
    }

    /// <summary>
    /// Two of five have lost their disks, and of the three with a write only one is left, which does not answer. What the other lost one says proves nothing:
    /// with it and the two that lack the write, this one would be a majority.
    /// </summary>
    [Fact]
    public void Members_that_may_have_lost_their_data_are_no_witnesses()
    {
        Assert.Equal(LifecycleStep.Wait, Decide(mayBeNew: true, HasData, HasData, Empty, null));
        Assert.Equal(LifecycleStep.Join, Decide(mayBeNew: true, HasData, HasData, HasData, null));
    }

    /// <summary>Otherwise an ordinary first start could hang.</summary>
    [Fact]
    public void If_all_answer_nobody_waits()
    {
        for (int others = 1; others <= 8; others++)
        {
            for (int empty = 0; empty <= others; empty++)
            {
                FirstStartResponse?[] answers = [.. Enumerable.Repeat(Empty, empty), .. Enumerable.Repeat(HasData, others - empty)];
                Assert.Contains(Decide(mayBeNew: true, answers), (LifecycleStep[])[LifecycleStep.Found, LifecycleStep.Join]);
            }
        }
    }

    [Fact]
    public async Task Members_that_start_together_do_not_wait()
    {
        Task<bool> asked = Check(Empty, Empty).MayParticipateAsync(Cancel);
        Assert.True(await asked);
        Assert.Equal(default, _clock.GetUtcNow() - _clock.Start);
    }

    [Fact]
    public async Task An_absent_member_is_given_three_seconds()
    {
        Task<bool> asked = Check(Empty, null).MayParticipateAsync(Cancel);
        while (!asked.IsCompleted)
            _clock.Advance(TimeSpan.FromMilliseconds(10));

        Assert.True(await asked);
        Assert.InRange(_clock.GetUtcNow() - _clock.Start, TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(4));
    }

    /// <summary>One that has data and does not know this member proves nothing alone: it may be behind.</summary>
    [Fact]
    public async Task Awaited_members_are_logged_once()
    {
        using var stop = new CancellationTokenSource();
        Task<bool> asked = Check(HasData, null, null, null).MayParticipateAsync(stop.Token);
        for (int i = 0; i < 1000; i++)
            _clock.Advance(TimeSpan.FromMilliseconds(10));

        Assert.False(asked.IsCompleted);
        FakeLogRecord line = Assert.Single(_log.GetSnapshot());
        Assert.Equal("waiting for other members before the first start", line.Message);
        Assert.Contains("nobody answers", line.GetStructuredStateValue("waitingFor"), StringComparison.Ordinal);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => asked);
    }

    /// <summary>Another one was empty with this one, and has started since. Without the third, the two must still come together.</summary>
    [Fact]
    public async Task A_member_that_told_of_its_start_counts_as_empty()
    {
        new StartRecords(_disk, "/member", syncs: true).Answer(new FirstStartRequest(new MemberId(1), "first"), isEmpty: true, isKnown: false);
        Task<bool> asked = Check(HasData, null).MayParticipateAsync(Cancel);
        while (!asked.IsCompleted)
            _clock.Advance(TimeSpan.FromMilliseconds(10));

        Assert.True(await asked);
    }

    /// <summary>Of five, two have begun, one is about to, and one is away.</summary>
    [Fact]
    public async Task A_member_that_was_empty_is_asked_again()
    {
        FirstStartResponse?[] answers = [HasData, HasData, Empty, null];
        Task<bool> asked = Check(answers).MayParticipateAsync(Cancel);
        for (int i = 0; i < 1000; i++)
            _clock.Advance(TimeSpan.FromMilliseconds(10));

        Assert.False(asked.IsCompleted);
        answers[2] = HasData;
        while (!asked.IsCompleted)
            _clock.Advance(TimeSpan.FromMilliseconds(10));

        Assert.True(await asked);
    }

    /// <summary>Its first question was answered before the crash; by now the others may have data, and one may be away.</summary>
    [Fact]
    public async Task Interrupted_start_resumes()
    {
        new StartRecords(_disk, "/member", syncs: true).Begin(new MemberId(9), "mine");
        SimDisk after = _disk.Crash(CrashKind.NothingUnsynced, new SimDiskOptions());
        Assert.True(await Check(after, HasData, null).MayParticipateAsync(Cancel));
    }

    [Fact]
    public void A_start_is_remembered_and_another_one_of_the_same_member_is_a_loss()
    {
        var starts = new StartRecords(_disk, "/data/member", syncs: true);
        var member = new MemberId(0xabc);
        Assert.False(starts.Answer(new FirstStartRequest(member, ""), isEmpty: true, isKnown: false).HasTakenPart);
        Assert.False(starts.Answer(new FirstStartRequest(member, "one"), isEmpty: true, isKnown: false).HasTakenPart);
        starts = new StartRecords(_disk.Crash(CrashKind.NothingUnsynced, new SimDiskOptions()), "/data/member", syncs: true);
        Assert.False(starts.Answer(new FirstStartRequest(member, "one"), isEmpty: false, isKnown: false).HasTakenPart);
        Assert.True(starts.Answer(new FirstStartRequest(member, "two"), isEmpty: false, isKnown: false).HasTakenPart);
        Assert.True(starts.Answer(new FirstStartRequest(member, ""), isEmpty: false, isKnown: false).HasTakenPart);
        Assert.True(starts.Answer(new FirstStartRequest(new MemberId(0xdef), "one"), isEmpty: false, isKnown: true).HasTakenPart);
    }

    /// <summary>Null is a member that has not answered.</summary>
    private static LifecycleStep Decide(bool mayBeNew, params FirstStartResponse?[] answers) =>
        LifecycleRules.Decide(new(), new UnusedIdFacts(answers.Length, [.. answers.OfType<FirstStartResponse>()], Begun: 0, mayBeNew)).Step;

    private FirstStartCheck Check(params FirstStartResponse?[] answers) => Check(_disk, answers);

    private FirstStartCheck Check(SimDisk disk, params FirstStartResponse?[] answers) => new(
        new LifecycleDependencies(new(), disk, new Others(answers), Reports: null!, _clock, _log.Factory.CreateLogger("first start"))
        {
            Starts = new StartRecords(disk, "/member", syncs: true),
        },
        new MemberId(9),
        [.. answers.Select(static (_, i) => new Member(new MemberId((ulong)i + 1), [$"{i}"], IsLearner: false, "", []))],
        isNewCluster: true);

    private sealed class Others(FirstStartResponse?[] answers) : UnreachablePeers
    {
        private int _asked;

        public override Task<FirstStartResponse> AskFirstStartAsync(IReadOnlyList<string> urls, FirstStartRequest question, CancellationToken cancellation) =>
            answers[int.Parse(urls[0], System.Globalization.CultureInfo.InvariantCulture)] is { } response
                ? Task.FromResult(response)
                : Task.FromException<FirstStartResponse>(new PeerCallException($"nobody answers question {++_asked}"));
    }
}
