namespace Etcd.Client;

/// <summary>Shows and controls the schedules and partitions that Etcd.Client.Hosting runs, from any client.</summary>
/// <remarks>
/// Pass expanded names, such as <c>Orders/report</c>. A name that contains <c>[service]</c> throws, unless it exists literally.
/// </remarks>
public static class EtcdWorkExtensions
{
    /// <summary>Gets the owners of a group's partitions; null if no instance takes part.</summary>
    /// <example>
    /// <code>
    /// foreach (EtcdPartitionStatus partition in (await client.GetPartitionGroupAsync("outbox"))?.Partitions ?? [])
    ///     Console.WriteLine($"{partition.Name}: {partition.Owner ?? "unowned"}");
    /// </code>
    /// </example>
    public static async ValueTask<EtcdPartitionGroupStatus?> GetPartitionGroupAsync(
        this IEtcdClient client, string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentException.ThrowIfNullOrEmpty(name);
        return await WorkNameLookup.FindAsync(name, FindAsync).ConfigureAwait(false);

        async ValueTask<EtcdPartitionGroupStatus?> FindAsync(string stored) =>
            WorkStatus.PartitionGroups(await ReadAsync(client, PartitionKeys.Of(stored), cancellationToken).ConfigureAwait(false)).FirstOrDefault();
    }

    /// <summary>Lists the groups of partitions in which an instance takes part. Needs permission to read <c>partitions/</c>.</summary>
    public static async ValueTask<IReadOnlyList<EtcdPartitionGroupStatus>> ListPartitionGroupsAsync(
        this IEtcdClient client, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return [.. WorkStatus.PartitionGroups(await ReadAsync(client, PartitionKeys.Root, cancellationToken).ConfigureAwait(false))];
    }

    /// <summary>Gets a schedule's last, current and next runs; null if no instance has ever taken part.</summary>
    public static async ValueTask<EtcdScheduleStatus?> GetScheduleAsync(
        this IEtcdClient client, string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentException.ThrowIfNullOrEmpty(name);
        return await WorkNameLookup.FindAsync(name, FindAsync).ConfigureAwait(false);

        async ValueTask<EtcdScheduleStatus?> FindAsync(string stored) =>
            WorkStatus.Schedules(await ReadAsync(client, new ScheduleKeys(stored).All, cancellationToken).ConfigureAwait(false)).FirstOrDefault();
    }

    /// <summary>Lists all schedules. Needs permission to read <c>schedules/</c>.</summary>
    public static async ValueTask<IReadOnlyList<EtcdScheduleStatus>> ListSchedulesAsync(
        this IEtcdClient client, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return [.. WorkStatus.Schedules(await ReadAsync(client, ScheduleKeys.Root, cancellationToken).ConfigureAwait(false))];
    }

    /// <summary>
    /// Requests an extra run of a schedule's job, and returns without waiting for it. The request waits for an instance and, unless
    /// runs may overlap, for the end of the current run. Requests that are pending at the same time cause a single run. A request
    /// expires if it is a week old when an instance starts.
    /// </summary>
    /// <returns>False if there is no such schedule.</returns>
    /// <exception cref="EtcdException">The schedule's state is corrupt, or the request failed.</exception>
    public static async ValueTask<bool> TriggerScheduleAsync(this IEtcdClient client, string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentException.ThrowIfNullOrEmpty(name);
        return await WorkNameLookup.FindAsync(name, stored => ScheduleControl.TriggerAsync(client, stored, cancellationToken)).ConfigureAwait(false);
    }

    /// <summary>Skips a schedule's occurrences until it is resumed. Runs in progress continue, repeats wait, and triggers still work.</summary>
    /// <returns>Null if there is no such schedule.</returns>
    /// <exception cref="EtcdException">The schedule's state is corrupt, or the request failed.</exception>
    public static ValueTask<EtcdScheduleChange?> PauseScheduleAsync(
        this IEtcdClient client, string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentException.ThrowIfNullOrEmpty(name);
        return WorkNameLookup.FindAsync(name, stored => ScheduleControl.SetPausedAsync(client, stored, isPaused: true, cancellationToken));
    }

    /// <summary>
    /// Ends a pause. Occurrences that are already due by this client's clock stay skipped, even if no instance was running.
    /// </summary>
    /// <returns>Null if there is no such schedule.</returns>
    /// <exception cref="EtcdException">The schedule's state is corrupt, or the request failed.</exception>
    public static ValueTask<EtcdScheduleChange?> ResumeScheduleAsync(
        this IEtcdClient client, string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentException.ThrowIfNullOrEmpty(name);
        return WorkNameLookup.FindAsync(name, stored => ScheduleControl.SetPausedAsync(client, stored, isPaused: false, cancellationToken));
    }

    /// <summary>
    /// Cancels a schedule's runs in progress by firing their tokens, without waiting for them, and drops pending repeats. Canceled
    /// runs are not repeated.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="name">The schedule's name.</param>
    /// <param name="occurrence">The run's occurrence, to the second; null (the default) for all runs.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Null if there is no such schedule.</returns>
    /// <exception cref="EtcdException">The schedule's state is corrupt, or the request failed.</exception>
    public static ValueTask<EtcdScheduleChange?> CancelScheduleRunAsync(
        this IEtcdClient client, string name, DateTimeOffset? occurrence = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentException.ThrowIfNullOrEmpty(name);
        return WorkNameLookup.FindAsync(name, stored => ScheduleControl.CancelAsync(client, stored, occurrence, cancellationToken));
    }

    private static ValueTask<List<EtcdKeyValue>> ReadAsync(IEtcdClient client, string prefix, CancellationToken cancellation) =>
        client.Kv.ListAsync(EtcdRange.Prefix(prefix), cancellationToken: cancellation).ToListAsync(cancellation);
}
