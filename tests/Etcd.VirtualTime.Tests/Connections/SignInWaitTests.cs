using Etcd.Client;
using Etcd.Client.Tests.Suites;

namespace Etcd.VirtualTime.Tests.Connections;

/// <summary>Calls that need a token share one request for it, and each waits no longer than its own timeout.</summary>
public sealed class SignInWaitTests : ClientSuite
{
    private static readonly TimeSpan Usual = new EtcdClientOptions().Timeout;
    private static readonly EtcdGetOptions Brief = new() { Timeout = TimeSpan.FromSeconds(1) };

    private EtcdClient _admin = null!;
    private VirtualPort _port = null!;

    protected override string Url => Member.Url;

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        _admin = NewClient();
        await _admin.Auth.AddUserAsync("root", "right", null, Token);
        await _admin.Auth.GrantRoleAsync("root", "root", null, Token);
        await _admin.Auth.EnableAsync(null, Token);
        _port = NewPort();
    }

    [Theory]
    [InlineData("get")]
    [InlineData("put")]
    [InlineData("list")]
    [InlineData("status")]
    [InlineData("snapshot")]
    public async Task A_call_waits_for_a_silent_sign_in_only_until_its_timeout(string call)
    {
        _port.Hold();
        EtcdClient client = Connect("right");
        long start = World.Clock.GetTimestamp();

        EtcdTimeoutException failure = await Assert.ThrowsAsync<EtcdTimeoutException>(() => call switch
        {
            "get" => client.Kv.GetAsync("k", Brief, Token).AsTask(),
            "put" => client.Kv.PutAsync("k", "v", new() { Timeout = Brief.Timeout }, Token).AsTask(),
            "list" => client.Kv.ListAsync(EtcdRange.All, new() { Timeout = Brief.Timeout }, Token).ToListAsync(Token).AsTask(),
            "status" => client.Maintenance.GetStatusAsync(_port.Url, Brief, Token).AsTask(),
            _ => client.Maintenance.SnapshotAsync(null, Brief, Token).AsTask(),
        });

        Assert.Equal(1, World.Clock.GetElapsedTime(start).TotalSeconds, tolerance: 0.1);
        Assert.False(failure.OutcomeUnknown);
    }

    [Fact]
    public async Task Calls_in_an_outage_fail_together_and_name_its_cause()
    {
        _port.Close();
        EtcdClient client = Connect("right");
        long start = World.Clock.GetTimestamp();

        EtcdUnavailableException[] failures = await FailAsync<EtcdUnavailableException>(client, calls: 10);

        Assert.Equal(Usual.TotalSeconds, World.Clock.GetElapsedTime(start).TotalSeconds, tolerance: 0.1);
        Assert.All(failures, failure => Assert.Equal(_port.Url, failure.Endpoint));
    }

    [Fact]
    public async Task Concurrent_calls_try_a_wrong_password_once()
    {
        await FailAsync<EtcdAuthException>(Connect("wrong"), calls: 30);

        Assert.Single(_port.Methods);
    }

    [Fact]
    public async Task A_call_outlasts_the_sign_in_that_an_earlier_one_began()
    {
        _port.Hold();
        EtcdClient client = Connect("right");
        await Assert.ThrowsAsync<EtcdTimeoutException>(async () => await client.Kv.GetAsync("k", Brief, Token));
        Task put = client.Kv.PutAsync("k", "v", new() { Timeout = TimeSpan.FromMinutes(1) }, Token).AsTask();

        await World.PassAsync(TimeSpan.FromSeconds(40));
        _port.Release();

        await put;
    }

    [Fact]
    public async Task A_token_that_takes_longer_than_one_call_serves_the_next()
    {
        string token = await _admin.Auth.AuthenticateAsync("root", "right", null, Token);
        EtcdClient client = NewClient(configure: options => options.TokenProvider = async cancellation =>
        {
            await Task.Delay(TimeSpan.FromSeconds(1.5), World.Clock, cancellation);
            return token;
        });

        await Assert.ThrowsAsync<EtcdTimeoutException>(async () => await client.Kv.GetAsync("k", Brief, Token));

        Assert.Null(await client.Kv.GetAsync("k", Brief, Token));
    }

    [Fact]
    public async Task A_cancelled_call_leaves_the_sign_in_to_the_others()
    {
        _port.Hold();
        EtcdClient client = Connect("right");
        using var cancellation = new CancellationTokenSource(TimeSpan.FromSeconds(1), World.Clock);
        Task snapshot = client.Maintenance.SnapshotAsync(null, null, cancellation.Token).AsTask();
        Task get = client.Kv.GetAsync("k", null, Token).AsTask();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => snapshot);
        _port.Release();

        await get;
    }

    [Fact]
    public async Task Disposing_of_the_client_ends_the_calls_that_wait_for_a_token()
    {
        EtcdClient client = NewClient(configure: static options => options.TokenProvider = static _ => new(new TaskCompletionSource<string>().Task));
        Task get = client.Kv.GetAsync("k", null, Token).AsTask();
        Task watch = client.Watch.WatchAsync(EtcdRange.All, null, Token).FirstAsync(Token).AsTask();
        await World.PassAsync(TimeSpan.FromSeconds(1));

        await client.DisposeAsync();

        await Assert.ThrowsAsync<ObjectDisposedException>(() => get);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => watch);
    }

    [Fact]
    public async Task A_provider_that_hangs_once_does_not_block_a_client_without_a_timeout_for_good()
    {
        string token = await _admin.Auth.AuthenticateAsync("root", "right", null, Token);
        int requests = 0;
        EtcdClient client = NewClient(configure: options =>
        {
            options.Timeout = Timeout.InfiniteTimeSpan;
            options.TokenProvider = _ => requests++ == 0 ? new(new TaskCompletionSource<string>().Task) : new(token);
        });

        await Assert.ThrowsAsync<EtcdAuthException>(async () => await client.Kv.GetAsync("k", null, Token));

        Assert.Null(await client.Kv.GetAsync("k", null, Token));
    }

    private static Task<T[]> FailAsync<T>(EtcdClient client, int calls)
        where T : EtcdException =>
        Task.WhenAll(Enumerable.Range(0, calls).Select(_ => Assert.ThrowsAsync<T>(async () => await client.Kv.GetAsync("k", null, Token))));

    private EtcdClient Connect(string password) =>
        NewClient($"Endpoints={_port.Url};Username=root;Password={password}", static options => options.Timeout = Usual);
}
