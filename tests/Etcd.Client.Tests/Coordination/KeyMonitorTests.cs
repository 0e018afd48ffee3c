using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Members;
using Etcd.TestKit.Network;

namespace Etcd.Client.Tests.Coordination;

/// <summary>
/// Goal: a lock follows its key even if no event reports the change, and a short lock pays nothing for that. Method: a member per test, whose
/// metrics show the client's reads and watches.
/// </summary>
public sealed class KeyMonitorTests : CoordinationSuite, IAsyncLifetime
{
    private InProcessMember _member = null!;

    public static TheoryData<string> Kinds { get; } = ["mutex", "write", "semaphore", "election"];

    public static MatrixTheoryData<string, string> WaysBack { get; } = new(["mutex", "election"], ["restore", "rollback"]);

    protected override string Url => _member.Url;

    public async ValueTask InitializeAsync() => _member = Keep(await InProcessMember.StartAsync());

    [Fact]
    public async Task Only_a_long_lock_reads_and_watches_its_key()
    {
        var time = new FakeTimeProvider();
        var mutex = new EtcdMutex(await NewSessionAsync(NewClient(configure: options => options.TimeProvider = time)), "x");
        for (int i = 0; i < 5; i++)
        {
            await using (await mutex.LockAsync(Token))
                time.Advance(TimeSpan.FromMilliseconds(200));
        }

        await using (await mutex.LockAsync(Token))
        {
            time.Advance(TimeSpan.FromMilliseconds(500));
            await UntilWatchesAsync(1);
        }

        await UntilWatchesAsync(0);
        Assert.Equal("2", await MetricAsync("grpc_server_started_total{grpc_method=\"Range\""));
    }

    [Fact]
    public async Task Older_keys_that_do_not_exclude_a_holder_are_no_loss()
    {
        EtcdSession session = await NewSessionAsync();
        EtcdLocks locks = Keep(new EtcdLocks(Client));
        var semaphore = new EtcdSemaphore(session, "s", 2);
        EtcdLock[] held =
        [
            await locks.AcquireAsync("a/b", Token), await locks.AcquireAsync("a", Token),
            await locks.AcquireReadAsync("r", Token), await locks.AcquireReadAsync("r", Token),
            await semaphore.AcquireAsync(Token), await semaphore.AcquireAsync(Token),
        ];

        await UntilWatchesAsync(held.Length);

        Assert.DoesNotContain(held, each => each.IsLost);
    }

    [Fact]
    public async Task An_exact_restore_ends_only_the_locks_whose_keys_it_changes()
    {
        EtcdSession session = await NewSessionAsync();
        EtcdLock kept = await new EtcdMutex(session, "kept").LockAsync(Token);
        EtcdLock earlier = await new EtcdMutex(session, "replaced").LockAsync(Token);
        Func<Task> goBack = await SaveAsync("restore", keepsLeases: false);
        await earlier.DisposeAsync();
        EtcdLock replaced = await new EtcdMutex(session, "replaced").LockAsync(Token);
        EtcdLock gone = await new EtcdMutex(session, "gone").LockAsync(Token);
        await UntilWatchesAsync(3);

        await goBack();

        await FiresAsync(replaced.LostToken);
        await FiresAsync(gone.LostToken);
        await UntilWatchesAsync(1);
        Assert.False(kept.IsLost);
        await Client.Kv.DeleteAsync(kept.Key, Token);
        await FiresAsync(kept.LostToken);
    }

    /// <summary>The later holder was a waiter in the backup, so the restore does not change its key.</summary>
    [Theory]
    [MemberData(nameof(Kinds))]
    [Trait("Category", "CI")]
    public async Task A_holder_is_notified_when_an_exact_restore_revives_its_predecessor(string kind)
    {
        if (kind == "semaphore")
            await HoldAsync(kind, await NewSessionAsync());
        Holder first = await HoldAsync(kind, await NewSessionAsync());
        Task<Holder> waiting = HoldAsync(kind, await NewSessionAsync());
        await UntilKeysAsync("x/", kind == "semaphore" ? 3 : 2);
        Func<Task> goBack = await SaveAsync("restore", keepsLeases: false);
        await first.Handle.DisposeAsync();
        Holder second = await InTimeAsync(waiting);

        await goBack();

        await FiresAsync(second.Lost);
    }

    [Theory]
    [MemberData(nameof(WaysBack))]
    [Trait("Category", "CI")]
    public async Task Going_back_by_default_disturbs_no_holder_or_waiter(string kind, string way)
    {
        EtcdSession session = await NewSessionAsync();
        Holder released = await HoldAsync(kind, session);
        Func<Task> goBack = await SaveAsync(way, keepsLeases: true);
        await released.Handle.DisposeAsync();
        Holder held = await HoldAsync(kind, await NewSessionAsync());
        Task<Holder> waiting = HoldAsync(kind, session);
        await UntilWatchesAsync(3);
        await Client.Kv.PutAsync("mistake", "", cancellationToken: Token);

        await goBack();

        // A monitor watches again only after it has confirmed its key.
        await UntilWatchesAsync(3);
        Assert.Null(await Client.Kv.GetAsync("mistake", cancellationToken: Token));
        Assert.Equal((false, true), (await PassesAsync(released), await PassesAsync(held)));
        Assert.False(waiting.IsCompleted);
        await held.Handle.DisposeAsync();
        Holder next = await InTimeAsync(waiting);
        Assert.True(next.Fence > held.Fence);
        Assert.False(held.Lost.IsCancellationRequested);
    }

    [Theory]
    [MemberData(nameof(WaysBack))]
    [Trait("Category", "CI")]
    public async Task Going_back_exactly_tells_the_evicted_holder(string kind, string way)
    {
        EtcdSession session = await NewSessionAsync();
        Func<Task> goBack = await SaveAsync(way, keepsLeases: false);
        Holder held = await HoldAsync(kind, session);
        await UntilWatchesAsync(1);

        await goBack();

        await FiresAsync(held.Lost);
        Assert.Equal((false, false), (session.IsLost, await PassesAsync(held)));
    }

    /// <summary>The new cluster has the same id and the session's lease. Its revision is below or above the lock's.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    [Trait("Category", "CI")]
    public async Task A_lock_is_lost_when_the_cluster_is_replaced(int writes)
    {
        InProcessMember other = Keep(await InProcessMember.StartAsync());
        FaultProxy proxy = NewProxy();
        EtcdSession session = await NewSessionAsync(NewClient(proxy.Url));
        EtcdLock held = await new EtcdMutex(session, "x").LockAsync(Token);
        EtcdClient writer = NewClient(other.Url);
        await writer.Leases.GrantAsync(Patience, new EtcdGrantOptions { Id = session.LeaseId }, Token);
        for (int i = 0; i < writes; i++)
            await writer.Kv.PutAsync("k", "v", cancellationToken: Token);
        await UntilWatchesAsync(1);

        proxy.Redirect(other.Url);
        proxy.Reset();

        await FiresAsync(held.LostToken);
        Assert.False(session.IsLost);
    }

    [Fact]
    public async Task A_lock_whose_key_may_not_be_read_is_lost_after_one_TTL()
    {
        var time = new FakeTimeProvider();
        await Client.Auth.AddRoleAsync("app", cancellationToken: Token);
        await Client.Auth.GrantPermissionAsync("app", EtcdPermissionType.ReadWrite, EtcdRange.Prefix("x/"), cancellationToken: Token);
        foreach (string user in new[] { "root", "app" })
        {
            await Client.Auth.AddUserAsync(user, "secret", cancellationToken: Token);
            await Client.Auth.GrantRoleAsync(user, user, cancellationToken: Token);
        }

        await Client.Auth.EnableAsync(cancellationToken: Token);
        EtcdClient As(string user) => NewClient(configure: o => (o.Username, o.Password, o.TimeProvider) = (user, "secret", time));
        EtcdSession session = await NewSessionAsync(As("app"));
        EtcdLock held = await new EtcdMutex(session, "x").LockAsync(Token);

        await As("root").Auth.GrantPermissionAsync("app", EtcdPermissionType.Write, EtcdRange.Prefix("x/"), cancellationToken: Token);
        long started = time.GetTimestamp();

        await UntilAsync(() =>
        {
            // The clock waits for renewals.
            if (session.Remaining > session.TimeToLive / 2)
                time.Advance(TimeSpan.FromSeconds(1));
            return held.IsLost;
        });

        Assert.False(session.IsLost);
        Assert.True(time.GetElapsedTime(started) >= session.TimeToLive);
    }

    private static async Task<Holder> HoldAsync(string kind, EtcdSession session)
    {
        if (kind == "election")
        {
            EtcdLeadership leader = await new EtcdElection(session, "x").CampaignAsync("", Token);
            return new Holder(leader, leader.FencingRevision, leader.StillHeld, leader.LostToken);
        }

        EtcdLock held = kind switch
        {
            "write" => await new EtcdReadWriteLock(session, "x").WriteLockAsync(Token),
            "semaphore" => await new EtcdSemaphore(session, "x", 2).AcquireAsync(Token),
            _ => await new EtcdMutex(session, "x").LockAsync(Token),
        };
        return new Holder(held, held.FencingRevision, held.StillHeld, held.LostToken);
    }

    /// <returns>What takes the store back to its current state.</returns>
    private async Task<Func<Task>> SaveAsync(string way, bool keepsLeases)
    {
        var now = EtcdPointInTime.AtRevision((await Client.Kv.PutAsync("data", "", cancellationToken: Token)).Revision);
        if (way == "rollback")
            return async () => await Client.RollbackAsync(EtcdRange.All, now, keepsLeases ? null : new() { KeepLeases = false }, Token);
        await using EtcdSnapshotStream snapshot = await Client.Maintenance.SnapshotAsync(cancellationToken: Token);
        EtcdPreparedRestore prepared = Keep(await Client.Maintenance.PrepareRestoreAsync(snapshot, cancellationToken: Token));
        if (keepsLeases)
            return async () => await prepared.SwitchAsync(cancellationToken: Token);
        return async () => await prepared.SwitchExactAsync(cancellationToken: Token);
    }

    private async Task<bool> PassesAsync(Holder holder) =>
        (await Client.Kv.CommitAsync(new EtcdTxn().If(holder.StillHeld).Then(EtcdOp.Get("data")), cancellationToken: Token)).Succeeded;

    private Task UntilWatchesAsync(int count) => UntilAsync(async () => await MetricAsync("etcd_debugging_mvcc_watcher_total") == $"{count}");

    private async Task<string> MetricAsync(string name)
    {
        using var http = new HttpClient();
        string metrics = await http.GetStringAsync(new Uri(new Uri(Url), "metrics"), Token);
        return metrics.Split('\n').Single(line => line.StartsWith(name, StringComparison.Ordinal)).Split(' ')[^1];
    }

    private sealed record Holder(IAsyncDisposable Handle, long Fence, EtcdCompare StillHeld, CancellationToken Lost);
}
