using Microsoft.Extensions.DependencyInjection;

namespace Etcd.Client.Hosting;

/// <summary>
/// Runs and restarts the services of a partition. Only <see cref="Start"/> is called with the <c>Gate</c> lock held.
/// </summary>
internal sealed partial class PartitionGroup
{
    private void Start(Slot slot, EtcdKeyValue key)
    {
        WorkItem workItem = Add(key, $"partition {slot.Name} of '{Name}'");
        EtcdPartition partition = slot.Partition = new EtcdPartition(workItem, slot.Name, slot.Index, _slots.Length);
        // Each in a task of its own, since a service may block its thread.
        workItem.Start(() => Task.WhenAll(_serviceTypes.Select(type => Task.Run(() => KeepRunningAsync(type, workItem, partition)))));
    }

    private async Task KeepRunningAsync(Type type, WorkItem workItem, EtcdPartition partition)
    {
        int failures = 0;
        string? failure = null;
        TimeSpan shownFor = Options.TimeToLive;
        while (!workItem.IsEnding)
        {
            long started = Time.GetTimestamp();
            Exception? error;
            CountRunning(1);
            using (failure is null ? null : Time.CreateTimer(f => workItem.ClearFailure((string?)f), failure, shownFor, Timeout.InfiniteTimeSpan))
                error = await RunOnceAsync(type, workItem, partition).ConfigureAwait(false);
            CountRunning(-1);
            CountResult(error is null);
            if (error is null)
                return;

            TimeSpan ranFor = Time.GetElapsedTime(started);
            failures = ServiceFailures.HadRecovered(ranFor, Options.TimeToLive) ? 1 : failures + 1;
            shownFor = ServiceFailures.ShownFor(ranFor, Options.TimeToLive);
            workItem.SetFailure(failure = $"{type.Name} failed with {error.GetType().Name}");
            _failures.Add(1, _tag);
            WorkLog.ServiceFailed(Log, type.Name, workItem.Title, error);
            if (failures > _options.MaxRestarts)
                GiveUp(workItem, _slots[partition.Index], failures);

            double seconds = Math.Min(Options.RetryDelay.TotalSeconds * Math.Pow(2, failures - 1), Options.TimeToLive.TotalSeconds);
            await Task.Delay(TimeSpan.FromSeconds(seconds), Time, workItem.StoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <returns>Null if the service stopped because it was asked to.</returns>
    private async Task<Exception?> RunOnceAsync(Type type, WorkItem workItem, EtcdPartition partition)
    {
        try
        {
            AsyncServiceScope scope = Scopes.CreateAsyncScope();
            await using (scope.ConfigureAwait(false))
            {
                await ((IPartitionService)scope.ServiceProvider.GetRequiredService(type))
                    .RunAsync(partition, workItem.StoppingToken).ConfigureAwait(false);
            }
            return workItem.IsEnding ? null : new InvalidOperationException("RunAsync returned before its stoppingToken had fired.");
        }
        catch (Exception e)
        {
            // Any other cancellation, such as the timeout of an HttpClient, is a failure.
            return e is OperationCanceledException && workItem.IsEnding ? null : e;
        }
    }

    private void GiveUp(WorkItem workItem, Slot slot, int failures)
    {
        lock (Gate)
        {
            // Keep the partition if no other instance can take it. If etcd rejects this instance's writes, as a full store does, nobody
            // could claim it again either.
            if (_members.Length < 2 || workItem.IsEnding || IsFailing)
                return;
            slot.GivenUpAt = Time.GetTimestamp();
            WorkLog.GivesUp(Log, workItem.Title, failures);
            workItem.Stop();
        }
    }
}
