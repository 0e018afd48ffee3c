using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io.Os;
using Etcd.Server.Primitives;
using Etcd.Server.Tls;
using Etcd.Server.Wal;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Clusters;

/// <summary>Whole members with --auto-bootstrap, a join secret and a root password. A member that must wait says so in its log.</summary>
public sealed class AutoBootstrapTests : IAsyncDisposable
{
    private readonly FakeLogger _log = new();
    private readonly InProcessCluster _cluster = new() { PeerScheme = "https" };
    private readonly Dictionary<string, ServerOptions> _options = [];
    private int _listed = 3;
    private bool _isAuto = true;
    private bool _forces;

    public AutoBootstrapTests()
    {
        for (int i = 1; i <= 5; i++)
            _cluster.Name($"m{i}");

        _cluster.Log = _log;
        _cluster.Configure = o => _options[o.Name] = o with
        {
            AutoBootstrap = _isAuto,
            InitialCluster = string.Join(',', o.InitialCluster.Split(',').Take(_listed)),
            JoinSecret = new Secret("a secret of all members"),
            InitialRootPassword = new Secret("password"),
            ForceNewCluster = _forces,
            TlsFiles = new TlsFiles(_log),
            BcryptCost = 4,
            HeartbeatMilliseconds = 30,
            ElectionMilliseconds = 300,
        };
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_lost_member_and_two_new_ones_join_at_once()
    {
        await StartAsync("m1", "m2", "m3");
        MemberId lost = _cluster["m1"].Member.MemberId;
        await _cluster.LoseAsync("m1");

        _listed = 5;
        await StartAsync("m1", "m4", "m5");

        Assert.Equal([lost], _cluster["m5"].Member.Cluster.Current.Removed);
        Assert.Single(_cluster.Running.Values.DistinctBy(static m => m.Member.ClusterId));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Two_lost_members_of_three_wait_until_the_survivor_is_forced()
    {
        await StartAsync("m1", "m2", "m3");
        LeaseId lease = await _cluster["m3"].GrantAsync(600);
        await _cluster.LoseAsync("m1");
        await _cluster.LoseAsync("m2");
        Task lost = StartAsync("m1", "m2");
        await LoggedAsync("m3: it knows that this member had data");
        Assert.False(WriteAheadLog.Exists(OsFileSystem.Instance, _options["m1"].EffectiveWalDir));

        await _cluster.KillAsync("m3");
        _forces = true;
        await _cluster.StartAsync("m3");
        await lost;

        Assert.True(_cluster["m1"].Member.Leases.Exists(lease));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_removed_member_returns_only_after_the_deployment_has_dropped_it()
    {
        _listed = 2;
        await StartAsync("m1", "m2");
        MemberId removed = _cluster["m2"].Member.MemberId;
        await _cluster["m1"].DoAsync("a removal", () => _cluster["m1"].Member is { Members.Count: 2 } m1
            ? m1.Api.Changes.RemoveAsync(removed, Cancel)
            : Task.CompletedTask);
        await LoggedAsync("stays idle");
        await _cluster.KillAsync("m2");

        await RestartFirstAsync(listed: 2);
        _log.Collector.Clear();
        using var giveUp = new CancellationTokenSource();
        Task restarted = _cluster.StartAsync("m2", cancellation: giveUp.Token);
        await LoggedAsync("stays idle");
        await giveUp.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => restarted);

        await RestartFirstAsync(listed: 1);
        await RestartFirstAsync(listed: 2);
        await StartAsync("m2");
        Assert.True(Directory.Exists(Path.Combine(_cluster.DataDir("m2"), "member.removed", "wal")));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_cluster_without_the_flag_admits_no_new_member()
    {
        (_listed, _isAuto) = (1, false);
        await StartAsync("m1");
        _isAuto = true;
        using var giveUp = new CancellationTokenSource();
        Task joining = _cluster.StartAsync("m2", cancellation: giveUp.Token);

        await LoggedAsync("it runs without --auto-bootstrap");

        Assert.Single(_cluster["m1"].Member.Members);
        await giveUp.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => joining);
    }

    private Task LoggedAsync(string text) => UntilAsync(() => _log.Collector.GetSnapshot()
        .SelectMany(static record => record.StructuredState ?? [])
        .Any(pair => pair.Value?.Contains(text, StringComparison.Ordinal) == true), text);

    private async Task RestartFirstAsync(int listed)
    {
        _listed = listed;
        await _cluster.KillAsync("m1");
        await StartAsync("m1");
    }

    /// <summary>Starts members at once, and waits until the running ones are exactly the voters.</summary>
    private async Task StartAsync(params string[] names)
    {
        await Task.WhenAll(names.Select(async name =>
        {
            ServerMember member = (await _cluster.StartAsync(name)).Member;
            await member.Serving;
            Assert.True(member.Api.Auth.IsEnabled);
            await member.Started;
        })).WaitAsync(Patience, Cancel);
        await UntilAsync(() => _cluster.Running.Values.All(
            r => r.Member.Members.Select(static m => m.IsLearner ? "" : m.Name).Order().SequenceEqual(_cluster.Running.Keys)), "all to vote");
    }
}
