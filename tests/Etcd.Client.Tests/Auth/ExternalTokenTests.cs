using Etcd.Server.Primitives;
using Etcd.TestKit;
using Etcd.TestKit.Members;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Client.Tests.Auth;

/// <summary>
/// Goal: a lock and a watch last as long as their client has a valid token, and no longer. Method: a member and an issuer, whose tokens expire
/// only when the test moves the date.
/// </summary>
public sealed class ExternalTokenTests : IAsyncLifetime
{
    private const int Life = 2;

    private readonly StoppedWallClock _clock = new();
    private readonly TempFolder _folder = new();
    private readonly FakeLogCollector _log = new();
    private FakeIssuer _issuer = null!;
    private InProcessMember _member = null!;
    private EtcdClient _root = null!;
    private volatile string? _provided;
    private string? _user;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _issuer = await FakeIssuer.StartAsync(_clock);
        _member = await InProcessMember.StartAsync(configure: _issuer.Configure, memberClock: _clock);
        _root = new EtcdClient($"Endpoints={_member.Url};Username=root;Password=pw");
        foreach (string user in (string[])["root", "alice"])
        {
            await _root.Auth.AddUserAsync(user, user == "root" ? "pw" : null, null, Cancel);
            await _root.Auth.GrantRoleAsync(user, "root", null, Cancel);
        }

        await _issuer.UntilKnownAsync(_member.Member);
        Issue();
    }

    public async ValueTask DisposeAsync()
    {
        await _root.DisposeAsync();
        await _member.DisposeAsync();
        await _issuer.DisposeAsync();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(true, null)]
    [InlineData(false, "alice")]
    [Trait("Category", "CI")]
    public async Task A_lock_and_a_watch_last_through_a_renewal_a_key_rotation_and_an_outage(bool usesFile, string? user)
    {
        _user = user;
        await _root.Auth.EnableAsync(null, Cancel);
        await using EtcdClient client = Connect(usesFile);
        await using var locks = new EtcdLocks(client, new EtcdLocksOptions { TimeToLive = TimeSpan.FromSeconds(12) });
        await using EtcdLock held = await locks.AcquireAsync("job", Cancel);
        await using EtcdSession session = await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(12), Cancel);
        await using EtcdWatcher watcher = await client.Watch.StartAsync(EtcdRange.Prefix("k"), new EtcdWatchOptions { ReportCreated = true }, Cancel);
        await using IAsyncEnumerator<EtcdWatchBatch> batches = watcher.GetAsyncEnumerator(Cancel);
        Assert.Equal(EtcdWatchBatchKind.Created, (await NextAsync(batches)).Kind);
        foreach (bool rotatesKey in (bool[])[false, true])
        {
            // An idle watch must not resume at its last event.
            await _root.Kv.PutAsync("other", "", null, Cancel);
            await _root.Kv.CompactAsync((await _root.Kv.PutAsync("other", "", null, Cancel)).Header.Revision, null, Cancel);
            await Assert.ThrowsAsync<EtcdCompactedException>(
                async () => await client.Watch.WatchAsync(EtcdRange.Prefix("k"), new EtcdWatchOptions { StartRevision = 1 }, Cancel).FirstAsync(Cancel));
            _issuer.Keys = rotatesKey ? [.. _issuer.Keys, FakeIssuer.NewKey()] : _issuer.Keys;
            _clock.Advance(Life / 2);
            Issue();
            Assert.Equal(EtcdWatchBatchKind.Created, (await NextAsync(batches)).Kind);
            await AssertDeliversAsync(client, batches);
        }

        (_issuer.Fault, _provided) = (FakeIssuer.Down, null);
        _clock.Advance(Life / 2);
        await _root.Auth.AddUserAsync("another", null, null, Cancel);
        await UntilRenewedAsync(session);
        // The streams have moved before their tokens expired.
        Assert.DoesNotContain(_log.Messages, static message => message.Contains("invalid auth token", StringComparison.Ordinal));

        File.Delete(_folder.File("token"));
        await _member.StopAsync();
        await _member.StartAgainAsync();
        await AssertDeliversAsync(client, batches);
        await UntilWarnedAsync(usesFile ? "does not exist" : "the issuer is down");
        Assert.False(held.IsLost);
        Assert.True((await client.Kv.CommitAsync(new EtcdTxn().If(held.StillHeld), null, Cancel)).Succeeded);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_watch_outlasts_the_enabling_of_authentication_and_moves_without_a_progress_report()
    {
        await using EtcdClient client = Connect(usesFile: true);
        await using EtcdWatcher watcher = await client.Watch.StartAsync(EtcdRange.Prefix("k"), new EtcdWatchOptions { ReportCreated = true }, Cancel);
        await using IAsyncEnumerator<EtcdWatchBatch> batches = watcher.GetAsyncEnumerator(Cancel);
        await NextAsync(batches);
        await _root.Auth.EnableAsync(null, Cancel);
        Assert.Equal(EtcdWatchBatchKind.Created, (await NextAsync(batches)).Kind);

        await using EtcdWatcher future = await client.Watch.StartAsync(EtcdRange.Prefix("k"), new EtcdWatchOptions { StartRevision = 1000 }, Cancel);
        Issue();
        Assert.Equal(EtcdWatchBatchKind.Created, (await NextAsync(batches)).Kind);
        await AssertDeliversAsync(client, batches);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_token_that_only_some_members_can_verify_works_but_replaces_no_valid_one()
    {
        await _root.Auth.EnableAsync(null, Cancel);
        _issuer.Keys = [.. _issuer.Keys, FakeIssuer.NewKey()];
        await using InProcessMember informed = await InProcessMember.StartAsync(
            configure: o => _issuer.Configure(o) with { InitialRootPassword = new Secret("pw") }, memberClock: _clock);
        await _issuer.UntilKnownAsync(informed.Member);
        _issuer.Fault = FakeIssuer.Down;
        _folder.Write("token", _issuer.Token("root", Life, key: _issuer.Keys[0]));
        await using EtcdClient running = Connect(usesFile: true, informed.Url), started = Connect(usesFile: true, informed.Url);
        await running.Kv.GetAsync("k", null, Cancel);

        _folder.Write("token", _issuer.Token("root", Life));
        await UntilWarnedAsync("signing keys of the token issuer are unavailable");
        for (int i = 0; i < 2; i++)
            await started.Auth.AddUserAsync($"not repeatable {i}", null, null, Cancel);
        await informed.StopAsync();
        await running.Kv.GetAsync("k", null, Cancel);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task One_members_refusal_does_not_make_a_valid_token_wait_for_a_silent_provider()
    {
        await _root.Auth.EnableAsync(null, Cancel);
        await using InProcessMember refusing = await InProcessMember.StartAsync(configure: o => o with { InitialRootPassword = new Secret("pw") });
        int asked = 0;
        await using var client = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = { refusing.Url, _member.Url },
            Timeout = Patience,
            TokenProvider = _ => asked++ == 0 ? new(_issuer.Token("alice")) : new(new TaskCompletionSource<string>().Task),
        });

        await UntilAsync(async () => await client.Kv.GetAsync("k", null, Cancel) is null && asked > 1);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_watch_waits_for_a_slow_provider_after_its_token_was_refused()
    {
        await _root.Auth.EnableAsync(null, Cancel);
        var next = new TaskCompletionSource<string>();
        int asked = 0;
        var options = new EtcdClientOptions { Endpoints = { _member.Url }, Timeout = Patience };
        options.TokenProvider = _ => asked++ == 0 ? new(_issuer.Token("without a rule")) : new(next.Task);
        await using var client = new EtcdClient(options, _log.Factory);

        Task<EtcdWatcher> starting = client.Watch.StartAsync(EtcdRange.Prefix("k"), null, Cancel).AsTask();
        await UntilAsync(() => starting.IsCompleted || _log.Messages.Count(static m => m.Contains("invalid auth token", StringComparison.Ordinal)) > 4);
        next.SetResult(_issuer.Token("alice"));

        await (await starting).DisposeAsync();
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task After_the_token_has_expired_the_lock_is_lost_before_another_acquires_it()
    {
        await _root.Auth.EnableAsync(null, Cancel);
        await using EtcdClient client = Connect(usesFile: true);
        await using EtcdLocks locks = new(client, new EtcdLocksOptions { TimeToLive = TimeSpan.FromSeconds(4) }), rival = new(_root);
        await using EtcdLock held = await locks.AcquireAsync("job", Cancel);
        CancellationToken lost = held.LostToken;

        _clock.Advance(Life);
        await using EtcdLock next = await rival.AcquireAsync("job", Cancel);

        Assert.True(lost.IsCancellationRequested);
        await Assert.ThrowsAsync<EtcdAuthException>(async () => await client.Kv.GetAsync("k", null, Cancel));
        await UntilWarnedAsync("still has the same token");
        Issue();
        await client.Kv.PutAsync("k", "", null, Cancel);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_token_that_expires_during_an_attempt_to_renew_it_is_reported()
    {
        await _root.Auth.EnableAsync(null, Cancel);
        int asked = 0;
        var options = new EtcdClientOptions { Endpoints = { _member.Url }, Timeout = Patience, TimeProvider = _clock };
        options.TokenProvider = _ =>
        {
            if (++asked == 2)
                _clock.Advance(Life / 2);
            return new(_provided!);
        };
        await using var client = new EtcdClient(options, _log.Factory);
        await client.Kv.GetAsync("k", null, Cancel);

        _clock.Advance(Life / 2);

        await UntilWarnedAsync("still has the same token");
    }

    [Fact]
    public async Task A_file_that_holds_no_token_is_named_but_not_quoted()
    {
        string path = _folder.Write("token", "first\nsecond");
        await using EtcdClient client = Connect(usesFile: true);
        EtcdAuthException error = await Assert.ThrowsAsync<EtcdAuthException>(async () => await client.Kv.GetAsync("k", null, Cancel));
        Assert.Equal($"The token file {path} must have one line of ASCII.", error.Message);
    }

    private static async Task<EtcdWatchBatch> NextAsync(IAsyncEnumerator<EtcdWatchBatch> batches)
    {
        Assert.True(await batches.MoveNextAsync().AsTask().WaitAsync(Patience, Cancel));
        return batches.Current;
    }

    private static async Task AssertDeliversAsync(EtcdClient client, IAsyncEnumerator<EtcdWatchBatch> batches)
    {
        long written = (await client.Kv.PutAsync("k", "", null, Cancel)).Header.Revision;
        EtcdWatchBatch batch;
        do
            batch = await NextAsync(batches);
        while (batch.Kind == EtcdWatchBatchKind.Created);
        Assert.Equal(written, batch.Revision);
    }

    private static Task UntilRenewedAsync(EtcdSession session)
    {
        TimeSpan remaining = session.Remaining;
        return UntilAsync(() => remaining < (remaining = session.Remaining), "a lease renewal");
    }

    private Task UntilWarnedAsync(string reason) => UntilAsync(
        () => _log.Warnings.Any(w => w.StartsWith("Failed to renew the token", StringComparison.Ordinal) && w.Contains(reason, StringComparison.Ordinal)),
        reason,
        () => string.Join('\n', _log.Warnings));

    private void Issue() => _folder.Write("token", (_provided = _issuer.Token("alice", Life)) + "\n");

    private EtcdClient Connect(bool usesFile, params string[] others)
    {
        var options = EtcdClientOptions.Parse($"Endpoints={string.Join(',', others.Append(_member.Url))}" + (usesFile ? $";TokenFile={_folder.File("token")}" : ""));
        (options.TimeProvider, options.Timeout, options.Username) = (_clock, Patience, _user);
        options.TokenProvider = usesFile ? null : _ => new(_provided ?? throw new HttpRequestException("the issuer is down"));
        return new EtcdClient(options, _log.Factory);
    }
}
