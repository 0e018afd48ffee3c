namespace Etcd.Client;

/// <summary>Rolls keys back to an earlier state.</summary>
public static class EtcdRollbackExtensions
{
    /// <summary>
    /// Restores the keys of a range to an earlier state: their values, and whether they exist. It uses ordinary transactions, so
    /// watchers see ordinary events, and a rollback can itself be rolled back.
    /// <para>A rollback is not atomic: with more than about a hundred changed keys, other clients see some keys rolled back before
    /// the rest. A key that another client writes after the rollback has begun is kept and reported. Unchanged keys are not
    /// written.</para>
    /// <para>Before the first write, the rollback reads everything it needs, and checks that the user may write the keys and that
    /// there is enough space.</para>
    /// <para>Keys that have or had a lease are left unchanged, so no lock changes hands; see <see cref="EtcdRollbackOptions.KeepLeases"/>
    /// and <see cref="EtcdRollbackOptions.EndedLeases"/>.</para>
    /// <para>The schedules of Etcd.Client.Hosting keep their state, unless the range lies within <c>schedules/</c>.</para>
    /// </summary>
    /// <param name="client">The client. Its namespace applies.</param>
    /// <param name="range">The keys.</param>
    /// <param name="to">The revision or time to roll back to.</param>
    /// <param name="options">Options; null for the defaults.</param>
    /// <param name="cancellationToken">
    /// Stops the rollback. What was written stays; see <see cref="EtcdRollbackOptions.BeforeFirstWrite"/>.
    /// </param>
    /// <returns>What was restored, deleted and kept.</returns>
    /// <exception cref="EtcdCompactedException">The history does not reach back that far. Nothing was written.</exception>
    /// <exception cref="EtcdRollbackStoppedException">The rollback failed after its first write.</exception>
    /// <exception cref="EtcdException">A permission or space is missing, or a request failed. Nothing was written.</exception>
    /// <example>
    /// <code>
    /// EtcdRollbackResult result = await client.RollbackAsync(EtcdRange.Prefix("config/"), EtcdPointInTime.Ago(TimeSpan.FromMinutes(10)));
    /// Console.WriteLine($"{result.RestoredCount} keys restored, {result.DeletedCount} deleted");
    /// foreach (EtcdKey key in result.Kept)
    ///     Console.WriteLine($"{key} has been written meanwhile");
    /// </code>
    /// </example>
    public static async ValueTask<EtcdRollbackResult> RollbackAsync(
        this IEtcdClient client, EtcdRange range, EtcdPointInTime to,
        EtcdRollbackOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        options = Checked(options);
        long revision = await client.Kv.FindRevisionAsync(to, options, cancellationToken).ConfigureAwait(false);
        return await new RollbackExecutor(client, range, options, cancellationToken).RunAsync(revision).ConfigureAwait(false);
    }

    /// <summary>Lists what <see cref="RollbackAsync"/> would do now, in the order of the keys. Changes nothing.</summary>
    /// <param name="client">The client. Its namespace applies.</param>
    /// <param name="range">The keys.</param>
    /// <param name="to">The revision or time to roll back to.</param>
    /// <param name="options">Options; null for the defaults.</param>
    /// <param name="cancellationToken">Ends the listing.</param>
    /// <example>
    /// <code>
    /// // Find the revision first, so that the rollback goes exactly where the plan did.
    /// long revision = await client.Kv.FindRevisionAsync(EtcdPointInTime.Ago(TimeSpan.FromMinutes(10)));
    /// await foreach (EtcdRollbackChange change in client.PlanRollbackAsync(EtcdRange.Prefix("config/"), EtcdPointInTime.AtRevision(revision)))
    ///     Console.WriteLine($"{change.Action} {change.Key}: {change.Now?.Value} -> {change.Then?.Value}");
    /// </code>
    /// </example>
    public static async IAsyncEnumerable<EtcdRollbackChange> PlanRollbackAsync(
        this IEtcdClient client,
        EtcdRange range,
        EtcdPointInTime to,
        EtcdRollbackOptions? options = null,
        [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        options = Checked(options);
        long revision = await client.Kv.FindRevisionAsync(to, options, cancellationToken).ConfigureAwait(false);
        var comparison = new RollbackComparison(client, range, options);
        long now = await comparison.FindNowAsync(cancellationToken).ConfigureAwait(false);
        await foreach (EtcdRollbackChange change in comparison.CompareAsync(revision, now, cancellationToken).ConfigureAwait(false))
            yield return change;
    }

    private static EtcdRollbackOptions Checked(EtcdRollbackOptions? options)
    {
        options ??= new EtcdRollbackOptions();
        ArgumentOutOfRangeException.ThrowIfLessThan(options.PageSize, 1, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThan(options.FromRevision ?? 1, 1, nameof(options));
        ArgumentNullException.ThrowIfNull(options.Exclude, nameof(options));
        return options;
    }
}
