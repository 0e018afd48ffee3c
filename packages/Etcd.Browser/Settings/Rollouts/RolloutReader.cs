using System.Collections.Immutable;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.Protocol.Errors;

namespace Etcd.Browser.Settings.Rollouts;

/// <summary>A rollout, and the prefix through which to abort or promote it.</summary>
public sealed record ShownRollout(string Folder, EtcdRolloutProgress Progress);

/// <summary>
/// Follows the rollouts that change some layers, whoever drives them. One that has ended stays until it is dismissed or the next starts.
/// </summary>
internal sealed class RolloutReader(IEtcdClient client, IReadOnlyList<string> layers)
{
    private static readonly EtcdListOptions NamesOnly = new() { KeysOnly = true };

    /// <summary>The services whose instances the user may see; null for all.</summary>
    public IReadOnlyList<string>? ReportingServices { get; set; }

    public ImmutableList<ShownRollout> Rollouts { get; private set; } = [];

    /// <summary>Adds or updates a rollout. One that was just started may end before a read sees it.</summary>
    public void Follow(ShownRollout rollout) => Rollouts = Rollouts.Find(other => other.Progress.Id == rollout.Progress.Id) switch
    {
        { Progress.HasEnded: true } => Rollouts,
        // Just before the end, the canaries have already gone back, and no longer report why.
        { } known when Canaries(rollout) == 0 && Canaries(known) > 0 =>
            Rollouts.Replace(known, rollout with { Progress = rollout.Progress with { Instances = known.Progress.Instances } }),
        { } known => Rollouts.Replace(known, rollout),
        null => Rollouts.RemoveAll(static other => other.Progress.HasEnded).Add(rollout),
    };

    public void Dismiss(string id) => Rollouts = Rollouts.RemoveAll(rollout => rollout.Progress.Id == id);

    /// <returns>Whether a rollout has ended.</returns>
    public async Task<bool> ReadAsync(CancellationToken cancellationToken)
    {
        // A rollout's progress comes from the instances' reports. The page says that both are hidden.
        if (ReportingServices is [])
        {
            Rollouts = [];
            return false;
        }

        List<ShownRollout> gone = [.. Rollouts.Where(static rollout => !rollout.Progress.HasEnded)];
        foreach (string folder in (await FindFoldersAsync(cancellationToken)).Union(gone.Select(static rollout => rollout.Folder)).ToArray())
        {
            var store = new EtcdSettingsStore(client, folder) { ReportingServices = ReportingServices };
            EtcdRolloutProgress? progress = await IfPermittedAsync(store.GetRolloutProgressAsync(cancellationToken));
            if (progress is not null && progress.Keys.Any(key => layers.Any(layer => layer == "" || Layers.Contains(layer, key))))
            {
                gone.RemoveAll(rollout => rollout.Progress.Id == progress.Id);
                Follow(new(folder, progress));
            }
        }

        foreach (ShownRollout rollout in gone)
            await EndAsync(rollout, cancellationToken);
        return gone.Count > 0;
    }

    private static int Canaries(ShownRollout rollout) =>
        rollout.Progress.Instances.Count(static i => i.Role is EtcdRolloutRole.Canary or EtcdRolloutRole.Refused);

    private static IEnumerable<string> FoldersAbove(string key) =>
        Enumerable.Range(0, key.Length).Where(i => key[i] == '/').Select(i => key[..(i + 1)]);

    // Most users may not read the history of a parent folder. The page's own history names the permissions that it lacks.
    private static async Task<T?> IfPermittedAsync<T>(Task<T> read)
    {
        try
        {
            return await read;
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.PermissionDenied)
        {
            return default;
        }
    }

    /// <summary>A rollout may have been started on a layer, above it, or below it. Its candidates show the last kind.</summary>
    private async Task<IEnumerable<string>> FindFoldersAsync(CancellationToken cancellationToken)
    {
        List<string> keys = [.. layers];
        foreach (EtcdSettingsStore store in layers.Where(Layers.IsPrefix).Select(layer => new EtcdSettingsStore(client, layer)))
        {
            List<EtcdKeyValue>? candidates = await IfPermittedAsync(
                client.Kv.ListAsync(EtcdRange.Prefix(store.CandidatePrefix), NamesOnly, cancellationToken).ToListAsync(cancellationToken).AsTask());
            keys.AddRange((candidates ?? []).Select(item => store.Prefix + item.Key.ToString()[store.CandidatePrefix.Length..]));
        }

        return keys.SelectMany(FoldersAbove);
    }

    private async Task EndAsync(ShownRollout rollout, CancellationToken cancellationToken)
    {
        EtcdRolloutProgress last = rollout.Progress;
        IReadOnlyList<EtcdSettingsHistoryEntry> history = await new EtcdSettingsStore(client, rollout.Folder).GetHistoryAsync(cancellationToken);
        EtcdRolloutProgress? end = history.FirstOrDefault(entry => entry.RolloutId == last.Id) switch
        {
            { AbortReason: { } reason } record => last with { Phase = EtcdRolloutPhase.Aborted, AbortReason = reason, Failure = record.Failure },
            { } commit => last with { Phase = EtcdRolloutPhase.Committed, Revision = commit.Revision },
            // Its history was deleted.
            null => null,
        };
        if (end is null)
            Dismiss(last.Id);
        else if (Rollouts.Contains(rollout))
            Rollouts = Rollouts.Replace(rollout, rollout with { Progress = end });
    }
}
