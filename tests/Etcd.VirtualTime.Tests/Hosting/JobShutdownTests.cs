using Etcd.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.VirtualTime.Tests.Hosting;

/// <summary>
/// Goal: by default, a job gets the host's shutdown time, and its result is recorded before an orchestrator with the same limit kills the process.
/// </summary>
public sealed class JobShutdownTests : HostSuite
{
    [Theory]
    [InlineData(30, 25, EtcdRunResult.Succeeded)]
    [InlineData(30, 40, EtcdRunResult.Interrupted)]
    [InlineData(300, 290, EtcdRunResult.Succeeded)]
    [InlineData(2, 0.5, EtcdRunResult.Succeeded)]
    [InlineData(2, 40, EtcdRunResult.Interrupted)]
    [InlineData(-0.001, 600, EtcdRunResult.Succeeded)] // No timeout.
    public async Task A_job_ends_and_is_recorded_within_the_shutdown_timeout(double timeoutSeconds, double jobSeconds, EtcdRunResult result)
    {
        var timeout = TimeSpan.FromSeconds(timeoutSeconds);
        App app = await RunJobAsync(timeout, (_, stopping) => Task.Delay(TimeSpan.FromSeconds(jobSeconds), Time, stopping));
        using var killed = new CancellationTokenSource(timeout, Time);

        Task stopping = app.Host.StopAsync(killed.Token);
        while (!stopping.IsCompleted)
            await World.PassAsync(TimeSpan.FromMilliseconds(250));

        Assert.False(killed.IsCancellationRequested);
        Assert.Equal(result, (await Client.GetScheduleAsync(Name, Token))!.LastRun!.Result);
    }

    [Fact]
    public async Task A_job_that_ends_with_the_application_is_interrupted_and_has_not_failed()
    {
        App app = await RunJobAsync(
            TimeSpan.FromSeconds(30), static (app, _) => Task.Delay(Timeout.Infinite, app.Get<IHostApplicationLifetime>().ApplicationStopping));

        await app.Host.StopAsync(Token);

        Assert.Equal(EtcdRunResult.Interrupted, (await Client.GetScheduleAsync(Name, Token))!.LastRun!.Result);
    }

    [Fact]
    public async Task A_job_that_throws_during_the_shutdown_has_failed()
    {
        var work = new TaskCompletionSource();
        App app = await RunJobAsync(TimeSpan.FromSeconds(30), (_, _) => work.Task);
        Task stopping = app.Host.StopAsync(Token);
        await PassAsync(5);

        work.SetException(new IOException());
        await stopping;

        Assert.Equal(EtcdRunResult.Failed, (await Client.GetScheduleAsync(Name, Token))!.LastRun!.Result);
    }

    [Fact]
    public async Task A_leader_resigns_without_waiting_for_a_job()
    {
        var work = new TaskCompletionSource();
        App app = await RunJobAsync(TimeSpan.FromSeconds(30), (_, _) => work.Task);
        await UntilAsync(() => app.Terms.Count == 1);

        Task stopping = app.Host.StopAsync(Token);
        await PassAsync(1);

        Assert.Null(await EtcdElection.GetLeaderAsync(Client, "elections/" + Name, Token));
        work.SetResult();
        await stopping;
    }

    private async Task<App> RunJobAsync(TimeSpan shutdownTimeout, Func<App, CancellationToken, Task> job)
    {
        App app = await StartAsync("Orders", services =>
        {
            services.AddEtcdLeaderElection("elections/" + Name).AddLeaderService<App>();
            services.Configure<HostOptions>(host => host.ShutdownTimeout = shutdownTimeout).AddEtcdSchedule<App>(Name, "0 3 29 2 *");
        });
        app.Job = stopping => job(app, stopping);
        await UntilAsync(async () => await Client.TriggerScheduleAsync(Name, Token));
        await UntilAsync(() => app.Runs.Count == 1);
        return app;
    }
}
