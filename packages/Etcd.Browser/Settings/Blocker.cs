using System.Text.Unicode;
using Etcd.Client;
using Etcd.Configuration;

namespace Etcd.Browser.Settings;

/// <summary>A stored value that an instance rejects. Instances apply a revision whole, so it blocks all later changes, even a kill switch.</summary>
/// <param name="Report">The report of such an instance.</param>
/// <param name="Fixes">The edits that restore what the instance uses; none if that is unknown.</param>
internal sealed record Blocker(EtcdInstanceReport Report, IReadOnlyList<SettingDraft> Fixes)
{
    /// <summary>Returns null if no reader of the plan's keys rejects the stored settings.</summary>
    public static async Task<Blocker?> FindAsync(IEtcdClient client, EtcdSettingsPlan plan, CancellationToken cancellationToken)
    {
        IReadOnlyList<EtcdInstanceReport> reports = await new EtcdSettingsStore(client, plan.Prefix).GetInstancesAsync(cancellationToken);
        EtcdInstanceReport? report = reports.FirstOrDefault(r =>
            r.RejectedRevision is not null && r.Layers.Any(layer => layer == "" || plan.Changes.Any(c => Layers.Contains(layer, c.Key))));
        if (report is null)
            return null;

        // Valid changes wait behind the invalid one, and must survive. The reason names the keys at fault, if the instance knows them.
        List<(string Folder, EtcdSettingChange Change)> undo = await FindUndoAsync(client, report, cancellationToken);
        if (undo.FindAll(u => report.Reason?.Contains($"'{u.Change.Key}'", StringComparison.Ordinal) == true) is [_, ..] named)
            undo = named;
        undo.RemoveAll(u => plan.Changes.Any(change => change.Key == u.Change.Key));
        return new(report, [.. undo.Select(static u => SettingDraft.Of(u.Folder, u.Change))]);
    }

    private static async Task<List<(string, EtcdSettingChange)>> FindUndoAsync(
        IEtcdClient client, EtcdInstanceReport report, CancellationToken cancellationToken)
    {
        List<(string, EtcdSettingChange)> undo = [];
        if (Rejections.RevisionOf(report) == 0)
            return undo;

        try
        {
            foreach (string layer in report.Layers.Where(static layer => Layers.FolderOf(layer) != ""))
            {
                Dictionary<string, string?> stored = await ReadAsync(layer, 0), used = await ReadAsync(layer, report.Revision);
                undo.AddRange(
                    from key in stored.Keys.Union(used.Keys)
                    let change = new EtcdSettingChange(key, stored.GetValueOrDefault(key), used.GetValueOrDefault(key))
                    where change.OldValue != change.NewValue && used.ContainsKey(key) == (change.NewValue is not null)
                    select (Layers.FolderOf(layer), change));
            }

            return undo;
        }
        catch (EtcdException e) when (e is EtcdCompactedException or EtcdAuthException)
        {
            return [];
        }

        // A value that is not text is null, and cannot be restored.
        async Task<Dictionary<string, string?>> ReadAsync(string layer, long revision) => await client.Kv
            .ListAsync(Layers.RangeOf(layer), new() { Revision = revision }, cancellationToken)
            .Where(static item => Utf8.IsValid(item.Key.Span))
            .ToDictionaryAsync(
                static item => item.Key.ToString(), static item => Utf8.IsValid(item.Value.Span) ? item.Value.ToString() : null, null, cancellationToken);
    }
}
