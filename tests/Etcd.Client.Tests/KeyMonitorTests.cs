using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Members;
using Etcd.TestKit.Network;

namespace Etcd.Client.Tests;

/// <summary>
/// Goal: a lock follows its key even if no event reports the change, and a short lock pays nothing for that. Method: a member per test, whose
/// metrics show the client's reads and watches.
/// </summary>
public sealed class KeyMonitorTests : CoordinationSuite, IAsyncLifetime
{
    private InProcessMember _member = null!;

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
        Assert.Equal("1", await MetricAsync("grpc_server_started_total{grpc_method=\"Range\""));
    }

    [Fact]
    public async Task An_exact_restore_ends_only_the_locks_whose_keys_it_changes()
    {
        EtcdSession session = await NewSessionAsync();
        EtcdLock kept = await new EtcdMutex(session, "kept").LockAsync(Token);
        EtcdLock earlier = await new EtcdMutex(session, "replaced").LockAsync(Token);
        await using EtcdSnapshotStream snapshot = await Client.Maintenance.SnapshotAsync(cancellationToken: Token);
        await using EtcdPreparedRestore prepared = await Client.Maintenance.PrepareRestoreAsync(snapshot, cancellationToken: Token);
        await earlier.DisposeAsync();
        EtcdLock replaced = await new EtcdMutex(session, "replaced").LockAsync(Token);
        EtcdLock gone = await new EtcdMutex(session, "gone").LockAsync(Token);
        await UntilWatchesAsync(3);

        await prepared.SwitchAsync(cancellationToken: Token);

        await FiresAsync(replaced.LostToken);
        await FiresAsync(gone.LostToken);
        await UntilWatchesAsync(1);
        Assert.False(kept.IsLost);
        await Client.Kv.DeleteAsync(kept.Key, Token);
        await FiresAsync(kept.LostToken);
    }

    /// <summary>The new cluster has the same id and the session's lease. Its revision is below or above the lock's.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(5)]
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

    private Task UntilWatchesAsync(int count) => UntilAsync(async () => await MetricAsync("etcd_debugging_mvcc_watcher_total") == $"{count}");

    private async Task<string> MetricAsync(string name)
    {
        using var http = new HttpClient();
        string metrics = await http.GetStringAsync(new Uri(new Uri(Url), "metrics"), Token);
        return metrics.Split('\n').Single(line => line.StartsWith(name, StringComparison.Ordinal)).Split(' ')[^1];
    }
}
