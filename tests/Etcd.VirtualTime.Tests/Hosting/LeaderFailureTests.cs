using System.Diagnostics.Metrics;
using Etcd.Client;
using Etcd.Client.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.VirtualTime.Tests.Hosting;

/// <summary>Goal: the health check and the metrics show a leader's service that fails, without a gap, until the work is done again.</summary>
public sealed class LeaderFailureTests : HostSuite
{
    private const int ServiceFailed = 104;
    private const string Failing = "etcd.client.election.failing";

    private Func<CancellationToken, Task> _work = static _ => throw new InvalidOperationException("secret");

    [Theory]
    [InlineData(1, 0, 1)]
    [InlineData(1, 100, 1)]
    [InlineData(1, 0, 60)]
    [InlineData(3, 30, 1)]
    public async Task A_service_that_always_fails_is_reported_until_it_recovers(int instances, int failsAfterSeconds, int retrySeconds)
    {
        _work = async stopping =>
        {
            await Task.Delay(TimeSpan.FromSeconds(failsAfterSeconds), Time, stopping);
            throw new InvalidOperationException("secret");
        };
        List<App> apps = [];
        for (int i = 0; i < instances; i++)
            apps.Add(await JoinAsync(stopping => _work(stopping), retrySeconds));
        await PassAsync(failsAfterSeconds + 1);

        while (apps.Sum(static app => app.CountLogged(ServiceFailed)) < 4)
        {
            Assert.Contains(1, Measure(Failing));
            Assert.Contains("Service failed with InvalidOperationException.", await ComplaintsAsync(apps));
            await PassAsync(1);
        }

        _work = static stopping => Task.Delay(Timeout.Infinite, stopping);
        await PassAsync((3 * failsAfterSeconds) + retrySeconds + 20);

        Assert.Empty(await ComplaintsAsync(apps));
        Assert.Equal(instances, Measure(Failing).Count(static value => value == 0));
    }

    [Fact]
    public async Task An_instance_recovers_when_another_one_does_the_work()
    {
        App broken = await JoinAsync(_work);
        await UntilAsync(() => broken.CountLogged(ServiceFailed) > 0);
        App sound = await JoinAsync(static stopping => Task.Delay(Timeout.Infinite, stopping));
        await PassAsync(3);
        Assert.Single(await broken.ComplaintsAsync());

        await PassAsync(15);

        Assert.True(sound.Get<IEtcdLeaderElection>().IsLeader);
        Assert.Empty(await ComplaintsAsync([broken, sound]));
    }

    [Fact]
    public async Task Each_failure_is_counted()
    {
        long failures = 0;
        using var listener = new MeterListener();
        listener.InstrumentPublished = static (instrument, self) =>
        {
            if (instrument.Name == "etcd.client.election.failures")
                self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, value, tags, _) => Interlocked.Add(ref failures, Equals(tags[0].Value, Name) ? value : 0));
        listener.Start();

        App app = await JoinAsync(_work);
        await UntilAsync(() => app.CountLogged(ServiceFailed) >= 11);

        Assert.Equal(app.CountLogged(ServiceFailed), failures);
    }

    [Fact]
    public async Task A_service_that_does_not_stop_is_reported_until_it_does()
    {
        var released = new TaskCompletionSource();
        App app = await JoinAsync(_ => released.Task);
        await PassAsync(1);

        await Client.Kv.DeleteAsync(app.Get<IEtcdLeaderElection>().Leadership!.Key, Token);
        await PassAsync(60);

        Assert.Equal(["Its services do not stop: Service."], await app.ComplaintsAsync());
        Assert.Equal([1], Measure(Failing));
        released.SetResult();
        await PassAsync(2);
        Assert.Empty(await app.ComplaintsAsync());
    }

    private static async Task<string[]> ComplaintsAsync(IEnumerable<App> apps) =>
        [.. (await Task.WhenAll(apps.Select(static app => app.ComplaintsAsync()))).SelectMany(static complaints => complaints)];

    private Task<App> JoinAsync(Func<CancellationToken, Task> work, int retrySeconds = 1) => StartAsync("Orders", services => services
        .AddSingleton(new Service(work))
        .AddEtcdLeaderElection(Name, options => options.RetryDelay = TimeSpan.FromSeconds(retrySeconds))
        .AddLeaderService<Service>());

    private sealed class Service(Func<CancellationToken, Task> work) : ILeaderService
    {
        public Task RunAsync(EtcdLeadership leadership, CancellationToken stoppingToken) => work(stoppingToken);
    }
}
