using System.IO.Compression;
using Etcd.Protocol.Errors;
using Etcd.TestKit;
using Etcd.TestKit.Members;

namespace Etcd.Client.Tests.Rollback;

/// <summary>Goal: rollbacks go back in time, and what cannot be done is refused before anything is written. Method: a member with a clock of its own.</summary>
public sealed class RollbackTimeTests : IAsyncLifetime
{
    private readonly FakeTimeProvider _clock = new(new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private InProcessMember _member = null!;
    private EtcdClient _client = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => await StartAsync(0);

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _member.DisposeAsync();
    }

    [Fact]
    public async Task A_relative_time_uses_the_clock_of_the_member()
    {
        await _client.Kv.PutAsync("k", "old", cancellationToken: Token);
        _clock.Advance(TimeSpan.FromMinutes(10));
        long now = (await _client.Kv.PutAsync("k", "new", cancellationToken: Token)).Revision;
        _clock.Advance(TimeSpan.FromSeconds(30));

        Assert.Equal(now, await _client.Kv.FindRevisionAsync(EtcdPointInTime.Ago(TimeSpan.FromSeconds(29)), cancellationToken: Token));
        await _client.RollbackAsync(EtcdRange.Single("k"), EtcdPointInTime.Ago(TimeSpan.FromMinutes(1)), cancellationToken: Token);
        Assert.Equal("old", (await _client.Kv.GetAsync("k", cancellationToken: Token))!.Value.ToString());

        EtcdCompactedException early = await Assert.ThrowsAsync<EtcdCompactedException>(
            async () => await _client.Kv.FindRevisionAsync(EtcdPointInTime.Ago(TimeSpan.FromDays(1)), cancellationToken: Token));
        Assert.Equal("Times are known back to 2030-01-01 00:00:01Z, not to 2029-12-31 00:10:30Z.", early.Message);
        EtcdException late = await Assert.ThrowsAsync<EtcdException>(
            async () => await _client.Kv.FindRevisionAsync(EtcdPointInTime.At(_clock.GetUtcNow().AddDays(1)), cancellationToken: Token));
        Assert.Equal(Grpc.Core.StatusCode.InvalidArgument, late.Code);
    }

    [Fact]
    public async Task After_a_clock_was_set_back_the_order_of_writes_counts()
    {
        await _client.Kv.PutAsync("k", "one", cancellationToken: Token);
        _clock.Advance(TimeSpan.FromSeconds(100));
        await _client.Kv.PutAsync("k", "two", cancellationToken: Token);
        _clock.AdjustTime(_clock.GetUtcNow().AddSeconds(-50));
        await _client.Kv.PutAsync("k", "three", cancellationToken: Token);
        _clock.Advance(TimeSpan.FromSeconds(60));

        await _client.RollbackAsync(EtcdRange.All, EtcdPointInTime.At(_clock.GetUtcNow()), cancellationToken: Token);
        Assert.Equal("three", (await _client.Kv.GetAsync("k", cancellationToken: Token))!.Value.ToString());
        await _client.RollbackAsync(EtcdRange.All, EtcdPointInTime.Ago(TimeSpan.FromSeconds(20)), cancellationToken: Token);
        Assert.Equal("one", (await _client.Kv.GetAsync("k", cancellationToken: Token))!.Value.ToString());
    }

    [Fact]
    public async Task A_rollback_without_write_permission_for_all_its_keys_changes_nothing()
    {
        long then = (await _client.Kv.PutAsync("a", "old", cancellationToken: Token)).Revision;
        await _client.Kv.PutAsync("b", "old", cancellationToken: Token);
        await _client.Kv.PutAsync("a", "new", cancellationToken: Token);
        await _client.Auth.AddUserAsync("root", "pw", cancellationToken: Token);
        await _client.Auth.AddRoleAsync("root", cancellationToken: Token);
        await _client.Auth.GrantRoleAsync("root", "root", cancellationToken: Token);
        await _client.Auth.AddUserAsync("reader", "pw", cancellationToken: Token);
        await _client.Auth.AddRoleAsync("reader", cancellationToken: Token);
        await _client.Auth.GrantPermissionAsync("reader", EtcdPermissionType.Read, EtcdRange.All, cancellationToken: Token);
        await _client.Auth.GrantPermissionAsync("reader", EtcdPermissionType.ReadWrite, "a", cancellationToken: Token);
        await _client.Auth.GrantRoleAsync("reader", "reader", cancellationToken: Token);
        await _client.Auth.EnableAsync(cancellationToken: Token);

        await using var reader = new EtcdClient(new EtcdClientOptions { Endpoints = [_member.Url], Username = "reader", Password = "pw" });
        EtcdException refused = await Assert.ThrowsAsync<EtcdAuthException>(
            async () => await reader.RollbackAsync(EtcdRange.All, EtcdPointInTime.AtRevision(then), cancellationToken: Token));
        Assert.Equal(EtcdErrorId.PermissionDenied, refused.ErrorId);
        Assert.Equal("new", (await reader.Kv.GetAsync("a", cancellationToken: Token))!.Value.ToString());

        await reader.RollbackAsync(EtcdRange.Single("a"), EtcdPointInTime.AtRevision(then), cancellationToken: Token);
        Assert.Equal("old", (await reader.Kv.GetAsync("a", cancellationToken: Token))!.Value.ToString());
    }

    [Fact]
    public async Task Without_enough_space_nothing_is_changed()
    {
        await DisposeAsync();
        await StartAsync(2_000_000);
        string large = new('x', 100_000);
        foreach (int i in Enumerable.Range(0, 10))
            await _client.Kv.PutAsync($"k{i}", large + i, cancellationToken: Token);
        long then = (await _client.Kv.PutAsync("last", "", cancellationToken: Token)).Revision;
        long now = (await _client.Kv.DeleteAsync(EtcdRange.All, cancellationToken: Token)).Revision;
        foreach (int i in Enumerable.Range(0, 5))
            now = (await _client.Kv.PutAsync("more", large + i, cancellationToken: Token)).Revision;

        EtcdException full = await Assert.ThrowsAsync<EtcdException>(
            async () => await _client.RollbackAsync(EtcdRange.All, EtcdPointInTime.AtRevision(then), cancellationToken: Token));
        Assert.Equal(EtcdErrorId.NoSpace, full.ErrorId);
        Assert.Equal(now, (await _client.Kv.GetRangeAsync(EtcdRange.All, cancellationToken: Token)).Header.Revision);

        // With the alarm there is no room at all, except for deletions.
        await _client.Maintenance.RaiseAlarmAsync(new EtcdAlarm(0, EtcdAlarmType.NoSpace), cancellationToken: Token);
        full = await Assert.ThrowsAsync<EtcdException>(
            async () => await _client.RollbackAsync(EtcdRange.Single("last"), EtcdPointInTime.AtRevision(then), cancellationToken: Token));
        Assert.Equal(EtcdErrorId.NoSpace, full.ErrorId);
        EtcdRollbackResult deleted = await _client.RollbackAsync(EtcdRange.Single("more"), EtcdPointInTime.AtRevision(then), cancellationToken: Token);
        Assert.Equal(1, deleted.DeletedCount);
    }

    [Fact]
    public async Task Transactions_are_as_small_as_the_server_wants_them()
    {
        await DisposeAsync();
        await StartAsync(0, operationsMax: 1);
        foreach (int i in Enumerable.Range(0, 20))
            await _client.Kv.PutAsync($"k{i}", "old", cancellationToken: Token);
        long then = (await _client.Kv.GetRangeAsync(EtcdRange.All, cancellationToken: Token)).Header.Revision;
        await _client.Kv.DeleteAsync(EtcdRange.All, cancellationToken: Token);

        EtcdRollbackResult result = await _client.RollbackAsync(EtcdRange.All, EtcdPointInTime.AtRevision(then), cancellationToken: Token);
        Assert.Equal(20, result.RestoredCount);
        Assert.Equal(20, await _client.Kv.CountAsync(EtcdRange.All, cancellationToken: Token));
    }

    /// <summary>Folders of an earlier version of this server, and of etcd.</summary>
    [Theory]
    [InlineData("89f29ba", "k/")]
    [InlineData("etcd-cut-3.7.1", "")]
    [InlineData("etcd-restored-then-used", "")]
    [Trait("Category", "CI")]
    public async Task An_old_data_directory_supports_revisions_and_has_times_from_its_first_start(string folder, string prefix)
    {
        DirectoryInfo data = Directory.CreateTempSubdirectory("etcd-left-");
        try
        {
            await ZipFile.ExtractToDirectoryAsync(Path.Combine(Repository.Root, $"tests/Etcd.Server.Tests/testdata/folders/{folder}.zip"), data.FullName, Token);
            await using InProcessMember member = await InProcessMember.StartAsync(configure: options => options with { DataDir = data.FullName }, clock: _clock);
            await using var client = new EtcdClient(member.Url);
            var range = EtcdRange.Prefix(prefix);
            var exact = new EtcdRollbackOptions { KeepLeases = false, EndedLeases = EtcdEndedLeasePolicy.RestoreWithoutLease };
            string[] then = await ContentAsync();
            long revision = (await client.Kv.GetRangeAsync(range, new EtcdRangeOptions { CountOnly = true }, Token)).Header.Revision;
            _clock.Advance(TimeSpan.FromMinutes(10));
            await client.Kv.DeleteAsync(range, cancellationToken: Token);
            await client.Kv.PutAsync(prefix + "new", "new", cancellationToken: Token);

            EtcdException unknown = await Assert.ThrowsAsync<EtcdCompactedException>(
                async () => await client.RollbackAsync(range, EtcdPointInTime.Ago(TimeSpan.FromDays(1)), cancellationToken: Token));
            Assert.Equal("Times are known back to 2030-01-01 00:00:01Z, not to 2029-12-31 00:10:00Z.", unknown.Message);
            await client.RollbackAsync(range, EtcdPointInTime.Ago(TimeSpan.FromMinutes(1)), exact, Token);
            Assert.Equal(then, await ContentAsync());

            await client.Kv.DeleteAsync(range, cancellationToken: Token);
            await client.RollbackAsync(range, EtcdPointInTime.AtRevision(revision), exact, Token);
            Assert.Equal(then, await ContentAsync());

            async Task<string[]> ContentAsync() =>
                [.. await client.Kv.ListAsync(range, cancellationToken: Token).Select(item => $"{item.Key}={item.Value}").ToListAsync(Token)];
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }

    private async Task StartAsync(long quota, int operationsMax = 128)
    {
        _member = await InProcessMember.StartAsync(
            configure: options => options with { QuotaBackendBytes = quota, MaxTxnOps = operationsMax, SnapshotCount = 100 }, clock: _clock);
        _client = new EtcdClient(_member.Url);
    }
}
