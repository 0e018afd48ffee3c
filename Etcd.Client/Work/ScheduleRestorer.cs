namespace Etcd.Client;

/// <summary>
/// Preserves the state of schedules across one live restore. That state records what has happened outside of etcd, which a
/// restore cannot undo. Running instances repair it too, but there may be no running instance. Failures become warnings,
/// because a restore must also work on a store that is full or unreadable.
/// </summary>
internal sealed class ScheduleRestorer(EtcdConnection connection)
{
    // The limit applies to the whole restore, because each retry may take the timeout of a call.
    private const int RetriesMax = 3;

    private const string Advice = "If no instance is running, a pause may be lifted and a job may run again; check before you start one.";

    private const string LostTrigger = "A trigger that was waiting in the snapshot may not have run.";

    private static readonly EtcdListOptions KeysOnly = new() { KeysOnly = true };

    private readonly KvClient _kv = new(connection, default);
    private readonly HashSet<SchedulePrefix> _folders = [];
    private readonly Dictionary<SchedulePrefix, ScheduleKeySnapshot> _saved = [];
    private int _retries;

    public List<EtcdKey> Kept { get; } = [];

    public List<string> Warnings { get; } = [];

    /// <summary>
    /// Finds the schedules by listing all keys, because a namespace can be any prefix. Call it early: it is too slow for the moment
    /// before the switch.
    /// </summary>
    public Task FindAsync(CancellationToken cancellation) => FindAsync(EtcdRange.All, cancellation);

    /// <summary>Saves the schedules' keys. Call it right before the switch.</summary>
    public async Task SaveAsync(CancellationToken cancellation)
    {
        await FindInKnownRootsAsync(cancellation).ConfigureAwait(false);
        foreach (SchedulePrefix folder in _folders)
        {
            await TryAsync($"read {folder.Prefix}", async () =>
            {
                if (await ReadAsync(folder, cancellation).ConfigureAwait(false) is { State: not null } copy)
                    _saved[folder] = copy;
            }).ConfigureAwait(false);
        }
    }

    /// <summary>Merges the saved keys into the restored store. It cannot be canceled, because this process has the only copy.</summary>
    /// <param name="switched">Keys with a higher revision are not the snapshot's.</param>
    public async Task WriteBackAsync(long switched)
    {
        foreach ((SchedulePrefix folder, ScheduleKeySnapshot saved) in _saved)
        {
            await TryAsync($"keep {folder.Prefix}{(saved.Pause.IsPaused ? ", which was paused" : "")}", async () =>
            {
                ScheduleKeySnapshot found = await UpdateAsync(folder, copy => saved.WriteOver(copy, switched), CancellationToken.None).ConfigureAwait(false);
                if (found.Pause.Serial > saved.Pause.Serial && found.Pause.IsPaused != saved.Pause.IsPaused)
                    Warn($"{folder.Prefix} is now {(found.Pause.IsPaused ? "paused" : "resumed")}, by a later request in the snapshot.");
                if (!saved.IsKeptIn(found, switched))
                    return;
                Kept.Add(folder.Prefix);
                if (saved.BeginsAfter(found))
                    Warn($"The records of {folder.Prefix} began after the snapshot. What has run in between is unknown, and not in its history. {LostTrigger}");
            }).ConfigureAwait(false);
        }
    }

    /// <summary>Marks the schedules that have the snapshot's state, so that the time since then is recorded as unknown.</summary>
    public async Task MarkRestoredAsync(CancellationToken cancellation)
    {
        DateTimeOffset now = connection.Time.GetUtcNow();
        HashSet<EtcdKey> done = [.. Kept];
        // Mark the schedules in known namespaces first. During the slow search of all keys, an instance could record that period as
        // missed.
        await FindInKnownRootsAsync(CancellationToken.None).ConfigureAwait(false);
        await MarkAsync(CancellationToken.None).ConfigureAwait(false);
        try
        {
            await FindAsync(cancellation).ConfigureAwait(false);
            await MarkAsync(cancellation).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // Do not throw: the cluster has switched, and the caller must learn that.
            Warn($"The search for schedules that only the snapshot had was cancelled. {Advice}");
        }

        async Task MarkAsync(CancellationToken token)
        {
            foreach (SchedulePrefix folder in _folders.Where(folder => done.Add(folder.Prefix)))
            {
                await TryAsync($"mark {folder.Prefix} as restored", async () =>
                {
                    if (await UpdateAsync(folder, copy => copy.MarkRestored(now), token).ConfigureAwait(false) is { State: not null })
                        Warn($"{folder.Prefix} has the snapshot's state, and what has run since is unknown. {Advice}");
                }).ConfigureAwait(false);
            }
        }
    }

    private async Task FindInKnownRootsAsync(CancellationToken cancellation)
    {
        foreach (EtcdKey root in _folders.Select(static folder => folder.Root).Append(ScheduleKeys.Root).Distinct().ToArray())
            await FindAsync(EtcdRange.Prefix(root), cancellation).ConfigureAwait(false);
    }

    private Task FindAsync(EtcdRange range, CancellationToken cancellation) => TryAsync("look for schedules", async () =>
    {
        await foreach (EtcdKeyValue key in _kv.ListAsync(range, KeysOnly, cancellation).ConfigureAwait(false))
            _folders.UnionWith(SchedulePrefix.Of(key.Key).Where(folder => folder.State == key.Key));
    });

    private async Task<ScheduleKeySnapshot> ReadAsync(SchedulePrefix folder, CancellationToken cancellation) =>
        new(folder, (await _kv.GetRangeAsync(EtcdRange.Prefix(folder.Prefix), null, cancellation).ConfigureAwait(false)).Items);

    /// <returns>The keys that the change applied to.</returns>
    private async Task<ScheduleKeySnapshot> UpdateAsync(SchedulePrefix folder, Func<ScheduleKeySnapshot, IEnumerable<EtcdOp>> change, CancellationToken cancellation)
    {
        while (true)
        {
            ScheduleKeySnapshot found = await ReadAsync(folder, cancellation).ConfigureAwait(false);
            if ((await _kv.CommitAsync(found.IfUnchanged().Then([.. change(found)]), null, cancellation).ConfigureAwait(false)).Succeeded)
                return found;
        }
    }

    private async Task TryAsync(string what, Func<Task> step)
    {
        try
        {
            await step().ConfigureAwait(false);
        }
        catch (EtcdException e) when ((e.IsTransient || e.OutcomeUnknown) && _retries++ < RetriesMax)
        {
            await TryAsync(what, step).ConfigureAwait(false);
        }
        catch (Exception e) when (e is EtcdException or ObjectDisposedException)
        {
            Warn($"Could not {what} ({e.Message}). {Advice}");
        }
    }

    private void Warn(string warning)
    {
        if (Warnings.Count == 0)
            ClientLog.SchedulesRestored(connection.Log);
        Warnings.Add(warning);
    }
}
