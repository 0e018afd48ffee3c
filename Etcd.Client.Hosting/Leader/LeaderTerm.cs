using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Etcd.Client.Hosting;

/// <summary>
/// Runs the leader services for one period of leadership. All user code runs on other threads. Every failure, unexpected
/// cancellation and delay of that code is logged, because no instance is doing the work meanwhile. Not safe for concurrent use.
/// </summary>
internal sealed class LeaderTerm : IDisposable
{
    private readonly LeaderElectionService _election;
    private readonly EtcdLeadership _leadership;
    private readonly AsyncServiceScope _scope;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly CancellationToken _ending;
    private readonly List<RunningService> _running = [];
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenRegistration _link;
    private readonly TaskCompletionSource _callbacks = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string? _notStopping;

    /// <summary>
    /// Create the term before anything else registers with <paramref name="ending"/>. Callbacks run in reverse order of
    /// registration, and the services' callbacks may block.
    /// </summary>
    public LeaderTerm(LeaderElectionService election, EtcdLeadership leadership, AsyncServiceScope scope, CancellationToken ending)
    {
        (_election, _leadership, _scope, _time, _log, _ending) = (election, leadership, scope, election.Time, election.Log, ending);
        // The services are canceled directly on the canceling thread, so a lost lease stops them even if the thread pool is starved.
        _link = ending.Register(CancelServices);
    }

    /// <summary>The failure that has ended the term, for the health check; null if there is none.</summary>
    public string? Failure { get; private set; }

    /// <summary>What had not stopped when the stop timeout passed; null before that. Any thread may read it.</summary>
    public string? NotStopping => _notStopping;

    /// <summary>Starts the services in order, and waits until the term ends or one of them fails.</summary>
    /// <returns>True unless a service has failed.</returns>
    public async Task<bool> RunAsync(IEnumerable<LeaderServiceFactory> factories)
    {
        var end = Task.Delay(Timeout.InfiniteTimeSpan, _ending);
        List<RunningService> open = [];
        foreach (LeaderServiceFactory factory in factories.OrderBy(static factory => factory.Phase))
        {
            var service = new RunningService(factory, _scope.ServiceProvider, _leadership, _stopping.Token);
            _running.Add(service);
            open.Add(service);
            using ITimer slow =
                After(_election.Options.TimeToLive, () => HostingLog.StartsSlowly(_log, service.Name, _election.Name, _election.Options.TimeToLive));
            if (await WatchAsync(open, end, until: service.Started).ConfigureAwait(false) is { } well)
                return well;
        }

        return await WatchAsync(open, end, until: end).ConfigureAwait(false) ?? true;
    }

    /// <summary>Returns only once all services have stopped and are disposed of. The term must have ended.</summary>
    public async Task StopAsync()
    {
        (string Name, Task Task)[] stops =
            [("callbacks of their token", _callbacks.Task), .. Enumerable.Reverse(_running).Select(s => (s.Name, StopAsync(s)))];
        using ITimer slow = After(_election.Options.StopTimeout, () =>
        {
            IEnumerable<string> late = stops.Where(static s => !s.Task.IsCompleted).Select(static s => s.Name);
            _notStopping = string.Join(", ", late.DefaultIfEmpty("their StoppedAsync or disposal"));
            HostingLog.StopsSlowly(_log, _election.Name, _election.Options.StopTimeout, _notStopping);
        });
        var stopping = Task.WhenAll(stops.Select(static s => s.Task));
        await stopping.WaitAsync(_leadership.LostToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!stopping.IsCompleted)
            HostingLog.StoppedTooLate(_log, _election.Name);
        await stopping.ConfigureAwait(false);
        foreach (RunningService service in Enumerable.Reverse(_running).Where(static service => service.Work is not null))
            await ReportStopAsync(service.Name, () => service.Work!.StoppedAsync(_leadership.LostToken)).ConfigureAwait(false);
        await ReportStopAsync("disposal", () => _scope.DisposeAsync().AsTask()).ConfigureAwait(false);
    }

    public void Dispose()
    {
        _link.Dispose();
        _stopping.Dispose();
    }

    private ITimer After(TimeSpan time, Action report) =>
        _time.CreateTimer(_ => report(), null, TimeSpan.FromTicks(Math.Min(time.Ticks, TimeSpan.TicksPerDay)), Timeout.InfiniteTimeSpan);

    private void CancelServices()
    {
        try
        {
            _stopping.Cancel();
        }
        catch (AggregateException e)
        {
            HostingLog.StopFailed(_log, "callback", _election.Name, e.GetBaseException());
        }

        _callbacks.SetResult();
    }

    /// <returns>False if a service has failed, true if the term has ended, and null if <paramref name="until"/> has succeeded first.</returns>
    private async Task<bool?> WatchAsync(List<RunningService> open, Task end, Task until)
    {
        while (!until.IsCompletedSuccessfully)
        {
            await Task.WhenAny([end, until, .. open.Select(static service => service.Ended)]).ConfigureAwait(false);
            if (_ending.IsCancellationRequested)
                return true;
            // If a service failed to start, its Ended task reports the failure.
            if (until is { IsCompleted: true, IsCompletedSuccessfully: false })
                await open[^1].Ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (RunningService service in open.Where(static service => service.Ended.IsCompleted).ToArray())
            {
                try
                {
                    // A service that has finished its work does not end the leadership, because the next leader would repeat the work.
                    await service.Ended.ConfigureAwait(false);
                    open.Remove(service);
                }
                catch (Exception e) when (e is not OperationCanceledException || !IsEnding)
                {
                    // This includes a cancellation that the term did not ask for, such as the timeout of an HttpClient.
                    service.IsReported = true;
                    Failure = $"{service.Name} failed with {e.GetType().Name}.";
                    HostingLog.ServiceFailed(_log, service.Name, _election.Name, e);
                    return false;
                }
                catch (OperationCanceledException)
                {
                    return true;
                }
            }
        }

        return null;
    }

    // A service may see the loss of the leadership, or the application's shutdown, before the term's own token fires.
    private bool IsEnding => _ending.IsCancellationRequested || _leadership.IsLost || _election.IsShuttingDown;

    private async Task StopAsync(RunningService service)
    {
        // A service's steps never overlap, so its StartedAsync must have ended too.
        await Task.WhenAll(_running.Where(step => step.Type == service.Type).Select(static step => step.Started))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (service.Work is { } work)
        {
            await ReportStopAsync(service.Name, () => Task.Run(() => work.StoppingAsync(_leadership.LostToken))).ConfigureAwait(false);
            await ReportStopAsync(service.Name, () => Task.Run(() => work.StopAsync(_leadership.LostToken))).ConfigureAwait(false);
        }
        if (!service.IsReported)
            await ReportStopAsync(service.Name, () => service.Ended).ConfigureAwait(false);
    }

    private async Task ReportStopAsync(string name, Func<Task> stop)
    {
        try
        {
            await stop().ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // It was asked to stop.
        }
        catch (Exception e)
        {
            HostingLog.StopFailed(_log, name, _election.Name, e);
        }
    }

    private sealed class RunningService
    {
        public RunningService(LeaderServiceFactory factory, IServiceProvider services, EtcdLeadership leadership, CancellationToken stopping)
        {
            Type = factory.Type;
            Started = Task.Run(() => (Work = factory.Create(services)).StartAsync(leadership, stopping), CancellationToken.None);
            Ended = EndAsync();
        }

        public Type Type { get; }

        public string Name => Type.Name;

        /// <summary>The service; null if it could not be created. Valid once <see cref="Started"/> has completed.</summary>
        public ILeaderWork? Work { get; private set; }

        public Task Started { get; }

        /// <summary>Faults if the start fails, and otherwise completes when the service's work does.</summary>
        public Task Ended { get; }

        public bool IsReported { get; set; }

        private async Task EndAsync()
        {
            await Started.ConfigureAwait(false);
            await (Work!.Completion ?? Task.CompletedTask).ConfigureAwait(false);
        }
    }
}
