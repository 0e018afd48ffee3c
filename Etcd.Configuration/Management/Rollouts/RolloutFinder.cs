using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Protocol.Errors;

namespace Etcd.Configuration.Management;

/// <summary>
/// Finds the rollouts that would change a folder, at the revision of its snapshot: the folder's own, and those of enclosing and
/// nested prefixes. If the user may not read the history, it uses the candidates instead, and failing that the instances'
/// reports. Use each instance once.
/// </summary>
internal sealed class RolloutFinder(IEtcdKv kv, FolderSnapshot now, ParentFolders parents, ReportReader reports)
{
    private readonly Dictionary<string, EtcdRunningRollout?> _found = [];
    private int _denials;

    /// <param name="history">The folder's history at the same revision, if it has been read.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <exception cref="EtcdCompactedException">The revision was compacted.</exception>
    public async Task<EtcdRunningRollout[]> FindAsync(FolderSnapshot? history, CancellationToken cancellation)
    {
        string folder = HistoryKeys.Of(now.Prefix);
        IEnumerable<string> keys = history?.Items.Keys
            ?? (await ReadAsync(EtcdRange.Prefix(folder), cancellation, keysOnly: true).ConfigureAwait(false))
                .Select(static item => item.Key.ToString());
        IEnumerable<string> inner = keys.Where(static key => key.EndsWith("/" + RolloutKeys.Folder, StringComparison.Ordinal))
            .Select(key => now.Prefix + key[folder.Length..^RolloutKeys.Folder.Length]);
        foreach (string parent in parents.Readable)
        {
            int denials = _denials;
            await ReadStatusAsync(parent, cancellation).ConfigureAwait(false);
            if (_denials > denials)
                parents.NoteDenied(parent);
        }

        foreach (string prefix in inner)
            await ReadStatusAsync(prefix, cancellation).ConfigureAwait(false);
        if (_denials > 0 || parents.HasDenied)
            await ReadTracesAsync(cancellation).ConfigureAwait(false);
        return [.. _found.Values.OfType<EtcdRunningRollout>()];
    }

    private async Task ReadStatusAsync(string prefix, CancellationToken cancellation)
    {
        if (await ReadAsync(EtcdRange.Single(RolloutKeys.Status(prefix)), cancellation).ConfigureAwait(false) is not [var item]
            || StoredJson.TryRead(item, SettingsJson.Stored.RolloutStatus) is not { Progress: var progress })
        {
            return;
        }

        List<EtcdKeyValue> stored = await ReadAsync(EtcdRange.Single(RolloutKeys.Record(prefix, progress.Id)), cancellation).ConfigureAwait(false);
        EtcdSettingsHistoryEntry? record = StoredJson.TryRead(stored.FirstOrDefault(), SettingsJson.Stored.EtcdSettingsHistoryEntry);
        EtcdSettingChange[] changes =
            Own(record?.Changes ?? progress.Keys.Select(key => new EtcdSettingChange(key, now.TextOf(key), SettingText.Unknown)));
        _found[progress.Id] = changes.Length == 0 ? null : new(prefix, progress, changes) { Status = item, Record = record };
    }

    private async Task ReadTracesAsync(CancellationToken cancellation)
    {
        int denials = _denials;
        List<EtcdKeyValue> items = await ReadAsync(RolloutKeys.CandidatesOf(now.Prefix), cancellation).ConfigureAwait(false);
        bool seesCandidates = _denials == denials;
        IEnumerable<Candidate> candidates = items.Select(static i => Candidate.Parse(i, RolloutKeys.Candidate)).OfType<Candidate>();
        foreach (IGrouping<string, Candidate> scopes in candidates.GroupBy(static c => c.Id))
        {
            EtcdSettingChange[] changes =
                Own(scopes.SelectMany(static c => c.Changes).Select(c => new EtcdSettingChange(c.Key, now.TextOf(c.Key), c.Value)));
            AddTrace(scopes.Key, scopes.First().Canaries.Count > 0, changes);
        }

        // Also consult the reports: an instance that reads an enclosing folder may run a candidate that is not stored under this
        // folder.
        IEnumerable<IGrouping<string, RolloutReport>> reported =
            from report in await ReadReportsAsync(cancellation).ConfigureAwait(false)
            where report is { Rollout: { Id: not null, State: not CandidateState.Refused } } && report.Overlaps(now.Prefix)
                && (!seesCandidates || HistoryKeys.ParentsOf(now.Prefix).Any(report.Reads))
            group report.Rollout by report.Rollout!.Id!;
        foreach (IGrouping<string, RolloutReport> parts in reported)
            AddTrace(parts.Key, parts.Any(static part => part.State == CandidateState.Running), []);
    }

    private async Task<EtcdInstanceReport[]> ReadReportsAsync(CancellationToken cancellation)
    {
        try
        {
            return await reports.ReadAsync(now.Revision, cancellation).ConfigureAwait(false);
        }
        catch (EtcdConfigurationException e) when (e.Failure == EtcdSettingsFailure.Denied)
        {
            return [];
        }
    }

    private void AddTrace(string id, bool hasCanaries, EtcdSettingChange[] changes)
    {
        if (!id.StartsWith(RolloutKeys.CheckIdPrefix, StringComparison.Ordinal))
            _found.TryAdd(id, new(null, new(id, hasCanaries ? EtcdRolloutPhase.Baking : EtcdRolloutPhase.Checking), changes));
    }

    private EtcdSettingChange[] Own(IEnumerable<EtcdSettingChange> changes) =>
        [.. changes.Where(change => change is not null && RolloutKeys.Covers(now.Prefix, change.Key)).DistinctBy(static change => change.Key)];

    private async Task<List<EtcdKeyValue>> ReadAsync(EtcdRange range, CancellationToken cancellation, bool keysOnly = false)
    {
        try
        {
            var options = new EtcdListOptions { Revision = now.Revision, KeysOnly = keysOnly };
            return await kv.ListAsync(range, options, cancellation).ToListAsync(cancellation).ConfigureAwait(false);
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.PermissionDenied)
        {
            _denials++;
            return [];
        }
    }
}
