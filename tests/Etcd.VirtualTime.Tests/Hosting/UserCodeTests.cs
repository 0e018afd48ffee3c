using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Network;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.VirtualTime.Tests.Hosting;

/// <summary>
/// Goal: wherever the SDK runs user code, an exception, a foreign cancellation or a hang is logged or reaches the caller. Method: such code at
/// each of those places.
/// </summary>
public sealed class UserCodeTests : ClientSuite
{
    private const int ServiceFailed = 104;
    private const int StopFailed = 106;
    private const int StopsSlowly = 110;
    private const int StartsSlowly = 111;

    private readonly FakeLogCollector _logged = new();

    protected override string Url => Member.Url;

    public static TheoryData<string, bool> Failures => new(
        from place in (string[])["create", "start", "execute", "run"] from isCancellation in (bool[])[false, true] select (place, isCancellation));

    [Theory]
    [MemberData(nameof(Failures))]
    public async Task A_leader_whose_service_fails_logs_it_and_resigns(string place, bool isCancellation)
    {
        Exception failure = isCancellation ? new TaskCanceledException("HttpClient.Timeout", new TimeoutException()) : new InvalidOperationException("bug");

        await LeadAsync(new Script(place, _ => throw failure));

        FakeLogRecord record = await LoggedAsync(ServiceFailed);
        Assert.Same(failure, record.Exception);
        Assert.Contains(place == "run" ? nameof(Running) : nameof(Hosted), record.Message, StringComparison.Ordinal);
        await UntilAsync(async () => await EtcdElection.GetLeaderAsync(NewClient(), Prefix, Token) is null);
    }

    [Fact]
    public async Task A_service_that_ends_with_the_application_has_not_failed()
    {
        var application = new TaskCompletionSource<CancellationToken>();
        var script = new Script("run", async _ => await Task.Delay(Timeout.Infinite, await application.Task));
        IHostApplicationLifetime lifetime = (await LeadAsync(script)).Services.GetRequiredService<IHostApplicationLifetime>();
        application.SetResult(lifetime.ApplicationStopping);
        await script.AllRun.Task.WaitAsync(Patience, Time, Token);

        lifetime.StopApplication();

        await LoggedAsync(101);
        Assert.DoesNotContain(_logged.GetSnapshot(), static record => record.Id.Id == ServiceFailed);
    }

    [Theory]
    [InlineData("run")]
    [InlineData("execute")]
    [InlineData("stop")]
    [InlineData("callback")]
    [InlineData("dispose")]
    public async Task A_failure_while_stopping_is_logged(string place)
    {
        var script = new Script(place, async stopping =>
        {
            if (place is "run" or "execute")
                await Task.Delay(Timeout.Infinite, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw new InvalidOperationException("bug");
        });
        IHost host = await LeadAsync(script);
        await script.AllRun.Task.WaitAsync(Patience, Time, Token);

        await host.StopAsync(Token);

        Assert.Equal("bug", (await LoggedAsync(StopFailed)).Exception!.Message);
    }

    [Theory]
    [InlineData("start")]
    [InlineData("run")]
    [InlineData("stop")]
    [InlineData("callback")]
    [InlineData("dispose")]
    [Trait("Category", "CI")]
    public async Task Code_that_does_not_return_is_logged(string place)
    {
        var release = new TaskCompletionSource();
        var script = new Script(place, _ => release.Task);
        IHost host = await LeadAsync(script, TimeSpan.FromSeconds(place == "start" ? 3 : 60));
        await (place == "start" ? LoggedAsync(StartsSlowly) : script.AllRun.Task.WaitAsync(Patience, Time, Token));

        var stopping = Task.Run(() => host.StopAsync(Token), Token);
        await LoggedAsync(StopsSlowly);

        release.SetResult();
        await stopping;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_token_provider_that_is_cancelled_or_hangs_fails_the_call(bool hangs)
    {
        EtcdClient client = NewClient(configure: options =>
        {
            options.Timeout = hangs ? TimeSpan.FromMilliseconds(50) : Patience;
            options.TokenProvider = _ => hangs ? new(new TaskCompletionSource<string>().Task) : throw new TaskCanceledException("HttpClient.Timeout");
        });

        EtcdAuthException failure = await Assert.ThrowsAsync<EtcdAuthException>(
            async () => await client.Kv.GetAsync(Prefix, new() { Timeout = Patience }, Token));

        Assert.Contains(hangs ? "did not return" : "HttpClient.Timeout", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_callback_of_a_lost_lock_that_throws_is_logged()
    {
        EtcdLock held = await NewLocks(Url).AcquireAsync(Prefix, Token);
        held.LostToken.Register(static () => throw new InvalidOperationException("bug"));

        await NewClient().Kv.DeleteAsync(held.Key, Token);

        Assert.Equal("bug", (await LoggedAsync(43)).Exception!.Message);
    }

    [Fact]
    public async Task A_timeout_in_an_outage_does_not_pass_for_a_held_lock()
    {
        var timeout = TimeSpan.FromMilliseconds(200);
        VirtualPort port = NewPort();
        EtcdLocks locks = NewLocks(port.Url);
        await locks.AcquireAsync(Prefix, Token);
        Assert.Null(await locks.TryAcquireAsync(Prefix, timeout, Token));

        port.Hold(ProxyDirection.ToServer);

        await Assert.ThrowsAsync<EtcdUnavailableException>(async () => await locks.TryAcquireAsync(Prefix, timeout, Token));
        port.Release();
    }

    private EtcdLocks NewLocks(string url)
    {
        ILoggerFactory logging = LoggerFactory.Create(builder => builder.AddProvider(new FakeLoggerProvider(_logged)));
        return Keep(new EtcdLocks(Keep(new EtcdClient(new() { Endpoints = { url }, TimeProvider = Time }, logging))));
    }

    private async Task<FakeLogRecord> LoggedAsync(int id)
    {
        await UntilAsync(() => _logged.GetSnapshot().Any(Matches));
        return _logged.GetSnapshot().First(Matches);

        bool Matches(FakeLogRecord record) => record.Id.Id == id && record.Category!.StartsWith("Etcd.", StringComparison.Ordinal);
    }

    private async Task<IHost> LeadAsync(Script script, TimeSpan? timeToLive = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        World.Clock.AddTo(builder.Services).AddLogging(logging => logging.AddProvider(new FakeLoggerProvider(_logged))).AddSingleton(script).AddEtcdClient(Url);
        builder.Services
            .AddEtcdLeaderElection(Prefix, options =>
                (options.TimeToLive, options.StopTimeout, options.RetryDelay) = (timeToLive ?? Patience, TimeSpan.FromMilliseconds(50), Patience))
            .AddHostedService<Hosted>()
            .AddLeaderService<Running>();
        IHost host = builder.Build();
        Keep((IAsyncDisposable)host);
        await host.StartAsync(Token);
        return host;
    }

    /// <summary>Runs its code at one place.</summary>
    private sealed class Script(string place, Func<CancellationToken, Task> code)
    {
        public TaskCompletionSource Executes { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource AllRun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task AtAsync(string here, CancellationToken token) => here == place ? code(token) : Task.CompletedTask;
    }

    private sealed class Hosted : BackgroundService
    {
        private readonly Script _script;

        public Hosted(Script script)
        {
            _script = script;
            script.AtAsync("create", CancellationToken.None).GetAwaiter().GetResult();
        }

        public override async Task StartAsync(CancellationToken cancellationToken)
        {
            await _script.AtAsync("start", cancellationToken);
            await base.StartAsync(cancellationToken);
        }

        public override async Task StopAsync(CancellationToken cancellationToken)
        {
            await base.StopAsync(cancellationToken);
            await _script.AtAsync("stop", cancellationToken);
        }

        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            _script.Executes.SetResult();
            return _script.AtAsync("execute", stoppingToken);
        }
    }

    private sealed class Running(Script script) : ILeaderService, IAsyncDisposable
    {
        public async Task RunAsync(EtcdLeadership leadership, CancellationToken stoppingToken)
        {
            stoppingToken.Register(() =>
            {
                Task code = script.AtAsync("callback", CancellationToken.None);
                if (!code.IsCompleted)
                    SerialPool.Block(code);
                code.GetAwaiter().GetResult();
            });
            await script.Executes.Task.WaitAsync(stoppingToken);
            script.AllRun.SetResult();
            await script.AtAsync("run", stoppingToken);
        }

        public async ValueTask DisposeAsync() => await script.AtAsync("dispose", CancellationToken.None);
    }
}
