using System.Collections.Concurrent;
using Etcd.Client.Hosting;
using Etcd.TestKit;
using Etcd.TestKit.Network;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Client.Tests.Suites;

/// <summary>
/// Goal: services run on the leader only, and have stopped before another can lead. Method: hosts with a clock that the test moves; the
/// services write down what happens to them.
/// </summary>
public abstract class HostedElectionSuite : ClientSuite
{
    private readonly TimerClock _time = new();
    private readonly Journal _journal = new();
    private readonly FakeLogCollector _logged = new();

    private const int FailedAgain = 109;

    private string Election => Prefix + "election";

    [Fact]
    public async Task Services_run_on_the_leader_and_on_the_next_when_it_stops()
    {
        IHost first = await StartAsync("a");
        await UntilAsync(() => _journal.Running.SequenceEqual(["a"]));
        IHost second = await StartAsync("b");
        await UntilCandidatesAsync(2);
        IEtcdLeaderElection one = first.Services.GetRequiredService<IEtcdLeaderElection>();
        IEtcdLeaderElection two = second.Services.GetRequiredKeyedService<IEtcdLeaderElection>(Election);

        await UntilAsync(() => one.IsLeader);
        Assert.False(two.IsLeader);
        Assert.Equal("a", (await two.GetLeaderAsync(Token))!.Value.ToString());
        long fence = one.Leadership!.FencingRevision;
        await first.StopAsync(Token);
        // A service that is stopped before it began says nothing.
        await UntilAsync(() => two.IsLeader && _journal.Running.SequenceEqual(["b"]));
        await second.StopAsync(Token);

        Assert.Equal(["+a", "-a", "+b", "-b"], _journal.Entries);
        Assert.False(one.IsLeader);
        Assert.Null(await EtcdElection.GetLeaderAsync(NewClient(), Election, Token));
        Assert.True(_journal.Fences[1] > fence);
    }

    [Fact]
    public async Task A_leader_whose_key_is_deleted_stops_its_services_and_campaigns_again()
    {
        IEtcdLeaderElection election = (await StartAsync("a")).Services.GetRequiredService<IEtcdLeaderElection>();
        await UntilAsync(() => election.IsLeader && _journal.Running.SequenceEqual(["a"]));
        await StartAsync("b");
        await UntilCandidatesAsync(2);

        await NewClient().Kv.DeleteAsync(election.Leadership!.Key, Token);
        _time.Advance(TimeSpan.FromMilliseconds(500));

        await UntilAsync(() => !election.IsLeader && _journal.Running.SequenceEqual(["b"]));
        await UntilCandidatesAsync(2);
    }

    /// <summary>Nothing is revoked, and nobody else is asked: the own clock must do.</summary>
    [Fact]
    public async Task A_leader_that_cannot_renew_stops_its_services_before_the_leadership_can_be_lost()
    {
        FaultProxy proxy = NewProxy();
        IHost host = await StartAsync("a", proxy.Url);
        IEtcdLeaderElection election = host.Services.GetRequiredService<IEtcdLeaderElection>();
        await UntilAsync(() => election.IsLeader && _journal.Running.SequenceEqual(["a"]));
        EtcdLeadership leadership = election.Leadership!;
        await proxy.RefuseAsync();
        proxy.Reset();

        // 12 seconds, of which one is left for clocks that run apart, and 2 for the stop.
        await AdvanceUntilAsync(() => leadership.Remaining <= TimeSpan.FromSeconds(2.5));
        Assert.Equal(["+a"], _journal.Entries);
        await AdvanceUntilAsync(() => leadership.Remaining <= TimeSpan.FromSeconds(1.5));
        await UntilAsync(() => _journal.Entries.SequenceEqual(["+a", "-a"]));

        Assert.False(leadership.IsLost);
        Assert.False(leadership.LostToken.IsCancellationRequested);
        await UntilAsync(() => !election.IsLeader);
        proxy.Accept();
        // In small steps: the next leadership takes real time to come, and must not be over by then.
        await AdvanceUntilAsync(() => election.IsLeader && _journal.Running.SequenceEqual(["a"]), TimeSpan.FromMilliseconds(10));
        Assert.Equal(["+a", "-a", "+a"], _journal.Entries);
        Assert.True(election.Leadership!.FencingRevision > leadership.FencingRevision);
    }

    /// <summary>An outage that begins at the worst moment still leaves the leader two thirds of the time to live.</summary>
    [Fact]
    public async Task A_leader_renews_early_enough_to_survive_an_outage_of_two_thirds_of_the_time_to_live()
    {
        IHost host = await StartAsync("a");
        IEtcdLeaderElection election = host.Services.GetRequiredService<IEtcdLeaderElection>();
        await UntilAsync(() => election.IsLeader);
        EtcdLeadership leadership = election.Leadership!;

        for (int second = 1; second <= 15; second++)
        {
            await UntilAsync(() => _time.Timers(TimeSpan.FromSeconds(1)) == second);
            Assert.Equal(TimeSpan.FromSeconds(11), leadership.Remaining);
            _time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Same(leadership, election.Leadership);
    }

    [Fact]
    public async Task A_lease_that_is_revoked_ends_the_services_with_the_next_renewal()
    {
        IHost host = await StartAsync("a");
        IEtcdLeaderElection election = host.Services.GetRequiredService<IEtcdLeaderElection>();
        await UntilAsync(() => election.IsLeader && _journal.Running.SequenceEqual(["a"]));
        EtcdLeadership leadership = election.Leadership!;
        EtcdClient client = NewClient();
        await client.Leases.RevokeAsync((await election.GetLeaderAsync(Token))!.Lease, cancellationToken: Token);

        _time.Advance(TimeSpan.FromSeconds(1));
        await UntilAsync(() => _journal.Entries.Contains("-a"));

        Assert.NotSame(leadership, election.Leadership);
    }

    [Theory]
    [InlineData(12, 2)]
    [InlineData(30, 5)]
    [InlineData(6, 1)]
    public void The_stop_timeout_follows_the_TTL_unless_it_is_set(int timeToLive, int stopTimeout)
    {
        var options = new EtcdLeaderElectionOptions { TimeToLive = TimeSpan.FromSeconds(timeToLive) };

        Assert.Equal(TimeSpan.FromSeconds(stopTimeout), options.StopTimeout);
        options.StopTimeout = TimeSpan.FromSeconds(3);
        Assert.Equal(TimeSpan.FromSeconds(3), options.StopTimeout);
    }

    /// <summary>Also the first one, while others have not started yet.</summary>
    [Fact]
    public async Task A_service_sees_that_its_instance_leads()
    {
        await StartAsync("a");
        await UntilAsync(() => _journal.SawItself.Count == 3);

        Assert.All(_journal.SawItself, Assert.True);
    }

    /// <summary>However many attempts fail. Nothing here is an error, and a normal end is not even a warning.</summary>
    [Fact]
    [Trait("Category", "CI")]
    public async Task An_outage_is_one_message_per_change_of_state()
    {
        FaultProxy proxy = NewProxy();
        IHost host = await StartAsync(
            "a", $"Endpoints={proxy.Url};MaxRetries=0", options => options.RetryDelay = TimeSpan.FromMilliseconds(1));
        IEtcdLeaderElection election = host.Services.GetRequiredService<IEtcdLeaderElection>();
        await UntilAsync(() => election.IsLeader && _journal.Running.SequenceEqual(["a"]));
        await proxy.RefuseAsync();
        proxy.Reset();
        await AdvanceUntilAsync(() => Logged(LogLevel.Trace).Count(id => id == FailedAgain) >= 3);
        proxy.Accept();
        await AdvanceUntilAsync(() => election.IsLeader && _journal.Running.SequenceEqual(["a"]), TimeSpan.FromMilliseconds(10));
        await host.StopAsync(Token);

        // Leads, cannot renew, has stopped; takes part again, leads, has stopped.
        Assert.Equal([100, 102, 101, 108, 100, 101], Logged(LogLevel.Information));
        Assert.Equal([102], Logged(LogLevel.Warning));
    }

    /// <summary>No timer takes as long as this leadership lasts.</summary>
    [Fact]
    public async Task A_leadership_of_months_is_given_up_in_time_too()
    {
        FaultProxy proxy = NewProxy();
        IHost host = await StartAsync("a", proxy.Url, options =>
        {
            options.TimeToLive = TimeSpan.FromDays(60);
            options.StopTimeout = TimeSpan.FromHours(12);
        });
        IEtcdLeaderElection election = host.Services.GetRequiredService<IEtcdLeaderElection>();
        await UntilAsync(() => election.IsLeader && _journal.Running.SequenceEqual(["a"]));
        EtcdLeadership leadership = election.Leadership!;
        await proxy.RefuseAsync();
        proxy.Reset();

        _time.Sleep(TimeSpan.FromDays(57));
        await AdvanceUntilAsync(() => leadership.Remaining <= TimeSpan.FromHours(11), TimeSpan.FromHours(1));
        await UntilAsync(() => _journal.Entries.SequenceEqual(["+a", "-a"]));

        Assert.False(leadership.IsLost);
        proxy.Accept();
    }

    [Fact]
    public async Task An_instance_whose_service_fails_lets_another_lead()
    {
        _journal.Fails = "a";
        IHost first = await StartAsync("a");
        await UntilAsync(() => _journal.Running.SequenceEqual(["a"]));
        IHost second = await StartAsync("b");
        await UntilCandidatesAsync(2);

        _journal.FailNow.SetResult();
        await UntilAsync(() => second.Services.GetRequiredService<IEtcdLeaderElection>().IsLeader);
        // The service writes when it has asked who leads, a moment after the leadership was won.
        await UntilAsync(() => _journal.Entries.Count >= 3);

        Assert.Equal(["+a", "-a", "+b"], _journal.Entries);
        await first.StopAsync(Token);
        await second.StopAsync(Token);
    }

    /// <summary>The leadership is kept for as long as the service takes; nobody else leads meanwhile.</summary>
    [Fact]
    public async Task A_service_that_takes_long_to_stop_is_waited_for()
    {
        _journal.Lingers = "a";
        IHost first = await StartAsync("a");
        await UntilAsync(() => _journal.Running.SequenceEqual(["a"]));
        IHost second = await StartAsync("b");
        await UntilCandidatesAsync(2);

        Task stopping = first.StopAsync(Token);
        await _journal.Lingering.Task.WaitAsync(Patience, Token);
        Assert.False(second.Services.GetRequiredService<IEtcdLeaderElection>().IsLeader);
        _journal.LingerNoMore.SetResult();
        await stopping;

        await UntilAsync(() => _journal.Entries.SequenceEqual(["+a", "-a", "+b"]));
        await second.StopAsync(Token);
    }

    [Fact]
    public async Task Wrong_options_of_an_election_fail_the_start()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddEtcdClient(Url);
        builder.Services.AddEtcdLeaderElection("e", options => options.StopTimeout = options.TimeToLive);
        using IHost host = builder.Build();

        await Assert.ThrowsAsync<Microsoft.Extensions.Options.OptionsValidationException>(() => host.StartAsync(Token));
    }

    private async Task<IHost> StartAsync(string candidate, string? url = null, Action<EtcdLeaderElectionOptions>? configure = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddLogging(logging => logging.SetMinimumLevel(LogLevel.Debug).AddProvider(new FakeLoggerProvider(_logged)));
        builder.Services.AddSingleton<TimeProvider>(_time);
        builder.Services.AddSingleton(_journal);
        builder.Services.AddEtcdClient(options =>
        {
            // These run in real time, and the retry after one of them would wait for the test's clock.
            (options.ConnectTimeout, options.Timeout) = (Patience, Patience);
            options.ApplyConnectionString(url ?? Url);
            options.TimeProvider = _time;
        });
        builder.Services
            .AddEtcdLeaderElection(Election, options =>
            {
                options.Candidate = candidate;
                options.RetryDelay = TimeSpan.FromMinutes(1);
                configure?.Invoke(options);
            })
            .AddHostedService<Worker>()
            .AddLeaderService<Fencer>()
            .AddHostedService<Witness>();
        IHost host = Keep(new Disposable(builder.Build())).Host;
        await host.StartAsync(Token);
        return host;
    }

    private IEnumerable<int> Logged(LogLevel least) =>
        _logged.GetSnapshot().Where(record => record.Category == "Etcd.Client.Hosting" && record.Level >= least).Select(record => record.Id.Id);

    private Task UntilCandidatesAsync(int count)
    {
        EtcdClient client = NewClient();
        return UntilAsync(async () => await client.Kv.CountAsync(EtcdRange.Prefix(Election + "/"), cancellationToken: Token) == count);
    }

    private Task AdvanceUntilAsync(Func<bool> condition, TimeSpan? step = null) => _time.AdvanceUntilAsync(step ?? TimeSpan.FromMilliseconds(100), condition);

    /// <summary>What happened to services, in order.</summary>
    private sealed class Journal
    {
        private readonly ConcurrentQueue<string> _entries = [];

        public IReadOnlyList<string> Entries => [.. _entries];

        public IEnumerable<string> Running => Entries.GroupBy(entry => entry[1..]).Where(g => g.Count() % 2 == 1).Select(g => g.Key);

        public ConcurrentBag<long> AllFences { get; } = [];

        public IReadOnlyList<long> Fences => [.. AllFences.Order()];

        /// <summary>What IsLeader said to each service: as it was created, as it started, and in its work.</summary>
        public ConcurrentBag<bool> SawItself { get; } = [];

        public string? Fails { get; set; }

        public string? Lingers { get; set; }

        public TaskCompletionSource FailNow { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Lingering { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource LingerNoMore { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Write(string entry) => _entries.Enqueue(entry);
    }

    /// <summary>A service as anybody would write it.</summary>
    private sealed class Worker(Journal journal, IEtcdLeaderElection election) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            string name = (await election.GetLeaderAsync(CancellationToken.None))!.Value.ToString();
            journal.Write("+" + name);
            try
            {
                if (journal.Fails == name)
                {
                    await journal.FailNow.Task.WaitAsync(stoppingToken);
                    throw new InvalidOperationException("as the test wants it");
                }

                await Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken);
            }
            finally
            {
                if (journal.Lingers == name)
                {
                    journal.Lingering.SetResult();
                    await journal.LingerNoMore.Task;
                }

                journal.Write("-" + name);
            }
        }
    }

    private sealed class Witness : BackgroundService
    {
        private readonly Journal _journal;
        private readonly IEtcdLeaderElection _election;

        public Witness(Journal journal, IEtcdLeaderElection election)
        {
            (_journal, _election) = (journal, election);
            _journal.SawItself.Add(election.IsLeader);
        }

        public override Task StartAsync(CancellationToken cancellationToken)
        {
            _journal.SawItself.Add(_election.IsLeader);
            return base.StartAsync(cancellationToken);
        }

        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            _journal.SawItself.Add(_election.IsLeader);
            return Task.CompletedTask;
        }
    }

    private sealed class Fencer(Journal journal) : ILeaderService
    {
        public async Task RunAsync(EtcdLeadership leadership, CancellationToken stoppingToken)
        {
            journal.AllFences.Add(leadership.FencingRevision);
            await Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken);
        }
    }

    /// <summary>A clock that knows which timers were set, so that a test advances it only when somebody waits.</summary>
    private sealed class TimerClock : SleepingClock
    {
        private readonly ConcurrentQueue<TimeSpan> _set = [];

        public int Timers(TimeSpan after) => _set.Count(time => time == after);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            ITimer timer = base.CreateTimer(callback, state, dueTime, period);
            _set.Enqueue(dueTime);
            return timer;
        }
    }

    private sealed class Disposable(IHost host) : IAsyncDisposable
    {
        public IHost Host => host;

        public async ValueTask DisposeAsync() => await ((IAsyncDisposable)host).DisposeAsync();
    }
}
