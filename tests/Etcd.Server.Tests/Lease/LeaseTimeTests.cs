using Etcd.Server.Lease;

namespace Etcd.Server.Tests.Lease;

/// <summary>Time: who counts it, when a lease ends, and what happens around the end.</summary>
public sealed class LeaseTimeTests
{
    private readonly LeaseHarness _bench = new();

    public LeaseTimeTests() => _bench.Leases.Promote(TimeSpan.Zero);

    [Fact]
    public void A_lease_expires_after_its_ttl_and_not_before()
    {
        _bench.Grant(1, 10);
        _bench.Grant(2, 5);
        _bench.Advance(4.9);
        Assert.Empty(_bench.Expired());
        _bench.Advance(0.1);
        Assert.Equal([2], _bench.Expired());
        _bench.Advance(5);
        Assert.Equal([1], _bench.Expired());
    }

    [Fact]
    public void Renewal_resets_the_TTL()
    {
        _bench.Grant(1, 10);
        _bench.Advance(9);
        Assert.Equal(new LeaseRenewal(LeaseStatus.Ok, 10), _bench.Leases.Renew(LeaseHarness.Id(1)));
        Assert.Equal(10, _bench.Remaining(1));
        _bench.Advance(9.5);
        Assert.Empty(_bench.Expired());
        _bench.Advance(0.5);
        Assert.Equal([1], _bench.Expired());
    }

    [Fact]
    public void A_revoke_is_asked_for_once_until_the_retry_time_has_passed()
    {
        _bench.Grant(1, 5);
        _bench.Advance(5);
        Assert.Equal([1], _bench.Expired());
        _bench.Advance(6.9);
        Assert.Empty(_bench.Expired());
        _bench.Advance(0.1);
        Assert.Equal([1], _bench.Expired());
        _bench.Revoke(1);
        _bench.Advance(100);
        Assert.Empty(_bench.Expired());
    }

    /// <summary>etcd 3.6.5: a renewal was answered with success although the lease was revoked.</summary>
    [Fact]
    public void A_renewal_after_the_end_is_never_a_success_3_6_5()
    {
        _bench.Grant(1, 5);
        _bench.Advance(5);
        Assert.Equal(LeaseStatus.ExpiredPending, _bench.Leases.Renew(LeaseHarness.Id(1)).Status);
        _bench.Expired();
        Assert.Equal(LeaseStatus.ExpiredPending, _bench.Leases.Renew(LeaseHarness.Id(1)).Status);
        _bench.Revoke(1);
        Assert.Equal(LeaseStatus.NotFound, _bench.Leases.Renew(LeaseHarness.Id(1)).Status);
    }

    [Fact]
    public void A_renewal_just_before_the_revoke_does_not_save_the_lease()
    {
        _bench.Grant(1, 5);
        Assert.Equal(LeaseStatus.Ok, _bench.Leases.Renew(LeaseHarness.Id(1)).Status);
        _bench.Revoke(1);

        Assert.Equal(LeaseStatus.NotFound, _bench.Leases.Renew(LeaseHarness.Id(1)).Status);
        _bench.Advance(100);
        Assert.Empty(_bench.Expired());
    }

    [Fact]
    public void A_lease_that_is_granted_again_under_its_old_id_has_its_own_time()
    {
        _bench.Grant(1, 5);
        _bench.Advance(4);
        _bench.Revoke(1);
        _bench.Grant(1, 5);
        _bench.Advance(4);
        Assert.Empty(_bench.Expired());
        _bench.Advance(1);
        Assert.Equal([1], _bench.Expired());
    }

    [Fact]
    public void Lease_waiter_is_notified_once_of_a_revoke_or_demotion()
    {
        List<LeaseEnd> told = [];
        _bench.Grant(1, 5);
        _bench.Grant(2, 5);
        _bench.Leases.NotifyEnd(LeaseHarness.Id(1), told.Add);
        IDisposable gone = _bench.Leases.NotifyEnd(LeaseHarness.Id(1), _ => Assert.Fail("no longer waits"));
        gone.Dispose();
        _bench.Revoke(1);
        Assert.Equal([LeaseEnd.Revoked], told);

        _bench.Leases.NotifyEnd(LeaseHarness.Id(1), told.Add);
        Assert.Equal([LeaseEnd.Revoked, LeaseEnd.Revoked], told);
        _bench.Leases.NotifyEnd(LeaseHarness.Id(2), told.Add);
        _bench.Leases.Demote();
        _bench.Leases.Demote();
        _bench.Leases.NotifyEnd(LeaseHarness.Id(2), told.Add);
        Assert.Equal([LeaseEnd.Revoked, LeaseEnd.Revoked, LeaseEnd.Demoted, LeaseEnd.Demoted], told);
    }

    [Fact]
    public void Non_primary_neither_expires_nor_renews_leases()
    {
        var follower = new LeaseHarness();
        follower.Grant(1, 5);
        follower.Advance(1000);

        Assert.Empty(follower.Expired());
        Assert.Equal(LeaseStatus.NotPrimary, follower.Leases.Renew(LeaseHarness.Id(1)).Status);
        Assert.Equal(LeaseStatus.NotPrimary, follower.Leases.Renew(LeaseHarness.Id(2)).Status);
        Assert.Equal(LeaseStatus.NotPrimary, follower.Leases.TimeToLive(LeaseHarness.Id(1), true).Status);
        Assert.Equal(LeaseStatus.NotFound, follower.Leases.TimeToLive(LeaseHarness.Id(2), true).Status);
    }

    /// <summary>etcd issue 15247: a leader that was stuck, and deposed meanwhile, revoked all leases when it went on.</summary>
    [Fact]
    public void A_deposed_primary_asks_for_no_revoke_however_long_it_was_stuck_15247()
    {
        for (int i = 1; i <= 100; i++)
            _bench.Grant(i, 10);

        _bench.Advance(600);
        _bench.Leases.Demote();
        Assert.Empty(_bench.Expired());

        // And it renews nothing that the new leader counts.
        Assert.Equal(LeaseStatus.NotPrimary, _bench.Leases.Renew(LeaseHarness.Id(1)).Status);

        // As leader again it begins anew rather than with what it counted then.
        _bench.Leases.Promote(TimeSpan.FromSeconds(1));
        Assert.Empty(_bench.Expired());
        Assert.Equal(11, _bench.Remaining(1));
    }

    /// <summary>etcd issue 15247: what was decided before the pause must not be carried out after a change of leader.</summary>
    [Fact]
    public void A_revoke_that_was_asked_for_before_a_change_of_leader_is_not_asked_for_again_15247()
    {
        _bench.Grant(1, 10);
        _bench.Advance(10);
        Assert.Equal([1], _bench.Expired());
        _bench.Leases.Demote();
        _bench.Leases.Promote(TimeSpan.FromSeconds(1));
        _bench.Advance(10.9);
        Assert.Empty(_bench.Expired());
        Assert.Equal(LeaseStatus.Ok, _bench.Leases.Renew(LeaseHarness.Id(1)).Status);
    }

    /// <summary>etcd issue 9395: each change of leader gave every lease its whole TTL again.</summary>
    [Fact]
    public void A_checkpoint_survives_the_change_of_leader_9395()
    {
        _bench.Grant(1, 600);
        _bench.Grant(2, 600);
        _bench.Leases.Checkpoint(LeaseHarness.Id(1), 300);
        for (int i = 0; i < 3; i++)
        {
            _bench.Leases.Demote();
            _bench.Leases.Promote(TimeSpan.FromSeconds(1));
            Assert.Equal(301, _bench.Remaining(1));
            Assert.Equal(601, _bench.Remaining(2));
        }

        // After a renewal the whole TTL counts again, for the next leader once the checkpoint of zero is applied.
        Assert.Equal(new LeaseRenewal(LeaseStatus.Ok, 600, HasCheckpoint: true), _bench.Leases.Renew(LeaseHarness.Id(1)));
        Assert.Equal(600, _bench.Remaining(1));
        _bench.Leases.Checkpoint(LeaseHarness.Id(1), 0);
        Assert.False(_bench.Leases.Renew(LeaseHarness.Id(1)).HasCheckpoint);
        _bench.Leases.Demote();
        _bench.Leases.Promote(TimeSpan.FromSeconds(1));
        Assert.Equal(601, _bench.Remaining(1));
    }

    [Fact]
    public void Time_to_live_counts_down_and_shows_keys_when_asked()
    {
        _bench.Grant(1, 10);
        _bench.Leases.Attach(LeaseHarness.Id(1), LeaseHarness.Key("b"));
        _bench.Leases.Attach(LeaseHarness.Id(1), LeaseHarness.Key("a"));
        _bench.Advance(0.1);

        LeaseTimeToLive found = _bench.Leases.TimeToLive(LeaseHarness.Id(1), withKeys: true);
        Assert.Equal((LeaseStatus.Ok, 9L, 10L), (found.Status, found.RemainingSeconds, found.GrantedSeconds));
        Assert.Equal(["a", "b"], found.Keys.Select(k => System.Text.Encoding.UTF8.GetString(k.Span)));
        Assert.Empty(_bench.Leases.TimeToLive(LeaseHarness.Id(1), withKeys: false).Keys);

        LeaseTimeToLive unknown = _bench.Leases.TimeToLive(LeaseHarness.Id(9), withKeys: true);
        Assert.Equal((LeaseStatus.NotFound, -1L, 0L), (unknown.Status, unknown.RemainingSeconds, unknown.GrantedSeconds));
        _bench.Advance(13);
        Assert.Equal(-3, _bench.Remaining(1));
    }

    /// <summary>
    /// What is left of a lease is on its way into the log when the lease is renewed. It gets there afterwards, and the next leader would
    /// begin with it.
    /// </summary>
    /// <summary>Their owners could not renew them while the cluster had another state.</summary>
    [Fact]
    public void Leases_of_a_restored_snapshot_get_their_full_TTL()
    {
        _bench.Leases.Promote(TimeSpan.Zero);
        _bench.Grant(1, 100);
        _bench.Advance(90);
        _bench.Leases.Switch([new LeaseRecord(LeaseHarness.Id(1), 100, 5), new LeaseRecord(LeaseHarness.Id(2), 200, 5)], []);
        Assert.Equal((100, 200), (_bench.Remaining(1), _bench.Remaining(2)));
        _bench.Leases.Promote(TimeSpan.Zero);
        Assert.Equal((100, 200), (_bench.Remaining(1), _bench.Remaining(2)));
    }

    [Fact]
    public void A_renewal_makes_up_for_a_checkpoint_that_is_under_way()
    {
        _bench.Grant(1, 1000);
        _bench.Advance(301);
        Assert.Equal(699, Assert.Single(Noted()));

        // Also if this member ceases to be primary and begins again meanwhile.
        _bench.Leases.Demote();
        _bench.Leases.Promote(TimeSpan.Zero);
        LeaseRenewal renewal = _bench.Leases.Renew(LeaseHarness.Id(1));
        Assert.True(renewal.HasCheckpoint);
        _bench.Leases.Checkpoint(LeaseHarness.Id(1), 699);
        _bench.Leases.Checkpoint(LeaseHarness.Id(1), 0);
        _bench.Leases.EndCheckpoint(LeaseHarness.Id(1), renewal);
        Assert.False(_bench.Leases.Renew(LeaseHarness.Id(1)).HasCheckpoint);
    }

    /// <summary>The zero of one renewal is not behind a remainder that was computed after that renewal.</summary>
    [Fact]
    public void A_renewal_ends_no_later_checkpoint()
    {
        _bench.Grant(1, 1000);
        _bench.Advance(300);
        Assert.Equal([700], Noted());
        LeaseRenewal early = _bench.Leases.Renew(LeaseHarness.Id(1));
        _bench.Advance(300);
        Assert.Equal([700], Noted());
        _bench.Leases.Checkpoint(LeaseHarness.Id(1), 700);
        _bench.Leases.Checkpoint(LeaseHarness.Id(1), 0);
        _bench.Leases.EndCheckpoint(LeaseHarness.Id(1), early);
        Assert.True(_bench.Leases.Renew(LeaseHarness.Id(1)).HasCheckpoint);
    }

    /// <summary>The log gets what was left of a lease after that one was revoked and its id granted again.</summary>
    [Fact]
    public void A_checkpoint_that_meets_another_lease_of_its_id_is_taken_back()
    {
        _bench.Grant(1, 1000);
        _bench.Advance(300);
        Assert.Equal([700], Noted());
        _bench.Revoke(1);
        _bench.Grant(1, 2000);
        Assert.Empty(Noted());
        _bench.Leases.Checkpoint(LeaseHarness.Id(1), 700);
        Assert.True(_bench.Leases.HasDue);
        Assert.Equal([0], Noted());
        _bench.Leases.Checkpoint(LeaseHarness.Id(1), 0);
        Assert.False(_bench.Leases.HasDue);
        _bench.Leases.Demote();
        _bench.Leases.Promote(TimeSpan.Zero);
        Assert.Equal(2000, _bench.Remaining(1));
    }

    /// <summary>The leader that would have taken it back is gone, and only the log tells the next one.</summary>
    [Fact]
    public void A_checkpoint_of_an_earlier_lease_does_not_count_for_the_next_leader()
    {
        const long Granted = 1_800_000_000;
        _bench.Leases.Demote();
        _bench.Leases.Grant(LeaseHarness.Id(1), 2000, Granted);
        _bench.Leases.Grant(LeaseHarness.Id(2), 2000, Granted);
        _bench.Leases.Checkpoint(LeaseHarness.Id(1), 700, Granted + 2);
        _bench.Leases.Checkpoint(LeaseHarness.Id(2), 700, Granted + 1300);
        _bench.Leases.Promote(TimeSpan.Zero);

        Assert.Equal(2000, _bench.Remaining(1));
        Assert.Equal(700, _bench.Remaining(2));
        Assert.Equal([0], Noted());
        _bench.Leases.Checkpoint(LeaseHarness.Id(1), 0, Granted + 3);
        _bench.Leases.Demote();
        _bench.Leases.Promote(TimeSpan.Zero);
        Assert.False(_bench.Leases.HasDue);
    }

    [Fact]
    public void A_checkpoint_that_is_lost_is_made_up_for_by_the_next()
    {
        _bench.Grant(1, 1000);
        _bench.Advance(300);
        Assert.Equal([700], Noted());
        _bench.Advance(299);
        Assert.Empty(Noted());
        _bench.Advance(1);
        Assert.Equal([400], Noted());
    }

    [Fact]
    public void Leases_are_listed_by_remaining_TTL()
    {
        _bench.Grant(1, 30);
        _bench.Grant(2, 10);
        _bench.Grant(3, 20);
        _bench.Grant(4, 10);
        _bench.Advance(5);
        _bench.Leases.Renew(LeaseHarness.Id(2));

        Assert.Equal([4, 2, 3, 1], _bench.Leases.List().Select(id => id.Value));
    }

    [Fact]
    public void Expired_leases_are_taken_in_batches_and_the_oldest_first()
    {
        for (int i = 1; i <= 5; i++)
            _bench.Grant(i, 20 - i);

        _bench.Advance(20);
        Assert.Equal([5, 4], _bench.Expired(max: 2));
        Assert.Equal([3, 2, 1], _bench.Expired(max: 4));
    }

    [Fact]
    public void A_change_of_leader_extends_many_leases_no_more_than_one()
    {
        const int Count = 10_000;
        for (int i = 1; i <= Count; i++)
            _bench.Grant(i, 10);

        _bench.Leases.Demote();
        _bench.Leases.Promote(TimeSpan.FromSeconds(1));

        Assert.All(Enumerable.Range(1, Count), i => Assert.Equal(11, _bench.Remaining(i)));
    }

    private IEnumerable<long> Noted() => _bench.Leases.TakeDue(int.MaxValue).Checkpoints.Select(record => record.RemainingSeconds);
}
