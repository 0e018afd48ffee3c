using Etcd.Protocol.Errors;
using Etcd.Server.Integrity;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Tests.Storage;
using Etcd.TestKit;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Integrity;

/// <summary>
/// Goal: members whose data differ are found and named as etcd names them, and nothing else is taken for a difference. Method: one
/// member that checks, others that answer what the test says.
/// </summary>
public sealed class IntegrityTests
{
    private const string Silence = "silence";

    private readonly FakeHashes _hashes = new();
    private readonly FakeLogger _log = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static TheoryData<bool, object[]> AtStart => new()
    {
        { true, [Hash(7)] },
        { true, [Hash(7), Hash(7)] },
        { false, [Hash(8)] },
        { false, [Hash(7), Hash(8)] },
        // Where others stand elsewhere, or say nothing, nothing is known.
        { true, [Hash(8, compacted: 3)] },
        { true, [Silence, EtcdErrors.FutureRevision] },
        { true, [EtcdErrors.Compacted, EtcdErrors.ClusterIdMismatch] },
        { false, [Silence, Hash(8)] },
    };

    [Theory]
    [MemberData(nameof(AtStart))]
    public async Task At_the_start_a_hash_that_contradicts_this_members_counts(bool passes, object[] answers)
    {
        _hashes.Own.Enqueue((Own(7), 10));
        OthersCompactedTo(4, answers);
        Assert.Equal(passes, await InitialCorruptionCheck.PassesAsync(_hashes, _log, Cancel));
        Assert.Equal(passes ? [10L] : [10L, -1L], _hashes.Asked.ToList());
        Assert.Empty(_hashes.Corrupt);
        Assert.Equal(!passes, _log.Collector.Messages.Contains("found different hash values from remote peer"));
    }

    [Theory]
    [InlineData(9, false)]
    [InlineData(10, true)]
    public async Task At_the_start_the_hash_of_a_compaction_to_this_members_revision_proves_nothing(long compacted, bool passes)
    {
        _hashes.Own.Enqueue((Own(7), 10));
        OthersCompactedTo(compacted, Hash(8));
        Assert.Equal(passes, await InitialCorruptionCheck.PassesAsync(_hashes, _log, Cancel));
    }

    [Fact]
    public async Task At_the_start_a_member_that_does_not_tell_its_compaction_proves_nothing()
    {
        _hashes.Own.Enqueue((Own(7), 10));
        Others(static revision => revision < 0 ? EtcdErrors.Timeout : Hash(8));
        Assert.True(await InitialCorruptionCheck.PassesAsync(_hashes, _log, Cancel));
    }

    public static TheoryData<ulong[], object[]> Periodic => new()
    {
        { [], [Hash(7), Hash(7)] },
        { [3], [Hash(7), Hash(8)] },
        // One alarm at a time, as etcd.
        { [2], [Hash(8), Hash(8)] },
        { [2], [Hash(7, revision: 11), Hash(7)] },
        { [3], [Hash(7), Hash(9, compacted: 5)] },
        { [], [Hash(9, compacted: 2), Silence] },
        { [], [EtcdErrors.Compacted, EtcdErrors.FutureRevision] },
    };

    [Theory]
    [MemberData(nameof(Periodic))]
    public async Task The_leader_names_the_first_whose_data_are_wrong(ulong[] corrupt, object[] answers)
    {
        _hashes.Own.Enqueue((Own(7), 10));
        Others(answers);
        await new PeriodicCorruptionCheck(_hashes, _log).RunAsync(Cancel);
        Assert.Equal(corrupt, _hashes.Corrupt.Select(m => m.Value));
    }

    [Theory]
    [InlineData(5, false)]
    [InlineData(6, true)]
    public async Task A_member_with_fewer_revisions_is_compared_at_its_own(uint hash, bool isCorrupt)
    {
        _hashes.Own.Enqueue((Own(7), 10));
        _hashes.Earlier[8] = new HistoryHash(5, 4, 8);
        Others(revision => revision == 0 ? new PeerHash(8, hash, 4, 8) : EtcdErrors.FutureRevision);
        await new PeriodicCorruptionCheck(_hashes, _log).RunAsync(Cancel);
        Assert.Equal(isCorrupt ? [new MemberId(2)] : [], _hashes.Corrupt);
    }

    [Fact]
    public async Task A_leader_whose_own_hash_changes_by_itself_names_itself()
    {
        for (int i = 0; i < 4; i++)
            _hashes.Own.Enqueue((Own((uint)(7 + (i % 2))), 10));

        Others(Hash(7));
        await new PeriodicCorruptionCheck(_hashes, _log).RunAsync(Cancel);
        Assert.Equal([new MemberId(1)], _hashes.Corrupt);
    }

    [Fact]
    public async Task Leader_hash_that_changes_after_a_write_or_compaction_raises_no_alarm()
    {
        _hashes.Own.Enqueue((Own(7), 10));
        _hashes.Own.Enqueue((new HistoryHash(9, 4, 11), 11));
        _hashes.Own.Enqueue((new HistoryHash(9, 4, 11), 11));
        _hashes.Own.Enqueue((new HistoryHash(5, 10, 11), 11));
        Others(revision => revision == 10 ? Hash(7) : new PeerHash(11, 9, 4, revision));
        var check = new PeriodicCorruptionCheck(_hashes, _log);
        await check.RunAsync(Cancel);
        await check.RunAsync(Cancel);
        Assert.Equal([10L, 11L], _hashes.Asked);
        Assert.Empty(_hashes.Corrupt);
    }

    /// <summary>The hash that a compaction leaves may differ from that of the same revision before it.</summary>
    [Fact]
    public async Task Mismatch_that_does_not_recur_raises_no_alarm()
    {
        int asked = 0;
        _hashes.Own.Enqueue((Own(7), 10));
        Others(_ => asked++ == 0 ? Hash(8) : Hash(7));
        await new PeriodicCorruptionCheck(_hashes, _log).RunAsync(Cancel);
        Assert.Equal(2, asked);
        Assert.Empty(_hashes.Corrupt);
        Assert.Contains("same compact revision then hashes must match", _log.Collector.Messages);
    }

    [Fact]
    public async Task A_leader_that_cannot_be_sure_to_lead_says_nothing()
    {
        _hashes.Own.Enqueue((Own(7), 10));
        Others(Hash(8));
        _hashes.LinearizeFails = EtcdErrors.LeaderChanged;
        await Assert.ThrowsAsync<EtcdErrorException>(() => new PeriodicCorruptionCheck(_hashes, _log).RunAsync(Cancel));
        Assert.Empty(_hashes.Corrupt);
    }

    public static TheoryData<ulong[], object[]> OfCompactions => new()
    {
        { [], [Hash(7), Hash(7)] },
        { [3], [Hash(7), Hash(8)] },
        // The majority is right, whoever leads.
        { [1], [Hash(8), Hash(8)] },
        // Without one nobody can be named.
        { [0], [Hash(8), Hash(9)] },
        { [0], [Hash(8)] },
        { [0], [Hash(8), Silence] },
        { [4, 5], [Hash(7), Hash(7), Hash(8), Hash(9)] },
        { [], [Hash(8, compacted: 3), Hash(7)] },
        { [], [EtcdErrors.Compacted, Silence] },
    };

    [Theory]
    [MemberData(nameof(OfCompactions))]
    public async Task Member_that_differs_from_the_majority_after_a_compaction_is_reported(ulong[] corrupt, object[] answers)
    {
        _hashes.Compactions.Add(Own(7));
        Others(answers);
        await new CompactionHashCheck(_hashes, TimeSpan.FromSeconds(7), _log).RunAsync(Cancel);
        Assert.Equal(corrupt, _hashes.Corrupt.Select(m => m.Value).Order());
        Assert.Contains("finished compaction hash check", _log.Collector.Messages);
    }

    /// <summary>Where nothing is left its hash from before the compaction is another one.</summary>
    [Fact]
    public async Task Member_that_has_not_reached_the_compaction_is_never_reported()
    {
        MvccStore[] stores = [Emptied(), Emptied(), Emptied()];
        stores[0].CompactNow(3);
        stores[1].CompactNow(3);
        _hashes.Compactions.Add(stores[0].CompactionHashes[^1]);
        for (int i = 1; i < stores.Length; i++)
        {
            MvccStore store = stores[i];
            _hashes.Peers[(ulong)i + 1] = revision => store.HashKv(revision, out HistoryHash hash, out long current) == ReadStatus.Ok
                ? new PeerHash(current, hash.Hash, hash.CompactRevision, hash.Revision)
                : EtcdErrors.Compacted;
        }

        var check = new CompactionHashCheck(_hashes, TimeSpan.FromSeconds(7), _log);
        await check.RunAsync(Cancel);
        await check.RunAsync(Cancel);
        Assert.Empty(_hashes.Corrupt);
        stores[2].CompactNow(3);
        await check.RunAsync(Cancel);
        Assert.Empty(_hashes.Corrupt);
        _hashes.Asked.Clear();
        await check.RunAsync(Cancel);
        Assert.Empty(_hashes.Asked);
    }

    [Fact]
    public async Task A_hash_that_was_equal_everywhere_is_not_asked_for_again()
    {
        var check = new CompactionHashCheck(_hashes, TimeSpan.FromSeconds(7), _log);
        await check.RunAsync(Cancel);
        Assert.Empty(_log.Collector.Messages);
        _hashes.Compactions.AddRange([new HistoryHash(5, -1, 5), new HistoryHash(7, 5, 10)]);
        Others(revision => revision == 10 ? new PeerHash(20, 7, 5, 10) : new PeerHash(20, 5, -1, 5));
        await check.RunAsync(Cancel);
        await check.RunAsync(Cancel);
        Assert.Equal([10L], _hashes.Asked);
        _hashes.Compactions.Add(new HistoryHash(8, 10, 15));
        Others(_ => new PeerHash(20, 8, 10, 15));
        await check.RunAsync(Cancel);
        Assert.Equal([10L, 15L], _hashes.Asked);
    }

    [Fact]
    public async Task Where_somebody_lacks_the_newest_hash_an_older_one_is_compared()
    {
        _hashes.Compactions.AddRange([new HistoryHash(5, -1, 5), new HistoryHash(7, 5, 10)]);
        Others(revision => revision == 10 ? EtcdErrors.FutureRevision : new PeerHash(6, 5, -1, 5));
        var check = new CompactionHashCheck(_hashes, TimeSpan.FromSeconds(7), _log);
        await check.RunAsync(Cancel);
        await check.RunAsync(Cancel);
        // The newest is asked for again, the older one is done with.
        Assert.Equal([10L, 5L, 10L], _hashes.Asked);
        Assert.Empty(_hashes.Corrupt);
    }

    [Fact]
    public async Task Hash_checks_on_a_single_member_report_no_corruption()
    {
        _hashes.Compactions.Add(Own(7));
        _hashes.Own.Enqueue((Own(7), 10));
        await new CompactionHashCheck(_hashes, TimeSpan.FromSeconds(7), _log).RunAsync(Cancel);
        await new PeriodicCorruptionCheck(_hashes, _log).RunAsync(Cancel);
        Assert.Empty(_hashes.Corrupt);
    }

    private static MvccStore Emptied()
    {
        var store = new MvccStore();
        store.Put("a", "b");
        store.CompactNow(2);
        store.Delete("a");
        return store;
    }

    private static HistoryHash Own(uint hash) => new(hash, 4, 10);

    private static object Hash(uint hash, long compacted = 4, long revision = 10) => new PeerHash(revision, hash, compacted, 10);

    private void Others(params object[] answers) => OthersCompactedTo(10, answers);

    private void OthersCompactedTo(long compacted, params object[] answers)
    {
        for (int i = 0; i < answers.Length; i++)
        {
            object answer = answers[i];
            // A negative revision asks only for the compaction revision.
            _hashes.Peers[(ulong)i + 2] = revision => revision < 0 && answer is PeerHash ? Hash(0, compacted) : answer;
        }
    }

    private void Others(Func<long, object> answer) => _hashes.Peers[2] = answer;
}
