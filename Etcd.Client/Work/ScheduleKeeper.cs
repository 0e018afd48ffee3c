using Keys = System.Collections.Generic.Dictionary<Etcd.Client.EtcdKey, Etcd.Client.EtcdKeyValue>;

namespace Etcd.Client;

/// <summary>
/// Carries the schedules through one live restore: they record what has happened outside of etcd, which no restore undoes. Running instances do
/// that too, but there may be none. Failures become warnings, because a restore must also work on a store that is full or cannot be read.
/// </summary>
internal sealed class ScheduleKeeper(EtcdConnection connection)
{
    private const string Advice = "If no instance is running, a pause may be lifted and a job may run again; check before you start one.";

    private static readonly EtcdListOptions KeysOnly = new() { KeysOnly = true };

    private readonly KvClient _kv = new(connection, default);
    private readonly HashSet<ScheduleFolder> _folders = [];
    private readonly Dictionary<ScheduleFolder, Keys> _saved = [];

    public List<EtcdKey> Kept { get; } = [];

    public List<string> Warnings { get; } = [];

    /// <summary>Lists all keys, because a namespace can be any prefix. That is too slow for the moment before the switch.</summary>
    public Task FindAsync(CancellationToken cancellation) => FindAsync(EtcdRange.All, cancellation);

    /// <summary>Call it right before the switch.</summary>
    public async Task SaveAsync(CancellationToken cancellation)
    {
        foreach (EtcdKey root in _folders.Select(static folder => folder.Root).Append(ScheduleKeys.Root).Distinct().ToArray())
            await FindAsync(EtcdRange.Prefix(root), cancellation).ConfigureAwait(false);
        await TryAsync("read the schedules", async () =>
        {
            foreach (ScheduleFolder folder in _folders)
            {
                Keys keys = await ReadAsync(folder, cancellation).ConfigureAwait(false);
                if (StateOf(folder, keys) is not null)
                    _saved[folder] = keys;
            }
        }).ConfigureAwait(false);
    }

    /// <summary>Cannot be cancelled, because this process has the only copy.</summary>
    /// <param name="switched">Keys with a higher revision are not the snapshot's.</param>
    public async Task WriteBackAsync(long switched)
    {
        foreach ((ScheduleFolder folder, Keys saved) in _saved)
        {
            await TryAsync($"keep {folder.Prefix}", async () =>
            {
                Keys found = await UpdateAsync(folder, keys => WriteBack(folder, saved, keys, switched)).ConfigureAwait(false);
                if (Compare(folder, saved, found) >= 0 || RevisionOf(found, folder.State) > switched)
                    Kept.Add(folder.Prefix);
            }).ConfigureAwait(false);
        }
    }

    /// <summary>Marks the schedules that have the snapshot's state, so that the time since then is recorded as unknown.</summary>
    public async Task MarkRestoredAsync(long switched)
    {
        await FindAsync(CancellationToken.None).ConfigureAwait(false);
        DateTimeOffset now = connection.Time.GetUtcNow();
        foreach (ScheduleFolder folder in _folders.ExceptBy(Kept, static folder => folder.Prefix))
        {
            await TryAsync($"mark {folder.Prefix} as restored", async () =>
            {
                if (StateOf(folder, await UpdateAsync(folder, keys => Mark(folder, keys, switched, now)).ConfigureAwait(false)) is not null)
                    Warnings.Add($"{folder.Prefix} has the snapshot's state, and what has run since is unknown. {Advice}");
            }).ConfigureAwait(false);
        }
    }

    // The snapshot can be the newer one, as when it fills a new cluster in which the application has already started.
    private static IEnumerable<EtcdOp> WriteBack(ScheduleFolder folder, Keys saved, Keys found, long switched)
    {
        int order = Compare(folder, saved, found);
        bool isRewound = order > 0 || (order == 0 && RevisionOf(found, folder.State) <= switched);
        foreach (EtcdKeyValue key in saved.Values.Where(static key => key.Lease.IsNone))
        {
            bool isLost = key.Key == folder.Pause ? SerialOf(key) > SerialOf(found.GetValueOrDefault(key.Key))
                : key.Key == folder.Trigger ? RevisionOf(found, key.Key) <= switched
                : isRewound;
            if (isLost)
                yield return EtcdOp.Put(key.Key, key.Value);
        }

        if (order >= 0 && !saved.ContainsKey(folder.Trigger) && found.GetValueOrDefault(folder.Trigger)?.ModRevision <= switched)
            yield return EtcdOp.Delete(folder.Trigger);
    }

    private static IEnumerable<EtcdOp> Mark(ScheduleFolder folder, Keys found, long switched, DateTimeOffset now)
    {
        if (StateOf(folder, found) is null || RevisionOf(found, folder.State) > switched)
            return [];
        ScheduleSummary summary = WorkJson.Read(found.GetValueOrDefault(folder.Summary), WorkJson.Default.ScheduleSummary) ?? new(now);
        // The state's revision guards the summary.
        return
        [
            EtcdOp.Put(folder.State, found[folder.State].Value),
            EtcdOp.Put(folder.Summary, WorkJson.Write(summary with { Restored = now }, WorkJson.Default.ScheduleSummary)),
        ];
    }

    private static int Compare(ScheduleFolder folder, Keys a, Keys b) => Nullable.Compare(StateOf(folder, a)?.Last, StateOf(folder, b)?.Last);

    private static ScheduleState? StateOf(ScheduleFolder folder, Keys keys) =>
        WorkJson.Read(keys.GetValueOrDefault(folder.State), WorkJson.Default.ScheduleState);

    private static long SerialOf(EtcdKeyValue? pause) => WorkJson.Read(pause, WorkJson.Default.SchedulePause)?.Serial ?? 0;

    private static long RevisionOf(Keys keys, EtcdKey key) => keys.GetValueOrDefault(key)?.ModRevision ?? 0;

    private Task FindAsync(EtcdRange range, CancellationToken cancellation) => TryAsync("look for schedules", async () =>
    {
        await foreach (EtcdKeyValue key in _kv.ListAsync(range, KeysOnly, cancellation).ConfigureAwait(false))
            _folders.UnionWith(ScheduleFolder.Of(key.Key).Where(folder => folder.State == key.Key));
    });

    private async Task<Keys> ReadAsync(ScheduleFolder folder, CancellationToken cancellation) =>
        (await _kv.GetRangeAsync(EtcdRange.Prefix(folder.Prefix), null, cancellation).ConfigureAwait(false)).Items.ToDictionary(static key => key.Key);

    /// <returns>The keys that the change applied to.</returns>
    private async Task<Keys> UpdateAsync(ScheduleFolder folder, Func<Keys, IEnumerable<EtcdOp>> change)
    {
        EtcdKey[] guards = [folder.State, folder.Pause, folder.Trigger];
        while (true)
        {
            Keys found = await ReadAsync(folder, CancellationToken.None).ConfigureAwait(false);
            EtcdTxn write = new EtcdTxn()
                .If([.. guards.Select(key => EtcdCompare.ModRevision(key).EqualTo(RevisionOf(found, key)))])
                .Then([.. change(found)]);
            if ((await _kv.CommitAsync(write, null, CancellationToken.None).ConfigureAwait(false)).Succeeded)
                return found;
        }
    }

    private async Task TryAsync(string what, Func<Task> step)
    {
        try
        {
            await step().ConfigureAwait(false);
        }
        catch (Exception e) when (e is EtcdException or ObjectDisposedException)
        {
            Warnings.Add($"Could not {what} ({e.Message}). {Advice}");
        }
    }
}
