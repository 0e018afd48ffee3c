using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.VirtualTime.Tests.Hosting;

/// <summary>Goal: on the leader, an <see cref="IHostedLifecycleService"/> goes through the steps that a host gives it.</summary>
public sealed class LifecycleServiceTests : HostSuite
{
    private static readonly string[] All = ["Starting", "Start", "Started", "Stopping", "Stop", "Stopped"];

    [Fact]
    public async Task Each_phase_ends_for_all_services_before_the_next_begins()
    {
        var steps = new Steps(failing: null);
        App app = await LeadAsync(steps);
        await PassAsync(1);

        await app.Host.StopAsync(Token);

        Assert.Equal(["First Starting", "Second Starting", "First Start", "Second Start", "First Started", "Second Started"], steps.Take(6));
        Assert.Equal(["Second Stopped", "First Stopped"], steps.TakeLast(2));
        Assert.Equal(All, steps.Of("First"));
        Assert.Equal(All, steps.Of("Second"));
    }

    [Theory]
    [InlineData("Starting", 104, "Starting,Stopped")]
    [InlineData("Started", 104, "Starting,Start,Started,Stopping,Stop,Stopped")]
    [InlineData("Stopping", 106, "Starting,Start,Started,Stopping,Stop,Stopped")]
    [InlineData("Stopped", 106, "Starting,Start,Started,Stopping,Stop,Stopped")]
    public async Task A_step_that_fails_is_logged_and_the_service_is_still_stopped(string failing, int logged, string expected)
    {
        var steps = new Steps($"First {failing}");
        App app = await LeadAsync(steps);
        await PassAsync(1);

        await app.Host.StopAsync(Token);

        Assert.Equal(expected.Split(','), steps.Of("First"));
        Assert.Equal(1, app.CountLogged(logged));
    }

    [Fact]
    public async Task A_start_that_hangs_does_not_delay_the_stop_of_a_service_with_the_same_type_name()
    {
        var steps = new Steps(failing: null);
        var hang = new TaskCompletionSource();
        App app = await StartAsync("Orders", services => services.AddSingleton(steps).AddSingleton(hang)
            .AddEtcdLeaderElection("elections/a").AddHostedService<Consumer<First>>().AddHostedService<Consumer<Second>>());
        await PassAsync(1);

        Task stopping = app.Host.StopAsync(Token);
        await PassAsync(1);
        string[] stopped = [.. steps];
        hang.SetResult();
        await stopping;

        Assert.Equal(["First Stop"], stopped);
    }

    private Task<App> LeadAsync(Steps steps) => StartAsync("Orders", services => services.AddSingleton(steps)
        .AddEtcdLeaderElection("elections/a", static options => options.RetryDelay = TimeSpan.FromMinutes(1))
        .AddHostedService<First>().AddHostedService<Second>().AddHostedService<First>());

    private sealed class Steps(string? failing) : List<string>
    {
        public IEnumerable<string> Of(string service) => this.Select(static step => step.Split(' ')).Where(step => step[0] == service).Select(static step => step[1]);

        public async Task RunAsync(string step)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(10), Time);
            Add(step);
            if (step == failing)
                throw new InvalidOperationException("bug");
        }
    }

    private class First(Steps steps) : IHostedLifecycleService
    {
        public Task StartingAsync(CancellationToken cancellationToken) => RunAsync("Starting");

        public Task StartAsync(CancellationToken cancellationToken) => RunAsync("Start");

        public Task StartedAsync(CancellationToken cancellationToken) => RunAsync("Started");

        public Task StoppingAsync(CancellationToken cancellationToken) => RunAsync("Stopping");

        public Task StopAsync(CancellationToken cancellationToken) => RunAsync("Stop");

        public Task StoppedAsync(CancellationToken cancellationToken) => RunAsync("Stopped");

        private Task RunAsync(string step) => steps.RunAsync($"{GetType().Name} {step}");
    }

    private sealed class Second(Steps steps) : First(steps);

    private sealed class Consumer<T>(Steps steps, TaskCompletionSource hang) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => typeof(T) == typeof(Second) ? hang.Task : Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => steps.RunAsync($"{typeof(T).Name} Stop");
    }
}
