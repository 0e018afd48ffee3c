namespace Etcd.Client;

/// <summary>Shows and triggers the schedules and partitions that Etcd.Client.Hosting runs, from any client.</summary>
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
        return WorkStatus.PartitionGroups(await ReadAsync(client, PartitionKeys.Of(name), cancellationToken).ConfigureAwait(false)).FirstOrDefault();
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
        return WorkStatus.Schedules(await ReadAsync(client, new ScheduleKeys(name).All, cancellationToken).ConfigureAwait(false)).FirstOrDefault();
    }

    /// <summary>Lists all schedules. Needs permission to read <c>schedules/</c>.</summary>
    public static async ValueTask<IReadOnlyList<EtcdScheduleStatus>> ListSchedulesAsync(
        this IEtcdClient client, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return [.. WorkStatus.Schedules(await ReadAsync(client, ScheduleKeys.Root, cancellationToken).ConfigureAwait(false))];
    }

    /// <summary>
    /// Requests an extra run of a schedule's job, and returns without waiting for it. The request waits for an instance and, unless runs may overlap,
    /// for the current run. Requests that wait together cause one run.
    /// </summary>
    /// <returns>False if there is no such schedule.</returns>
    public static async ValueTask<bool> TriggerScheduleAsync(this IEtcdClient client, string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentException.ThrowIfNullOrEmpty(name);
        var keys = new ScheduleKeys(name);
        EtcdTxn request = new EtcdTxn().If(EtcdCompare.Exists(keys.State)).Then(EtcdOp.Put(keys.Trigger, ""));
        return (await client.Kv.CommitAsync(request, null, cancellationToken).ConfigureAwait(false)).Succeeded;
    }

    private static ValueTask<List<EtcdKeyValue>> ReadAsync(IEtcdClient client, string prefix, CancellationToken cancellation) =>
        client.Kv.ListAsync(EtcdRange.Prefix(prefix), cancellationToken: cancellation).ToListAsync(cancellation);
}
