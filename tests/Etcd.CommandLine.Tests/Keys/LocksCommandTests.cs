using System.Text.Json;
using Etcd.Client;
using Etcd.Ctl.Concurrency;
using Etcd.TestKit.Members;
using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Keys;

/// <summary>Goal: <c>etcdctl locks</c> tells who has held a lock since when, and evicts only what it was told to.</summary>
public sealed class LocksCommandTests : IAsyncLifetime
{
    private static readonly DateTimeOffset Start = new(2020, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly FakeTimeProvider _clock = new(Start);
    private InProcessMember _member = null!;
    private EtcdClient _client = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _member = await InProcessMember.StartAsync(clock: _clock);
        _client = new EtcdClient(new EtcdClientOptions { Endpoints = { _member.Url }, LockHolder = "job\u001b[2J" });
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _member.DisposeAsync();
    }

    [Fact]
    public async Task The_time_of_a_holder_starts_with_the_handoff_and_is_a_bound_after_a_compaction()
    {
        EtcdLock first = await new EtcdMutex(await NewSessionAsync(), "locks/report").LockAsync(Token);
        EtcdSession next = await NewSessionAsync();
        await _client.Kv.PutAsync($"locks/report/{next.LeaseId.Value:x}", "", new EtcdPutOptions { Lease = next.LeaseId }, Token);
        await PassAsync();
        _clock.Advance(TimeSpan.FromMinutes(10));
        await first.DisposeAsync();
        long later = await PassAsync();
        await PassAsync();

        JsonElement exact = await HolderAsync();
        await _client.Kv.CompactAsync(later, cancellationToken: Token);
        JsonElement bound = await HolderAsync();

        Assert.Equal(Start.AddMinutes(20), exact.GetProperty("held_since").GetDateTimeOffset());
        Assert.False(exact.TryGetProperty("held_bound", out _));
        Assert.Equal("at least", bound.GetProperty("held_bound").GetString());
        Assert.InRange(bound.GetProperty("held_since").GetDateTimeOffset(), Start.AddMinutes(20), Start.AddMinutes(40));
    }

    [Fact]
    public async Task A_listed_election_with_a_literal_placeholder_may_end_before_it_is_looked_up()
    {
        foreach (EtcdSession session in new[] { await NewSessionAsync(), await NewSessionAsync() })
            await _client.Kv.PutAsync($"[service]/a/{session.LeaseId.Value:x}", "me", new EtcdPutOptions { Lease = session.LeaseId }, Token);
        IReadOnlyList<EtcdLockInfo> locks = await new EtcdLockInspector(_client).ListAsync(EtcdRange.All, Token);
        Assert.Equal(EtcdLockKind.Election, Assert.Single(locks).Kind);
        await _client.Kv.DeleteAsync(EtcdRange.All, null, Token);

        Assert.Empty(await ElectionClashes.FindAsync(_client, locks, Token));
    }

    [Fact]
    public async Task A_name_evicts_the_only_holder_and_several_need_a_key()
    {
        EtcdSession session = await NewSessionAsync();
        EtcdLock report = await new EtcdMutex(session, "locks/report").LockAsync(Token);
        await new EtcdMutex(session, "locks/report/17").LockAsync(Token);
        var schema = new EtcdReadWriteLock(session, "schema");
        EtcdLock reader = await schema.ReadLockAsync(Token);
        await schema.ReadLockAsync(Token);
        Assert.Matches($@"\n  holds[^:]*: ""job\\x1b\[2J""; fence {report.FencingRevision}, key {report.Key}\n", (await RunAsync("list")).Stdout);

        Assert.Contains("nobody holds report;", (await RunAsync("evict", "report")).Stderr, StringComparison.Ordinal);
        Assert.Contains("schema has several holders", (await RunAsync("evict", "schema")).Stderr, StringComparison.Ordinal);
        Assert.NotEqual(0, (await RunAsync("evict", "locks/report", "-w", "table")).ExitCode);
        Assert.NotEqual(0, (await RunAsync("evict", "")).ExitCode);
        Assert.Equal(4, await _client.Kv.CountAsync(EtcdRange.All, cancellationToken: Token));

        Assert.EndsWith(" from locks/report\n", (await RunAsync("evict", "locks/report")).Stdout, StringComparison.Ordinal);
        Assert.EndsWith(" from schema\n", (await RunAsync("evict", reader.Key.ToString())).Stdout, StringComparison.Ordinal);
        Assert.Null(await _client.Kv.GetAsync(report.Key, cancellationToken: Token));
        Assert.Equal(2, await _client.Kv.CountAsync(EtcdRange.All, cancellationToken: Token));
    }

    private async Task<long> PassAsync()
    {
        _clock.Advance(TimeSpan.FromMinutes(10));
        return (await _client.Kv.PutAsync("other", "", cancellationToken: Token)).Revision;
    }

    private async Task<JsonElement> HolderAsync() =>
        JsonElement.Parse((await RunAsync("list", "locks/", "-w", "json")).Stdout).GetProperty("locks")[0].GetProperty("entries")[0];

    private async Task<EtcdSession> NewSessionAsync() => await _client.Leases.CreateSessionAsync(TimeSpan.FromHours(10), Token);

    private Task<CommandResult> RunAsync(params string[] arguments) => Ctl.RunAsync([$"--endpoints={_member.Url}", "locks", .. arguments]);
}
